package copyback

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/record"
)

// gapsMax is the highest number of aborted, compacted and deleted records in a partition whose offsets are still
// filled. Each such offset costs one transaction at Kafka.
const gapsMax = 10_000

// Topic is a topic to copy.
type Topic struct {
	Name, ID string
	// Common has, for each partition, the offset below which Kafka has the same records.
	Common []int64
}

// Plan describes what a copy will do, based on the records that exist at the time of planning.
type Plan struct {
	Topics []TopicPlan `json:"topics"`
}

// TopicPlan is the plan for one topic.
type TopicPlan struct {
	Topic      string `json:"topic"`
	Partitions int32  `json:"partitions"`
	// NewPartitions counts the partitions that Kafka lacks. If it equals Partitions, the topic will be created.
	NewPartitions int32 `json:"new_partitions"`
	Records       int64 `json:"records"`
	Bytes         int64 `json:"bytes"`
	// Strays counts the offsets that other producers have written at Kafka above the common point. Their records stay.
	Strays int64 `json:"stray_offsets"`
	// Translated is the reason why records get different offsets at Kafka. It is empty if all keep their offsets.
	Translated string `json:"translated,omitempty"`
	// NewTimestamps is set if the topic at Kafka has LogAppendTime, which replaces the records' timestamps.
	NewTimestamps bool `json:"new_timestamps,omitempty"`

	id string
}

// backlog counts what remains to be copied of a partition. records counts only committed records, so offsets minus
// records minus markers is the number of aborted, compacted and deleted records.
type backlog struct{ offsets, records, markers, bytes int64 }

// Plan reads all records that remain to be copied, and decides which partitions can keep their offsets. It changes
// nothing in either cluster.
func (c *Copier) Plan(ctx context.Context, topics []Topic) (*Plan, error) {
	c.plan = &Plan{Topics: []TopicPlan{}}
	atKafka, err := c.kafka.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("list Kafka's topics: %w", err)
	}
	var existing []*partition
	for _, t := range topics {
		n := int32(len(t.Common))
		plan := TopicPlan{Topic: t.Name, Partitions: n, NewPartitions: max(n-int32(len(atKafka[t.Name].Partitions)), 0), id: t.ID}
		for i, common := range t.Common {
			key := partitionKey{t.Name, int32(i)}
			p := &partition{
				partitionKey: key, history: cmp.Or(c.histories[key], &history{topicID: t.ID, offsets: offsetMap{common: common}}),
			}
			if p.topicID != t.ID {
				return nil, fmt.Errorf("topic %s was recreated after an earlier run had begun to copy it; "+
					"exclude it with --exclude-topics", t.Name)
			}
			c.partitions[key] = p
			if key.index < n-plan.NewPartitions {
				existing = append(existing, p)
			}
		}
		c.plan.Topics = append(c.plan.Topics, plan)
	}
	if err := c.refreshEnds(ctx, existing); err != nil {
		return nil, err
	}
	if err := c.findUnconfirmed(ctx, existing); err != nil {
		return nil, err
	}
	counts, err := c.countBacklogs(ctx)
	if err != nil {
		return nil, err
	}
	for i := range c.plan.Topics {
		t := &c.plan.Topics[i]
		for index := range t.Partitions {
			key := partitionKey{t.Topic, index}
			if err := c.planPartition(t, c.partitions[key], counts[key]); err != nil {
				return nil, err
			}
		}
	}
	return c.plan, c.readSettings(ctx)
}

// position returns the chronik and Kafka offsets that follow the last record which is known to be at Kafka.
func (p *partition) position() (chronik, kafka int64) {
	if p.unconfirmedBatch != nil && p.unconfirmedBatch.inKafka {
		last := p.unconfirmedBatch.Runs[len(p.unconfirmedBatch.Runs)-1]
		return last.Chronik + last.Count, last.Kafka + last.Count
	}
	return p.offsets.next()
}

