package plan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// survey looks for one kind of thing that a file cannot have. If it fails, the export says so and goes on.
type survey struct {
	of       string
	selected bool // it bears on the selected objects
	run      func(context.Context) error
}

// surveys covers the rows of loss.Inventory that a file does not carry, and what it lacks of the others.
func (e *exporter) surveys() []survey {
	topics, users := e.Has(manifest.Topic), e.Has(manifest.User)
	bears := map[string]bool{
		loss.KindToken: users, loss.KindDeletedTopic: topics, loss.KindClusterSetting: topics || users || e.Has(manifest.ConsumerGroup),
		loss.KindMirror: topics || e.Has(manifest.Subject) && !e.ExternalRegistry,
	}
	all := []survey{
		{"topics that this user may not describe", topics, e.findHiddenTopics},
		{"the placement of replicas", topics, e.findPlacements},
		{"topics that are older than their policies", topics && len(e.objects.Of(manifest.Policy)) > 0, e.findViolations},
		{"dead-letter topics", e.Has(manifest.ConsumerGroup), e.findDeadLetterTopics},
		{"passwords", users, e.findPasswords},
		{"mirrored topics", topics, e.findMirroredTopics},
	}
	for _, row := range loss.Inventory() {
		if row.Listed && !row.Fates[loss.Export].Carried {
			all = append(all, survey{row.What, len(e.Kinds) == 0 || bears[row.Kind], func(ctx context.Context) error { return e.findItems(ctx, row) }})
		}
	}
	return all
}

// findItems names a row's items.
func (e *exporter) findItems(ctx context.Context, row loss.Row) error {
	held := holdings.Read(ctx, e.Cluster, row.Kind)
	held.Drop(loss.KindDeletedTopic, func(name string) bool { return !strings.HasPrefix(name, e.Prefix) })
	if items := held.Items[row.Kind]; len(items) > 0 {
		e.omit(row.What, "For each: "+row.Remedy+".", slices.Sorted(maps.Keys(items))...)
	}
	if why, unknown := held.Unknown[row.Kind]; unknown {
		return errors.New(why)
	}
	return nil
}

// omitInternal leaves out a topic that each cluster creates for itself, and names the settings that it does not get by default.
func (e *exporter) omitInternal(topic *manifest.Object) {
	usual := map[string][]string{
		"cleanup.policy": {"compact", "delete"}, "compression.type": {"producer", "uncompressed"}, "unclean.leader.election.enable": {"false"},
		"segment.bytes": {"16777216", "104857600"}, "max.message.bytes": {"1048588", "4194304"},
		"retention.ms": {"-1", "7776000000"}, "retention.bytes": {"-1"},
	}
	delete(e.objects, topic.Key)
	for _, name := range slices.Sorted(maps.Keys(topic.Settings)) {
		byNodes := name == minInsyncReplicas && topic.Name != "__consumer_offsets" && topic.Name != "__audit"
		if value := topic.Settings[name]; !byNodes && !slices.Contains(usual[name], value) {
			e.omit("settings of internal topics", `Set them with "chronik topic alter".`, fmt.Sprintf("%s=%s of %s", name, value, topic.Name))
		}
	}
}

// findHiddenTopics counts the topics that only a right on the cluster reveals.
func (e *exporter) findHiddenTopics(ctx context.Context) error {
	names, err := client.ConfigResources{Node: e.node, Type: kmsg.ConfigResourceTypeTopic}.Names(ctx)
	if errors.Is(err, client.ErrResourceType) { // which leaves it open, unless the cluster has no authorizer
		filter := access.AnyACL()
		filter.Type = kmsg.ACLResourceTypeCluster
		if _, err := access.FindACLs(ctx, e.node, []access.Binding{filter}); errors.Is(err, kerr.SecurityDisabled) {
			return nil
		}
		return errors.New("the cluster does not count them")
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return e.topics[name] != nil || topicpolicy.Exempt(name) || !strings.HasPrefix(name, e.Prefix)
	})
	if len(names) > 0 {
		e.omit(fmt.Sprintf("topics that this user may not describe, %d in all", len(names)), asAdministrator)
	}
	return err
}

// findPlacements names the topics whose replicas a new topic would not get. No API tells who has chosen the nodes.
func (e *exporter) findPlacements(ctx context.Context) error {
	const remedy = `"chronik topic describe" shows it, and Kafka's kafka-reassign-partitions.sh repeats it.`
	nodes, err := e.Cluster.ListBrokers(ctx)
	for _, o := range e.objects.Of(manifest.Topic) {
		t := e.topics[o.Name]
		if t.moving || t.throttled {
			e.omit("running reassignments, and throttled replicas", remedy, o.Name)
		}
		if o.Replicas == 0 {
			e.omit("the replicas of topics whose partitions have different numbers of replicas, so that a copy gets the default", remedy, o.Name)
		} else if err == nil && !t.moving && o.Settings[settings.PreferredLeaderRacks] == "" && isSkewed(t.Partitions, len(nodes)) {
			e.omit("the placement of topics that are concentrated on some nodes, which a copy spreads", remedy, o.Name)
		}
	}
	return err
}

