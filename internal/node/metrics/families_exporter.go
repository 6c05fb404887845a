package metrics

import (
	"runtime"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// exporterFamilies are kafka_exporter's metrics of brokers and topics. kafka_exporter is one process for a whole
// cluster, and dashboards sum its series. So exactly one node reports each series: a partition's leader, or else the
// active controller.
func exporterFamilies() []family {
	return []family{
		{
			name: "kafka_exporter_build_info", kind: gauge, labels: []string{"version", "goversion"},
			help:    "1 on every node, with chronik's version. Dashboards find their clusters by it.",
			collect: func(s *scrape, out *output) { out.add(1, "chronik-"+s.version, runtime.Version()) },
		},
		{
			name: "kafka_brokers", kind: gauge, help: "Brokers that are listed in Metadata responses.",
			collect: oneKnown(func(s *scrape) (float64, bool) { return float64(s.cluster.listedBrokers), s.isActiveController() }),
		},
		{
			name: "kafka_topic_partitions", kind: gauge, labels: []string{"topic"}, help: "Partitions of the topic.",
			collect: func(s *scrape, out *output) {
				if s.isActiveController() {
					for topic := range s.cluster.image.Topics.All() {
						out.add(float64(len(topic.Partitions)), topic.Name)
					}
				}
			},
		},
		exportedOffset("current_offset", "High watermark of the partition.", func(p *Partition) model.Offset { return p.HighWatermark }),
		exportedOffset("oldest_offset", "Log start offset of the partition.", func(p *Partition) model.Offset { return p.LogStart }),
		exportedState("leader", "Node that leads the partition; -1 if there is no leader.",
			func(p *meta.Partition) float64 { return float64(p.Leader) }),
		exportedState("leader_is_preferred", "1 if the partition's preferred replica leads it.",
			func(p *meta.Partition) float64 { return number(p.Leader == p.Replicas[0]) }),
		exportedState("replicas", "Replicas of the partition.", func(p *meta.Partition) float64 { return float64(len(p.Replicas)) }),
		exportedState("in_sync_replica", "In-sync replicas of the partition.", func(p *meta.Partition) float64 {
			return float64(len(p.ISR))
		}),
		exportedState("under_replicated_partition", "1 if a replica of the partition is not in the ISR.",
			func(p *meta.Partition) float64 { return number(len(p.ISR) < len(p.Replicas)) }),
	}
}

// ofExporter reports whether the family is kafka_exporter's. Kafka's own have an MBean.
func (f *family) ofExporter() bool { return f.mbean == "" && strings.HasPrefix(f.name, "kafka_") }

// isActiveController reports whether this node is the active controller, and has metadata.
func (s *scrape) isActiveController() bool { return s.cluster.known && s.quorum.Leader == s.node }

// exportedOffset has a series for each partition that this node leads with an open log.
func exportedOffset(name, help string, offset func(*Partition) model.Offset) family {
	return familyOfReplicas("kafka_topic_partition_"+name, "", help, func(r *replica) bool { return r.leading && r.Offline == nil },
		func(r *replica) float64 { return float64(offset(&r.Partition)) })
}

// exportedState has a series for each partition that this node leads. The active controller adds
// those without a leader.
func exportedState(name, help string, value func(*meta.Partition) float64) family {
	return family{
		name: "kafka_topic_partition_" + name, kind: gauge, labels: partitionLabels(), help: help,
		collect: func(s *scrape, out *output) {
			// The metadata alone decides: a replica may be a step ahead, and no series may be there twice.
			if !s.cluster.known {
				return
			}
			var shown meta.Partition
			for topic := range s.cluster.image.Topics.All() {
				for i := range topic.Partitions {
					if p := &topic.Partitions[i]; p.Leader == s.node || p.Leader == model.NoNode && s.isActiveController() {
						var digits [10]byte // strconv.Itoa would allocate
						shown = *p
						shown.ISR = p.ActiveISR(s.cluster.image.Brokers)
						out.add(value(&shown), topic.Name, string(strconv.AppendInt(digits[:0], int64(i), 10)))
					}
				}
			}
		},
	}
}