// countBacklogs reads each partition from its position to its last stable offset, and counts what it finds.
func (c *Copier) countBacklogs(ctx context.Context) (map[partitionKey]*backlog, error) {
	ends, err := ListOffsets(ctx, c.chronik.ListCommittedOffsets, c.topicNames()...)
	if err != nil {
		return nil, err
	}
	counts := map[partitionKey]*backlog{}
	var ranges []scan.Range
	var done, total int64
	for key, p := range c.partitions {
		from, _ := p.position()
		to := max(from, ends[key.topic][key.index].Offset)
		ranges = append(ranges, scan.Range{Topic: key.topic, Partition: key.index, From: from, To: to})
		total += to - from
		counts[key] = &backlog{offsets: to - from}
	}
	reader := scan.Reader{Cluster: c.chronik, RetryTimeout: retryTimeout}
	return counts, reader.Read(ctx, ranges, scan.Visitor{
		Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			counts[partitionKey{r.Topic, r.Partition}].records++
			return nil
		},
		Batch: func(r scan.Range, b record.Batch) error {
			if n := counts[partitionKey{r.Topic, r.Partition}]; b.Attributes().Control() {
				n.markers++
			} else {
				n.bytes += int64(len(b))
			}
			return nil
		},
		Step: func(s scan.Step) error {
			done += s.To - s.From
			c.Progress("Offsets examined", done, total)
			return nil
		},
	})
}

// planPartition decides whether a partition's offset gaps will be filled, and adds its backlog to the topic's plan.
func (c *Copier) planPartition(t *TopicPlan, p *partition, n *backlog) error {
	chronikNext, kafkaNext := p.position()
	if p.kafkaEnd < kafkaNext {
		return fmt.Errorf("at Kafka, %s ends at %d, though it had records up to %d: it has lost records, or was recreated; "+
			"leave the topic out with --exclude-topics", p, p.kafkaEnd, kafkaNext)
	}
	p.fillsGaps = !c.Translate && n.offsets-n.records-n.markers <= gapsMax && kafkaNext >= chronikNext
	strays := p.kafkaEnd - kafkaNext
	if c.histories[p.partitionKey] != nil {
		strays = 0 // the extra offsets may be an earlier run's markers; Result.SameOffsets will show any shift
	}
	t.Records += n.records
	t.Bytes += n.bytes
	t.Strays += strays
	reason := ""
	switch unused := n.offsets - n.records; {
	case strays > 0:
		reason = fmt.Sprintf("others have written to partition %d at Kafka, from offset %d on", p.index, kafkaNext)
	case p.offsets.shifted() || chronikNext != kafkaNext:
		reason = fmt.Sprintf("an earlier run has assigned different offsets in partition %d", p.index)
	case unused > 0 && c.Translate:
		reason = fmt.Sprintf("partition %d has %d offsets without a committed record", p.index, unused)
	case unused > 0 && !p.fillsGaps:
		reason = fmt.Sprintf("partition %d has %d offsets of compacted, deleted or aborted records; at most %d are filled",
			p.index, unused-n.markers, gapsMax)
	}
	t.Translated = cmp.Or(t.Translated, reason)
	return nil
}

// readSettings reads the timestamp type and the batch size limit of the topics at Kafka. It ignores a failed request,
// because a hosted service may refuse DescribeConfigs.
func (c *Copier) readSettings(ctx context.Context) error {
	described, _ := c.kafka.DescribeTopicConfigs(ctx, c.topicNames()...)
	settings := map[string][]kadm.Config{}
	for _, d := range described {
		settings[d.Name] = d.Configs
	}
	for i := range c.plan.Topics {
		t := &c.plan.Topics[i]
		size := batchBytesMax
		for _, s := range settings[t.Topic] {
			if s.Key == "message.timestamp.type" && s.MaybeValue() == "LogAppendTime" {
				t.NewTimestamps = true
			}
			if limit, err := strconv.Atoi(s.MaybeValue()); err == nil && s.Key == "max.message.bytes" && limit > record.HeaderSize {
				size = min(size, limit*3/4) // leaves room, since compression can enlarge a batch
			}
		}
		for index := range t.Partitions {
			c.partitions[partitionKey{t.Topic, index}].batchBytesMax = size
		}
	}
	return context.Cause(ctx)
}
