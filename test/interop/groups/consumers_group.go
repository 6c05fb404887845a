package groups

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// fedTopic gets records all the time. Groups read it unless they name other topics.
const fedTopic, fedPartitions = "fed", 6

// WhileProducing runs checks while fedTopic gets records.
func (r *Fixture) WhileProducing(do func()) {
	r.Check("a topic for all groups", func(c *harness.Check) { r.CreateTopics(c, fedPartitions, fedTopic) })
	load := workload.StartFeed(func(first, last int) error {
		return r.writes(r.Client, fedTopic, first/workload.FeedSize%fedPartitions, checks.Numbers(first, last)...)
	})
	do()
	r.wait()
	r.Check("the producer has seen no error", func(c *harness.Check) {
		_, err := load.Finish()
		c.NoError(err)
	})
}

// Join starts a member with the consumer protocol.
func (t *Group) Join(name string, settings ...string) {
	t.startMember("consume", name, append([]string{"topics=" + fedTopic, "group.protocol=consumer"}, settings...)...)
}

// JoinClassic starts a member with the classic protocol.
func (t *Group) JoinClassic(name, strategy string, settings ...string) {
	t.Join(name, append([]string{"group.protocol=classic", "heartbeat.interval.ms=500", "partition.assignment.strategy=" + strategy},
		settings...)...)
}

// groupView is the coordinator's description of a classic or consumer group.
type groupView struct {
	kind    string // the protocol and the assignor
	state   string
	members int
	owners  map[string]string // client ids, by partition
}

func partitionName(topic string, partition int32) string { return fmt.Sprint(topic, "-", partition) }

func (t *Group) described() (groupView, error) {
	owners := map[string]string{}
	if all, err := t.Admin.DescribeConsumerGroups(t.Ctx, t.id); err == nil && all[t.id].Err == nil {
		g := all[t.id]
		for _, m := range g.Members {
			m.Assignment.Each(func(topic string, p int32) { owners[partitionName(topic, p)] = m.ClientID })
		}
		return groupView{"consumer " + g.AssignorName, g.State, len(g.Members), owners}, nil
	}
	all, err := t.Admin.DescribeGroups(t.Ctx, t.id)
	g := all[t.id]
	for _, m := range g.Members {
		if assigned, ok := m.Assigned.AsConsumer(); ok {
			for _, of := range assigned.Topics {
				for _, p := range of.Partitions {
					owners[partitionName(of.Topic, p)] = m.ClientID
				}
			}
		}
	}
	return groupView{"classic " + g.Protocol, g.State, len(g.Members), owners}, err
}

// awaitStable waits until the group is stable with the given protocol and assignor, its partitions are spread evenly, and
// the members agree with the coordinator on who owns each.
func (t *Group) awaitStable(kind string, partitions int) {
	t.await(func() error {
		got, err := t.described()
		if err != nil {
			return err
		}
		want := groupView{kind, "Stable", len(t.present), t.journal.owners}
		if fmt.Sprint(got) != fmt.Sprint(want) || len(got.owners) != partitions {
			return fmt.Errorf("the coordinator says %v, want %v with %d partitions", got, want, partitions)
		}
		owned := map[string]int{}
		for name := range t.present {
			owned[name] = 0
		}
		for _, name := range got.owners {
			owned[name]++
		}
		counts := slices.Collect(maps.Values(owned))
		return harness.ErrorUnless(len(owned) == len(t.present) && slices.Max(counts)-slices.Min(counts) <= 1,
			"partitions by member: %v", owned)
	})
}

// awaitCommitted waits until the group has read and committed all that a topic has now.
func (t *Group) awaitCommitted(topic string) {
	var ends kadm.ListedOffsets
	t.await(func() (err error) {
		if ends, err = t.Admin.ListEndOffsets(t.Ctx, topic); err != nil {
			return err
		}
		return ends.Error()
	})
	t.await(func() error {
		commits, err := t.Admin.FetchOffsets(t.Ctx, t.id)
		for p, end := range ends[topic] {
			name := partitionName(topic, p)
			if read, at := t.journal.next[name], commits[topic][p].At; err == nil && min(read, at) < end.Offset {
				err = fmt.Errorf("%s is read up to %d and committed at %d, want %d", name, read, at, end.Offset)
			}
		}
		return err
	})
}

// AwaitConsuming waits until the group is stable on fedTopic, and has caught up with it.
func (t *Group) AwaitConsuming(kind string) {
	t.awaitStable(kind, fedPartitions)
	t.awaitCommitted(fedTopic)
}

// names returns the names of the current members.
func (t *Group) names() []string { return slices.Sorted(maps.Keys(t.present)) }
