package metrics

import (
	"strconv"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

// lagFamilies are the consumer lag of the groups that this node coordinates.
func lagFamilies() []family {
	return append(exporterLagFamilies(), []family{
		{
			name: "chronik_group_lag_records", kind: gauge, labels: []string{"group", "type"},
			help: "Consumer lag of a group in records. It is missing while the lag of one of its partitions is unknown.",
			collect: eachGroup(func(out *output, g *group.LagSummary) {
				addKnown(out, g.Lag.Total().Records, g.ID, g.Type.String())
			}),
		},
		{
			name: "chronik_group_lag_seconds", kind: gauge, labels: []string{"group", "type"},
			help: "Consumer lag as time: the age of the oldest record that a group has not consumed, or 0.",
			collect: eachGroup(func(out *output, g *group.LagSummary) {
				addKnown(out, g.Lag.Total().Seconds, g.ID, g.Type.String())
			}),
		},
		{
			name: "chronik_group_topic_lag_seconds", kind: gauge, labels: []string{"group", "topic"},
			help:    "The age of the oldest record of a topic that a group has not consumed, or 0.",
			collect: eachTopicLag(func(l insight.Lag) *float64 { return l.Total().Seconds }),
		},
		{
			name: "chronik_group_lag_unknown_partitions", kind: gauge, labels: []string{"group", "type"},
			help: "Partitions of a group whose lag is unknown, because their leader has not answered.",
			collect: eachGroup(func(out *output, g *group.LagSummary) {
				unknown := 0.0
				for _, p := range g.Lag {
					unknown += number(p.Records == nil)
				}
				if g.Lag != nil {
					out.add(unknown, g.ID, g.Type.String())
				}
			}),
		},
		{
			name: "chronik_group_lag_uncommitted_partitions", kind: gauge, labels: []string{"group", "type"},
			help:    "Partitions in which a group has no committed offset, so that all their records count as lag. It is missing while 0.",
			collect: eachLagCause(func(c insight.LagCauses) int64 { return int64(c.Uncommitted) }),
		},
		{
			name: "chronik_group_lag_blocked_partitions", kind: gauge, labels: []string{"group", "type"},
			help:    "Partitions in which a group's next record belongs to an open transaction. It is missing while 0.",
			collect: eachLagCause(func(c insight.LagCauses) int64 { return int64(c.Blocked) }),
		},
		{
			name: "chronik_group_lag_deleted_records", kind: gauge, labels: []string{"group", "type"},
			help:    "Offsets between a group's committed offsets and the start of the logs, deleted unread. It is missing while 0.",
			collect: eachLagCause(func(c insight.LagCauses) int64 { return c.Deleted }),
		},
		{
			name: "chronik_group_lag_waiting_records", kind: gauge, labels: []string{"group", "type"},
			help:    "Records of a share group whose delivery has failed, and that are not finished yet. It is missing while 0.",
			collect: eachLagCause(func(c insight.LagCauses) int64 { return c.Waiting }),
		},
		{
			name: "chronik_group_lag_changelog_records", kind: gauge, labels: []string{"group", "type"},
			help:    "Records that are left out of a group's lag, in changelog topics that it never commits. It is missing while 0.",
			collect: eachLagCause(func(c insight.LagCauses) int64 { return c.Changelog }),
		},
	}...)
}

// exporterLagFamilies have the names and labels of kafka_exporter.
func exporterLagFamilies() []family {
	labels := []string{"consumergroup", "topic", "partition"}
	return []family{
		{
			name: "kafka_consumergroup_members", kind: gauge, labels: labels[:1],
			help:    "Members of a group of any type. Only the group's coordinator reports it.",
			collect: eachGroup(func(out *output, g *group.LagSummary) { out.add(float64(g.Members), g.ID) }),
		},
		{
			name: "kafka_consumergroup_current_offset", kind: gauge, labels: labels,
			help: "The offset that a group has committed, or a share group's start offset.",
			collect: eachPartitionLag(func(p *insight.PartitionLag) *int64 {
				if p.Uncommitted() {
					return nil
				}
				return (*int64)(&p.Offset)
			}),
		},
		{
			name: "kafka_consumergroup_current_offset_sum", kind: gauge, labels: labels[:2],
			help: "The sum of a group's offsets in a topic.",
			collect: eachTopicLag(func(l insight.Lag) *float64 {
				sum := 0.0
				for _, p := range l {
					sum += float64(max(p.Offset, 0))
				}
				return &sum
			}),
		},
		{
			name: "kafka_consumergroup_lag", kind: gauge, labels: labels,
			help:    "Consumer lag of a group in a partition, in records. It is missing while the leader does not answer.",
			collect: eachPartitionLag(func(p *insight.PartitionLag) *int64 { return p.Records }),
		},
		{
			name: "kafka_consumergroup_lag_sum", kind: gauge, labels: labels[:2],
			help:    "Consumer lag of a group in a topic, in records.",
			collect: eachTopicLag(func(l insight.Lag) *int64 { return l.Total().Records }),
		},
	}
}

// eachGroup calls add for each group. It leaves out a group whose id is not UTF-8, because Prometheus would refuse the
// whole scrape.
func eachGroup(add func(out *output, g *group.LagSummary)) func(*scrape, *output) {
	return func(s *scrape, out *output) {
		for i := range s.groups.Lags {
			if g := &s.groups.Lags[i]; utf8.ValidString(g.ID) {
				add(out, g)
			}
		}
	}
}

// eachLagCause leaves out zeros, so that healthy groups cost no further series.
func eachLagCause(value func(insight.LagCauses) int64) func(*scrape, *output) {
	return eachGroup(func(out *output, g *group.LagSummary) {
		if n := value(g.Lag.Causes()); n > 0 {
			out.add(float64(n), g.ID, g.Type.String())
		}
	})
}

func eachTopicLag[N int64 | float64](value func(insight.Lag) *N) func(*scrape, *output) {
	return eachGroup(func(out *output, g *group.LagSummary) {
		for topic, part := range g.Lag.Topics {
			addKnown(out, value(part), g.ID, topic)
		}
	})
}

func eachPartitionLag(value func(*insight.PartitionLag) *int64) func(*scrape, *output) {
	return eachGroup(func(out *output, g *group.LagSummary) {
		for i := range g.Lag {
			p := &g.Lag[i]
			addKnown(out, value(p), g.ID, p.Topic, strconv.Itoa(int(p.Partition)))
		}
	})
}

func addKnown[N int64 | float64](out *output, value *N, labels ...string) {
	if value != nil {
		out.add(float64(*value), labels...)
	}
}
