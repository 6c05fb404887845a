package api

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/share/deadletter"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// deadLetterNote describes checkDeadLetterRights in the table of APIs.
const deadLetterNote = "for a group's dead-letter settings, WRITE on their TOPIC, and CREATE if it would be created"

// creationChecksMax bounds the missing topics for which one report checks whether they can be created, which takes a look
// at all replicas.
const creationChecksMax = 100

// checkDeadLetters checks a change of a group's dead-letter settings. A problem that the group has already with the same
// topic does not block other changes.
func (c call) checkDeadLetters(ctx context.Context, command controller.AlterConfigs, r *controller.AlterResource) error {
	concerned := func(op controller.ConfigOp) bool { return strings.HasPrefix(op.Name, "errors.deadletterqueue.") }
	if r.Resource.Type != meta.GroupResource || !slices.ContainsFunc(r.Ops, concerned) {
		return nil
	}
	c = c.withCommittedImage(ctx)
	layers := c.image.GroupLayers(r.Resource.Name, c.h.Node, c.h.Static)
	was := layers.GroupValues().Share.DeadLetter
	after, refused := command.After(r, layers.Group)
	if refused != nil {
		return refused
	}
	layers.Group = after
	to := layers.GroupValues().Share.DeadLetter
	if to.Topic == "" || to == was {
		return nil
	}
	if err := c.checkDeadLetterRights(to); err != nil {
		return err
	}
	view := c.deadLetterView()
	if problem := view.Refusal(to); problem != nil && (to.Topic != was.Topic || view.Refusal(was) == nil) {
		return wire.Errorf(kerr.InvalidConfig, "%s: %s", nodeinfo.DeadLettersRefused, problem.Reason)
	}
	return nil
}

// checkDeadLetterRights authorizes a group's dead-letter settings. Nodes write dead letters later and without a client, so
// whoever directs them to a topic needs the rights to do the same by hand (ADR 26).
func (c call) checkDeadLetterRights(to settings.DeadLetter) error {
	denied := func(op acl.Operation) error {
		return wire.Errorf(kerr.TopicAuthorizationFailed,
			"Topic authorization failed. %s needs an ACL that allows %s on the dead-letter topic %.255q, and none that denies it.",
			c.Conn.Principal, op, to.Topic)
	}
	switch {
	case !c.permits(acl.Write, acl.Topic, to.Topic):
		return denied(acl.Write)
	case to.Creates() && c.image.Topics.ByName(to.Topic) == nil &&
		!c.hasRight(acl.Create, acl.Cluster, acl.ClusterName) && !c.permits(acl.Create, acl.Topic, to.Topic):
		return denied(acl.Create)
	}
	return nil
}

func (c call) deadLetterView() deadletter.View {
	return deadletter.View{Image: c.image, Node: c.h.Node, Static: c.h.Static, Settings: c.h.Settings}
}

// reportDeadLetters returns the problems of the groups that a query names. It confirms them by the newest metadata, since
// the client may have just created a topic through another node.
func (c call) reportDeadLetters(ctx context.Context, q *nodeinfo.DeadLetterQuery) []nodeinfo.DeadLetterProblem {
	if len(c.deadLetterProblems(q)) == 0 {
		return nil
	}
	return c.withCommittedImage(ctx).deadLetterProblems(q)
}

// deadLetterProblems leaves out the groups and topics that the client may not describe.
func (c call) deadLetterProblems(q *nodeinfo.DeadLetterQuery) (found []nodeinfo.DeadLetterProblem) {
	creations := 0
	for _, group := range c.deadLetterGroups(q) {
		layers, view := c.image.GroupLayers(group, c.h.Node, c.h.Static), c.deadLetterView()
		layers.Group = map[string]string{
			settings.DeadLetterTopic: layers.Group[settings.DeadLetterTopic], settings.DeadLetterCopy: layers.Group[settings.DeadLetterCopy],
		}
		maps.Copy(layers.Group, q.Set)
		rules := layers.GroupValues().Share.DeadLetter
		if rules.Topic == "" || !c.hasRight(acl.Describe, acl.Topic, rules.Topic) ||
			!c.hasRight(acl.Describe, acl.Group, group) && !c.hasRight(acl.DescribeConfigs, acl.Group, group) {
			continue
		}
		if change, ok := q.Topics[rules.Topic]; ok {
			if q.Group == "" && view.Check(rules) != nil {
				continue
			}
			view = view.Planned(rules.Topic, c.settingsAfter(rules.Topic, change))
		}
		problem := view.Check(rules)
		if problem == nil && c.image.Topics.ByName(rules.Topic) == nil && creations < creationChecksMax {
			problem, creations = view.CheckCreation(rules), creations+1
		}
		if problem != nil {
			found = append(found, nodeinfo.DeadLetterProblem{
				Group: group, Topic: rules.Topic, Reason: problem.Reason,
				Mirrored: problem.Cause == deadletter.Mirrored, Refused: view.Refusal(rules) != nil,
			})
		}
		if len(found) == nodeinfo.DeadLetterProblemsMax {
			break
		}
	}
	return found
}

// settingsAfter returns a topic's own settings after a change, or nil if that deletes it.
func (c call) settingsAfter(name string, change nodeinfo.TopicChange) map[string]string {
	if change.Deleted {
		return nil
	}
	own := map[string]string{}
	if topic := c.image.Topics.ByName(name); topic != nil {
		maps.Copy(own, c.image.TopicLayers(topic, c.h.Node, c.h.Static).Topic)
	}
	for setting, value := range change.Set {
		if value == nil {
			delete(own, setting)
		} else {
			own[setting] = *value
		}
	}
	return own
}

// deadLetterGroups returns the groups that a query is about, sorted.
func (c call) deadLetterGroups(q *nodeinfo.DeadLetterQuery) (groups []string) {
	if q.Group != "" {
		return []string{q.Group}
	}
	if len(q.Topics) == 0 && !c.hasRight(acl.Describe, acl.Cluster, acl.ClusterName) {
		return nil
	}
	for resource, values := range c.image.Configs.All() {
		topic := strings.TrimSpace(values[settings.DeadLetterTopic])
		if _, changes := q.Topics[topic]; resource.Type == meta.GroupResource && topic != "" && (changes || len(q.Topics) == 0) {
			groups = append(groups, resource.Name)
		}
	}
	slices.Sort(groups)
	return groups
}
