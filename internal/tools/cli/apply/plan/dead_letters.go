package plan

import (
	"context"
	"errors"
	"fmt"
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

// topicStep returns the step that creates or deletes a topic or changes its settings, or nil.
func (p *Plan) topicStep(name string) *Step {
	i := slices.IndexFunc(p.Steps, func(s *Step) bool {
		return s.Kind == manifest.Topic && s.Name == name && (s.phase == createTopics || s.phase == alterSettings || s.phase == deleteTopics)
	})
	if i >= 0 {
		return p.Steps[i]
	}
	return nil
}

// topicChange returns what such a step does.
func (s *Step) topicChange() nodeinfo.TopicChange {
	change := nodeinfo.TopicChange{Deleted: s.want.Absent, Set: map[string]*string{}}
	for _, c := range differences(manifest.Topic, s.have.Settings, s.want.Settings) {
		change.Set[c.Name] = c.To
	}
	return change
}

// warnOfLoss says that a topic's step ends a group's dead letters, and lets apply ask first.
func (s *Step) warnOfLoss(problem nodeinfo.DeadLetterProblem) {
	s.Warn(problem.Loss())
	s.restricts = true
}

// awaitsDeadLetterTopic reports whether the cluster has refused a step because of a topic that the plan changes first.
// checkDeadLetters decides about such a step.
func (p *Plan) awaitsDeadLetterTopic(s *Step) bool {
	return errors.Is(s.err, kerr.InvalidConfig) && strings.Contains(s.err.Error(), nodeinfo.DeadLettersRefused) &&
		p.topicStep(deadLetterTopic(s.want)) != nil
}

// checkDeadLetters judges the declared groups as a broker would, but by the topics as the plan leaves them. It warns of a problem
// that a broker accepts, such as a topic that may still follow, and of one that the group has already.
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
		q := nodeinfo.DeadLetterQuery{Group: group.Name, Set: map[string]string{
			settings.DeadLetterTopic: topic, settings.DeadLetterCopy: group.Settings[settings.DeadLetterCopy],
		}}
		topicStep := p.topicStep(topic)
		if topicStep != nil {
			q.Topics = map[string]nodeinfo.TopicChange{topic: topicStep.topicChange()}
		} else if step == nil {
			continue
		}
		after, err := q.Ask(ctx, t.Cluster)
		var before []nodeinfo.DeadLetterProblem
		sameTopic := step == nil || step.change(settings.DeadLetterTopic) == nil
		if len(after) > 0 && sameTopic {
			before, err = nodeinfo.DeadLetterQuery{Group: group.Name}.Ask(ctx, t.Cluster)
		}
		switch {
		case err != nil:
			return fmt.Errorf("check the dead-letter topic of group %q: %w", group.Name, err)
		case len(after) == 0:
		case after[0].Refused && (len(before) == 0 || !before[0].Refused):
			problems = append(problems, group.Problemf("%s: %s", nodeinfo.DeadLettersRefused, after[0].Reason))
		case sameTopic && len(before) == 0 && topicStep != nil:
			topicStep.warnOfLoss(after[0])
		default:
			p.Warnings = append(p.Warnings, fmt.Sprintf("Group %q: %s", group.Name, after[0].Sentence()))
		}
	}
	return problems.Err()
}

// addDeadLetterLosses names the groups that no file declares, and whose dead letters a step ends.
func (t *Target) addDeadLetterLosses(ctx context.Context, p *Plan, declared manifest.Objects) {
	changes := map[string]nodeinfo.TopicChange{}
	for _, s := range p.in(alterSettings, deleteTopics) {
		if s.Kind == manifest.Topic {
			changes[s.Name] = s.topicChange()
		}
	}
	losses, err := nodeinfo.DeadLetterLosses(ctx, t.Cluster, changes)
	if err != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("Could not %v.", err))
	}
	for _, loss := range losses {
		if s := p.topicStep(loss.Topic); s != nil && declared[manifest.Key{Kind: manifest.ConsumerGroup, Name: loss.Group}] == nil {
			s.warnOfLoss(loss)
		}
	}
}
