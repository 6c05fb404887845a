package nodeinfo

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeadLettersRefused begins the message with which a node refuses a group's dead-letter settings.
const DeadLettersRefused = "the group's dead letters would not be written"

// DeadLetterProblemsMax is how many problems a report has at most.
const DeadLetterProblemsMax = 100

// DeadLetterQuery asks whether the dead-letter topics of groups take their records, now or after a change.
type DeadLetterQuery struct {
	// Group is "" for all groups, which needs DESCRIBE on the cluster.
	Group string `json:"group,omitempty"`
	// Set has values that are to replace the group's own. "" stands for the default.
	Set map[string]string `json:"set,omitempty"`
	// Topic, if set, is what the dead-letter topic is going to be.
	Topic *PlannedTopic `json:"topic,omitempty"`
}

// PlannedTopic is a topic after a change.
type PlannedTopic struct {
	// Settings are all its own settings. They are nil, and not just empty, if it is deleted.
	Settings map[string]string `json:"settings"`
}

// DeadLetterProblem is why a group's dead letters are not written.
type DeadLetterProblem struct {
	Group string `json:"group"`
	// Reason also names the remedy.
	Reason string `json:"reason"`
	// Mirrored is set if the topic is a mirror's, as is usual on a standby.
	Mirrored bool `json:"mirrored,omitempty"`
}

// Sentence describes the problem to somebody who knows which group is meant.
func (p DeadLetterProblem) Sentence() string {
	return "The group's dead letters are not written, because " + strings.TrimSuffix(p.Reason, ".") + "."
}

// Ask returns a node's answer to the query. Kafka and release 0.5 report no problems.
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
