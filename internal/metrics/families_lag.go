package metrics

import (
	"strconv"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
)

// lagFamilies tell how far the groups are behind that this node coordinates.
func lagFamilies() []family {
	return append(exporterLagFamilies(), []family{
		{
			name: "chronik_group_lag_records", kind: gauge, labels: []string{"group", "type"},
			help: "Records that a group has not read. It is missing while the lag of a partition is not known.",
			collect: eachStanding(func(out *output, g *group.Standing) {
				addKnown(out, g.Lag.Total().Records, g.ID, g.Type.String())
			}),
		},
		{
			name: "chronik_group_lag_seconds", kind: gauge, labels: []string{"group", "type"},
			help: "The age of the oldest record that a group has not read, or 0.",
			collect: eachStanding(func(out *output, g *group.Standing) {
				addKnown(out, g.Lag.Total().Seconds, g.ID, g.Type.String())
			}),
		},
		{
			name: "chronik_group_topic_lag_seconds", kind: gauge, labels: []string{"group", "topic"},
			help:    "The age of the oldest record of a topic that a group has not read, or 0.",
			collect: eachTopicLag(func(l insight.Lag) *float64 { return l.Total().Seconds }),
		},
		{
			name: "chronik_group_lag_unknown_partitions", kind: gauge, labels: []string{"group", "type"},
			help: "Partitions of a group whose leader has not answered.",
			collect: eachStanding(func(out *output, g *group.Standing) {
				unknown := 0.0
				for _, p := range g.Lag {
					unknown += number(p.Records == nil)
				}
				if g.Lag != nil {
					out.add(unknown, g.ID, g.Type.String())
				}
			}),
		},
	}...)
}

// exporterLagFamilies have the names and labels of kafka_exporter.
func exporterLagFamilies() []family {
	labels := []string{"consumergroup", "topic", "partition"}
	return []family{
		{
			name: "kafka_consumergroup_members", kind: gauge, labels: labels[:1],
			help:    "Members of a group of any type. Only its coordinator tells of a group.",
			collect: eachStanding(func(out *output, g *group.Standing) { out.add(float64(g.Members), g.ID) }),
		},
		{
			name: "kafka_consumergroup_current_offset", kind: gauge, labels: labels,
			help:    "The offset that a group has committed, or where a share group starts.",
			collect: eachPartitionLag(func(p *insight.PartitionLag) *int64 { return (*int64)(&p.Offset) }),
		},
		{
			name: "kafka_consumergroup_current_offset_sum", kind: gauge, labels: labels[:2],
			help: "The sum of a group's offsets in a topic.",
			collect: eachTopicLag(func(l insight.Lag) *float64 {
				sum := 0.0
				for _, p := range l {
					sum += float64(p.Offset)
				}
				return &sum
			}),
		},
		{
			name: "kafka_consumergroup_lag", kind: gauge, labels: labels,
			help:    "Records of a partition that a group has not read. It is missing while the leader does not answer.",
			collect: eachPartitionLag(func(p *insight.PartitionLag) *int64 { return p.Records }),
		},
		{
			name: "kafka_consumergroup_lag_sum", kind: gauge, labels: labels[:2],
			help:    "Records of a topic that a group has not read.",
			collect: eachTopicLag(func(l insight.Lag) *int64 { return l.Total().Records }),
		},
	}
}

// eachStanding leaves out a group whose id is no UTF-8: Prometheus would refuse the whole scrape.
func eachStanding(add func(out *output, g *group.Standing)) func(*scrape, *output) {
	return func(s *scrape, out *output) {
		for i := range s.groups.Standings {
			if g := &s.groups.Standings[i]; utf8.ValidString(g.ID) {
				add(out, g)
			}
		}
	}
}

func eachTopicLag[N int64 | float64](value func(insight.Lag) *N) func(*scrape, *output) {
	return eachStanding(func(out *output, g *group.Standing) {
		for topic, part := range g.Lag.Topics {
			addKnown(out, value(part), g.ID, topic)
		}
	})
}

func eachPartitionLag(value func(*insight.PartitionLag) *int64) func(*scrape, *output) {
	return eachStanding(func(out *output, g *group.Standing) {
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
