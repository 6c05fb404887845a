package plan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// deadLetterTopic returns the name of a group's dead-letter topic, or "".
func deadLetterTopic(group *manifest.Object) string {
	return strings.TrimSpace(group.Settings[settings.DeadLetterTopic])
}

// plannedTopic returns what the plan makes of a topic, or nil if it leaves its settings alone.
func (p *Plan) plannedTopic(name string) *nodeinfo.PlannedTopic {
	i := slices.IndexFunc(p.Steps, func(s *Step) bool {
		return s.Kind == manifest.Topic && s.Name == name && (s.phase == createTopics || s.phase == alterSettings || s.phase == deleteTopics)
	})
	if i < 0 {
		return nil
	}
	planned := new(nodeinfo.PlannedTopic)
	if want := p.Steps[i].want; !want.Absent {
		planned.Settings = map[string]string{}
		maps.Copy(planned.Settings, want.Settings)
	}
	return planned
}

// awaitsDeadLetterTopic reports whether the cluster has refused a step because of a topic that the plan changes first.
// checkDeadLetters decides about such a step.
func (p *Plan) awaitsDeadLetterTopic(s *Step) bool {
	return errors.Is(s.err, kerr.InvalidConfig) && strings.Contains(s.err.Error(), nodeinfo.DeadLettersRefused) &&
		p.plannedTopic(deadLetterTopic(s.want)) != nil
}

// checkDeadLetters refuses a plan after which the dead letters of a declared group would not be written. It only warns if
// that is so already with the same topic, or if the topic is a mirror's, since a standby gets the same files.
func (t *Target) checkDeadLetters(ctx context.Context, p *Plan, declared manifest.Objects) error {
	var problems manifest.Problems
	steps := map[string]*Step{}
	for _, s := range p.ofKind(manifest.ConsumerGroup) {
		steps[s.Name] = s
	}
	for _, group := range declared.Of(manifest.ConsumerGroup) {
		topic, step := deadLetterTopic(group), steps[group.Name]
		if topic == "" {
			continue
		}
		q := nodeinfo.DeadLetterQuery{Group: group.Name, Topic: p.plannedTopic(topic), Set: map[string]string{
			settings.DeadLetterTopic: topic, settings.DeadLetterCopy: group.Settings[settings.DeadLetterCopy],
		}}
		if step == nil && q.Topic == nil {
			continue
		}
		after, err := q.Ask(ctx, t.Cluster)
		var before []nodeinfo.DeadLetterProblem
		if len(after) > 0 && (step == nil || step.change(settings.DeadLetterTopic) == nil) {
			before, err = nodeinfo.DeadLetterQuery{Group: group.Name}.Ask(ctx, t.Cluster)
		}
		switch {
		case err != nil:
			return fmt.Errorf("check the dead-letter topic of group %q: %w", group.Name, err)
		case len(after) == 0:
		case len(before) > 0 || after[0].Mirrored:
			p.Warnings = append(p.Warnings, fmt.Sprintf("Group %q: %s", group.Name, after[0].Sentence()))
		default:
			problems = append(problems, group.Problemf("%s: %s", nodeinfo.DeadLettersRefused, after[0].Reason))
		}
	}
	return problems.Err()
}
