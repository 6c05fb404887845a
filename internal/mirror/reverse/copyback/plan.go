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

// gapsMax is how many offsets of aborted, compacted and deleted records are filled in a partition. Each takes a
// transaction at Kafka.
const gapsMax = 10_000

// Topic is a topic to copy.
type Topic struct {
	Name, ID string
	// Common has, for each partition, the offset below which Kafka has the same records.
	Common []int64
}

// Plan says what a copy will do, as far as the records that exist now tell.
type Plan struct {
	Topics []TopicPlan `json:"topics"`
}

// TopicPlan is the plan for one topic.
type TopicPlan struct {
	Topic      string `json:"topic"`
	Partitions int32  `json:"partitions"`
	// NewPartitions do not exist at Kafka yet. If that is all of them, the topic is created.
	NewPartitions int32 `json:"new_partitions"`
	Records       int64 `json:"records"`
	Bytes         int64 `json:"bytes"`
	// Strays counts the offsets that others have written at Kafka since the logs parted. They stay there.
	Strays int64 `json:"stray_offsets"`
	// Translated says why records get other offsets; it is empty if all keep theirs.
	Translated string `json:"translated,omitempty"`
	// NewTimestamps is set if the topic at Kafka has LogAppendTime, which replaces the records' timestamps.
	NewTimestamps bool `json:"new_timestamps,omitempty"`

	id string
}

// census counts what a partition has left to copy.
type census struct{ offsets, records, markers, bytes int64 }

// Plan reads all that is left to copy, and changes nothing.
func (c *Copier) Plan(ctx context.Context, topics []Topic) (*Plan, error) {
	c.plan = &Plan{Topics: []TopicPlan{}}
	there, err := c.to.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("list Kafka's topics: %w", err)
	}
	var existing []*partition
	for _, t := range topics {
		n := int32(len(t.Common))
		plan := TopicPlan{Topic: t.Name, Partitions: n, NewPartitions: max(n-int32(len(there[t.Name].Partitions)), 0), id: t.ID}
		for i, common := range t.Common {
			key := partitionKey{t.Name, int32(i)}
			p := &partition{partitionKey: key, history: cmp.Or(c.histories[key], &history{topicID: t.ID, offsets: offsetMap{common: common}})}
			if p.topicID != t.ID {
				return nil, fmt.Errorf("topic %s was created anew after an earlier run had begun to copy it; leave it out with --exclude-topics", t.Name)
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
	if err := c.findDoubtful(ctx, existing); err != nil {
		return nil, err
	}
	counts, err := c.count(ctx)
	if err != nil {
		return nil, err
	}
	for i := range c.plan.Topics {
		t := &c.plan.Topics[i]
		for index := range t.Partitions {
			key := partitionKey{t.Topic, index}
			if err := c.decide(t, c.partitions[key], counts[key]); err != nil {
				return nil, err
			}
		}
	}
	return c.plan, c.readSettings(ctx)
}

// position returns the offsets after the last record that is known to be in Kafka.
func (p *partition) position() (from, to int64) {
	if p.doubt != nil && p.doubt.found {
		last := p.doubt.Runs[len(p.doubt.Runs)-1]
		return last.From + last.Count, last.To + last.Count
	}
	return p.offsets.next()
}

// count reads what is left to copy.
func (c *Copier) count(ctx context.Context) (map[partitionKey]*census, error) {
	ends, err := ListOffsets(ctx, c.from.ListCommittedOffsets, c.topicNames()...)
	if err != nil {
		return nil, err
	}
	counts := map[partitionKey]*census{}
	var ranges []scan.Range
	var done, total int64
	for key, p := range c.partitions {
		from, _ := p.position()
		to := max(from, ends[key.topic][key.index].Offset)
		ranges, total = append(ranges, scan.Range{Topic: key.topic, Partition: key.index, From: from, To: to}), total+to-from
		counts[key] = &census{offsets: to - from}
	}
	reader := scan.Reader{Cluster: c.from, RetryTimeout: retryTimeout}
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

// decide says whether a partition's unused offsets are filled, and adds it to its topic's plan.
func (c *Copier) decide(t *TopicPlan, p *partition, n *census) error {
	from, to := p.position()
	if p.end < to {
		return fmt.Errorf("at Kafka, %s ends at %d, though it had records up to %d: it has lost some, or was created anew; "+
			"leave the topic out with --exclude-topics", p, p.end, to)
	}
	p.fills = !c.Translate && n.offsets-n.records-n.markers <= gapsMax && to >= from
	strays := p.end - to
	if c.histories[p.partitionKey] != nil {
		strays = 0 // they may be fillers of an earlier run; the result tells
	}
	t.Records, t.Bytes, t.Strays = t.Records+n.records, t.Bytes+n.bytes, t.Strays+strays
	why := ""
	switch unused := n.offsets - n.records; {
	case strays > 0:
		why = fmt.Sprintf("others have written to partition %d at Kafka, from offset %d on", p.index, to)
	case p.offsets.shifted() || from != to:
		why = fmt.Sprintf("an earlier run has given other offsets in partition %d", p.index)
	case unused > 0 && c.Translate:
		why = fmt.Sprintf("partition %d has %d offsets without a committed record", p.index, unused)
	case unused > 0 && !p.fills:
		why = fmt.Sprintf("partition %d has %d offsets of compacted, deleted or aborted records; at most %d are filled", p.index, unused-n.markers, gapsMax)
	}
	t.Translated = cmp.Or(t.Translated, why)
	return nil
}

// readSettings takes what matters from the settings of Kafka's topics. A hosted service may not tell them.
func (c *Copier) readSettings(ctx context.Context) error {
	described, _ := c.to.DescribeTopicConfigs(ctx, c.topicNames()...)
	settings := map[string][]kadm.Config{}
	for _, d := range described {
		settings[d.Name] = d.Configs
	}
	for i := range c.plan.Topics {
		t, size := &c.plan.Topics[i], batchBytesMax
		for _, s := range settings[t.Topic] {
			t.NewTimestamps = t.NewTimestamps || s.Key == "message.timestamp.type" && s.MaybeValue() == "LogAppendTime"
			if limit, err := strconv.Atoi(s.MaybeValue()); err == nil && s.Key == "max.message.bytes" && limit > record.HeaderSize { // else a fence
				size = min(size, limit*3/4) // compression can also enlarge
			}
		}
		for index := range t.Partitions {
			c.partitions[partitionKey{t.Topic, index}].batchBytesMax = size
		}
	}
	return context.Cause(ctx)
}
