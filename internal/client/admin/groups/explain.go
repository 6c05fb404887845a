package groups

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Explanation says what the figures of a group's lag do not.
type Explanation struct {
	// Notes are whole sentences.
	Notes []string `json:"notes"`
	// ChangelogNote names the changelogs that are left out of the lag. Unlike the notes, it is no sign of trouble.
	ChangelogNote string `json:"changelog_note,omitempty"`
	// BlockedBy has the open transaction at which the group waits, for each blocked partition.
	BlockedBy []transactions.OpenTransaction `json:"blocked_by"`
}

// Explain explains the lag of a measured group. It first adds the partitions that are assigned to members and missing
// from g.Lag, as Apache Kafka reports only those with an offset.
func (c Client) Explain(ctx context.Context, g *Summary, members []Member) Explanation {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	c.addAssigned(ctx, g, members)
	e := Explanation{Notes: []string{}, ChangelogNote: changelogNote(g), BlockedBy: []transactions.OpenTransaction{}}
	var uncommitted, deleted, beyond, waiting, unidentified []model.TopicPartition
	var blocked []transactions.OpenTransaction
	for _, p := range g.Lag {
		at := model.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		switch {
		case p.End == nil:
			continue
		case p.Uncommitted() && *p.Records > 0:
			uncommitted = append(uncommitted, at)
		case p.Deleted > 0:
			deleted = append(deleted, at)
		case p.Offset > *p.End:
			beyond = append(beyond, at)
		}
		if p.Waiting > 0 {
			waiting = append(waiting, at)
		}
		if p.Blocked {
			place := transactions.Place{Topic: p.Topic, Partition: int32(p.Partition)}
			blocked, unidentified = append(blocked, transactions.OpenTransaction{Place: place, Waiting: int64(*p.End)}), append(unidentified, at)
		}
	}
	note := func(in []model.TopicPartition, format string, args ...any) {
		if len(in) > 0 {
			e.Notes = append(e.Notes, fmt.Sprintf("In %s ", survey.Some(in))+fmt.Sprintf(format, args...))
		}
	}
	note(uncommitted, "the group has committed no offset, so all records count as lag. Its consumer is stuck at the first record, "+
		"does not commit, or has started at the end and got nothing since. A new group may also not have reached the partition yet.")
	note(deleted, "up to %d records were deleted before the group read them. They are not part of the lag. "+
		"Consumers go on where auto.offset.reset says. The cause is retention or a trim. "+
		"If it is retention, raise that, or consume faster.", g.Deleted)
	note(beyond, "the offset is beyond the end of the log, so the lag shows as 0. Consumers go on where auto.offset.reset says.")
	note(waiting, "records wait for another delivery, because one has failed (records: %d). They are part of the lag, "+
		"and the offset stays at the oldest of them.", g.Waiting)
	if g.Type == Share {
		e.Notes = append(e.Notes, c.DeadLetterWarnings(ctx, g.Group, nil)...)
	}
	holds, err := transactions.Identify(ctx, c.Cluster, blocked)
	if err != nil {
		note(unidentified, "an open transaction holds up consumers with isolation.level=read_committed. It is not known which: %v.", err)
		return e
	}
	// Of a partition's open transactions the first is the one that blocks.
	e.BlockedBy = slices.CompactFunc(holds, func(a, b transactions.OpenTransaction) bool { return a.Place == b.Place })
	return e
}

// ShowRecord returns the command that prints the record which the group's diagnosis names.
func (g *Summary) ShowRecord() string {
	d := g.Diagnosis
	return printable.Command("chronik topic consume -p %d -o %d -n 1 %s", d.Partition, d.Offset, d.Topic)
}

// SkipRecord returns the command that moves the group past the record which its diagnosis names.
func (g *Summary) SkipRecord() string {
	d := g.Diagnosis
	return printable.Command("chronik group seek --topic %s:%d --to %d %s", d.Topic, d.Partition, d.Offset+1, g.Group)
}

// DescribeCommand returns the command that describes the group.
func (g *Summary) DescribeCommand() string {
	return printable.Command("chronik group describe %s", g.Group)
}

func changelogNote(g *Summary) string {
	var topics []string
	for topic, part := range g.Lag.Topics {
		if part[0].Changelog {
			topics = append(topics, topic)
		}
	}
	if len(topics) == 0 {
		return ""
	}
	return fmt.Sprintf("The lag leaves out changelogs, which the group subscribes to and never commits: %s (records: %d).",
		strings.Join(topics, ", "), g.Changelog)
}

func (c Client) addAssigned(ctx context.Context, g *Summary, members []Member) {
	if g.Lag == nil || g.Type == Share {
		return
	}
	var missing insight.Lag
	assigned := make(map[string]bool)
	for _, m := range members {
		for topic, partitions := range m.Assigned {
			assigned[topic] = true
			for _, number := range partitions {
				p := insight.PartitionLag{Topic: topic, Partition: model.Partition(number), Offset: model.NoOffset}
				if _, ok := slices.BinarySearchFunc(g.Lag, p, insight.PartitionLag.Compare); !ok {
					missing = append(missing, p)
				}
			}
		}
	}
	if len(missing) == 0 {
		return
	}
	slices.SortFunc(missing, insight.PartitionLag.Compare)
	missing = slices.Compact(missing)
	c.computeLag(ctx, []insight.Lag{missing})
	// A classic assignment may name a topic that is deleted, or that ACLs hide.
	lag := append(g.Lag, slices.DeleteFunc(missing, func(p insight.PartitionLag) bool { return p.End == nil })...)
	slices.SortFunc(lag, insight.PartitionLag.Compare)
	lag.LeaveOutChangelogs(insight.Subscription{
		Group: g.Group, Has: func(topic string) bool { return assigned[topic] },
		CleanupPolicy: func(topic string) string { return c.cleanupPolicy(ctx, topic) },
	})
	g.setLag(lag)
}

// cleanupPolicy returns a topic's own cleanup.policy. If that cannot be read it is "", so the topic's records count as lag.
func (c Client) cleanupPolicy(ctx context.Context, topic string) string {
	described, _ := c.Cluster.DescribeTopicConfigs(ctx, topic)
	for _, resource := range described {
		for _, setting := range resource.Configs {
			if setting.Key == "cleanup.policy" && setting.Source == kmsg.ConfigSourceDynamicTopicConfig {
				return setting.MaybeValue()
			}
		}
	}
	return ""
}