// isSkewed reports whether a node has more of a topic's replicas or preferred leaders than the controller gives one node.
func isSkewed(partitions []kmsg.MetadataResponseTopicPartition, nodes int) bool {
	held, led, replicas := map[int32]int{}, map[int32]int{}, 0
	for _, p := range partitions {
		led[p.Replicas[0]]++
		replicas += len(p.Replicas)
		for _, node := range p.Replicas {
			held[node]++
		}
	}
	nodes = max(nodes, len(held))
	exceeds := func(counts map[int32]int, total int) bool {
		return slices.Max(slices.Collect(maps.Values(counts))) > (total+nodes-1)/nodes+max(1, total/(2*nodes))
	}
	return exceeds(held, replicas) || exceeds(led, len(partitions)) || nodes > 1 && len(partitions) > 1 && len(led) == 1
}

// findViolations names the topics that the file's own policies would not let be created.
func (e *exporter) findViolations(ctx context.Context) error {
	defaults, err := e.defaults(ctx)
	if err != nil {
		return err
	}
	topics := e.objects.Of(manifest.Topic)
	for _, o := range e.objects.Of(manifest.Policy) {
		policy, _ := topicpolicy.Parse(o.Name, o.Settings) // it has been read back
		used := 0
		for _, t := range topics {
			if !policy.Matches(t.Name) {
				continue
			}
			if len(policy.Check(nil, *policyTopic(t, t, defaults)))+len(policy.CheckTotal(t.Name, used, int(t.Partitions))) > 0 {
				e.omit("that topics are older than a policy which they violate, so that apply refuses to create them",
					`Apply the result of "chronik export topics" first.`, fmt.Sprintf("%s (policy %s)", t.Name, o.Name))
			}
			used += int(t.Partitions)
		}
	}
	return nil
}

// findDeadLetterTopics leaves out the groups whose dead-letter settings a cluster would refuse. A group goes as a whole, since a
// file that lacked only those settings would remove them here. It also names the topics that must exist before the file's groups.
func (e *exporter) findDeadLetterTopics(ctx context.Context) error {
	rules := settings.Layers{}.GroupValues().Share.DeadLetter // of an empty cluster
	for _, group := range e.objects.Of(manifest.ConsumerGroup) {
		rules.Topic = deadLetterTopic(group)
		if rules.Topic == "" {
			continue
		}
		problems, err := nodeinfo.DeadLetterQuery{Group: group.Name}.Ask(ctx, e.node)
		switch {
		case err != nil:
			return err
		case len(problems) > 0 && problems[0].Refused:
			delete(e.objects, group.Key)
			e.omit("consumer groups whose dead-letter topic apply would refuse",
				`Mend that and export again, or copy the other settings with "chronik group config".`,
				fmt.Sprintf("%q (%s)", group.Name, problems[0].Reason))
		case !rules.HasPrefix() && e.objects[manifest.Key{Kind: manifest.Topic, Name: rules.Topic}] == nil:
			e.omit("dead-letter topics without which apply refuses their groups", "Apply an export of them first.",
				fmt.Sprintf("%s for %q", rules.Topic, group.Name))
		}
	}
	return nil
}

func (e *exporter) findPasswords(context.Context) error {
	const remedy = `"chronik backup --no-topics --users" and "chronik restore" copy them.`
	for _, o := range e.objects.Of(manifest.User) {
		e.omit("the passwords of users", remedy, strconv.Quote(o.Name)).Evident = true
		if e.hardened[o.Name] {
			e.omit(fmt.Sprint("SCRAM iterations other than ", access.IterationsMin), remedy, strconv.Quote(o.Name))
		}
	}
	return nil
}

func (e *exporter) findMirroredTopics(ctx context.Context) error {
	const remedy = `"chronik mirror status" shows a mirror, and "chronik mirror create" creates it with its topics.`
	all, err := mirrors.Client{Cluster: e.Cluster}.List(ctx, mirrorjob.Status{Brief: true})
	if errors.Is(err, mirrors.ErrUnsupported) {
		return nil
	}
	for _, m := range all {
		for _, t := range m.Topics {
			if t.Phase != model.MirrorPromoted.String() && e.objects[manifest.Key{Kind: manifest.Topic, Name: t.Name}] != nil {
				e.omit("that topics are mirrored, so that apply creates them empty and writable", remedy, t.Name)
			}
		}
	}
	return err
}
