package nodeinfo

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeadLettersRefused begins the message with which a node refuses a group's dead-letter settings.
const DeadLettersRefused = "the group's dead letters would not be written"

// DeadLetterProblemsMax is how many problems a report has at most.
const DeadLetterProblemsMax = 100

// DeadLetterQuery asks whether the dead-letter topics of groups take their records, now or after a change.
type DeadLetterQuery struct {
	// Group is "" for all groups, which needs DESCRIBE on the cluster. With Topics it needs none, and stands for
	// the groups whose dead letters are written now, and no longer after the changes.
	Group string `json:"group,omitempty"`
	// Set has values that are to replace the group's own. "" stands for the default.
	Set map[string]string `json:"set,omitempty"`
	// Topics has the changes that topics are going to get, by their names.
	Topics map[string]TopicChange `json:"topics,omitempty"`
}

// TopicChange deletes a topic, or changes its settings. That creates a topic that is missing.
type TopicChange struct {
	Deleted bool `json:"deleted,omitempty"`
	// Set has nil for a setting that returns to its default.
	Set map[string]*string `json:"set,omitempty"`
}

// DeadLetterProblem is why a group's dead letters are not written.
type DeadLetterProblem struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	// Reason also names the remedy.
	Reason string `json:"reason"`
	// Mirrored is set if the topic is a mirror's, as is usual on a standby.
	Mirrored bool `json:"mirrored,omitempty"`
	// Refused is set if a group that does not have these settings yet could not get them.
	Refused bool `json:"refused,omitempty"`
}

// Sentence describes the problem to somebody who knows which group is meant.
func (p DeadLetterProblem) Sentence() string {
	return "The group's dead letters are not written, because " + strings.TrimSuffix(p.Reason, ".") + "."
}

// Loss describes the problem to somebody who is about to cause it.
func (p DeadLetterProblem) Loss() string {
	return fmt.Sprintf("Group %q loses its dead letters, because after this %s.", p.Group, strings.TrimSuffix(p.Reason, "."))
}

// DeadLetterLosses returns the problems that changes of topics would cause, for the groups that the client may describe.
func DeadLetterLosses(ctx context.Context, node kmsg.Requestor, changes map[string]TopicChange) (all []DeadLetterProblem, _ error) {
	for names := slices.Sorted(maps.Keys(changes)); len(names) > 0; {
		q := DeadLetterQuery{Topics: map[string]TopicChange{}}
		for size := 0; len(names) > 0 && size < requestBytesMax/2; names = names[1:] {
			text, _ := json.Marshal(changes[names[0]]) // it has only strings
			q.Topics[names[0]], size = changes[names[0]], size+len(names[0])+len(text)+len(`"":,`)
		}
		problems, err := q.Ask(ctx, node)
		if err != nil {
			return all, fmt.Errorf("ask which groups lose their dead letters: %w", err)
		}
		all = append(all, problems...)
	}
	return all, nil
}

// Ask returns a node's answer to the query. Kafka reports no problems.
func (q DeadLetterQuery) Ask(ctx context.Context, node kmsg.Requestor) ([]DeadLetterProblem, error) {
	resp, err := Request{DeadLetters: &q}.Send(ctx, node)
	if err != nil {
		return nil, err
	}
	if r := ParseReport(resp); r != nil {
		return r.DeadLetters, nil
	}
	return nil, nil
}
