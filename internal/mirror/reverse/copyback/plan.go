package copyback

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/loss"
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
	// MovedAgain is set if what the journal has about the topic belongs to an earlier promotion.
	MovedAgain bool
	// Closed is set if an earlier run has closed the topic, and Returned if it has also completed the way back.
	Closed, Returned bool
}

// Plan describes what a copy will do, based on the records that exist at the time of planning.
type Plan struct {
	Topics []TopicPlan `json:"topics"`
	// Groups has the groups whose offsets will be committed at Kafka.
	Groups []Group `json:"groups,omitempty"`
	// Seconds is a rough estimate of the copy's duration, and TranslatedSeconds that for Options.Translate.
	Seconds           float64 `json:"estimated_seconds"`
	TranslatedSeconds float64 `json:"estimated_seconds_with_translate"`
	// Account has what the copy loses.
	Account loss.Account `json:"-"`
}

// TopicPlan is the plan for one topic.
type TopicPlan struct {
	Topic      string `json:"topic"`
	Partitions int32  `json:"partitions"`
	// NewPartitions counts the partitions that Kafka lacks. If it equals Partitions, the topic will be created.
	NewPartitions int32 `json:"new_partitions"`
	Records       int64 `json:"records"`
	Bytes         int64 `json:"bytes"`
	// Tombstones counts the keys that Kafka has, and whose tombstones chronik's compaction has removed.
	Tombstones int64 `json:"tombstones,omitempty"`
	// DeletesRecords is set if records will be deleted at Kafka, because of Options.DeleteRecords.
	DeletesRecords bool `json:"deletes_records,omitempty"`
	// Strays counts the offsets that other producers have written at Kafka above the common point. Their records stay.
	Strays int64 `json:"stray_offsets"`
	// Translated is the reason why records get different offsets at Kafka. It is empty if all keep their offsets.
	Translated string `json:"translated,omitempty"`
	// NewTimestamps is set if the topic at Kafka has LogAppendTime, which replaces the records' timestamps.
	NewTimestamps bool `json:"new_timestamps,omitempty"`

	logs []*partition
	// closed is Topic.Closed. unfenced is set once this run has lifted the fence.
	closed, unfenced bool
	// elsewhere counts the offsets in partitions that only Kafka has.
	elsewhere int64
	topicSettings
}

// backlog describes what remains to be copied of a partition at the time of planning.
type backlog struct {
	end int64 // the last stable offset
	// records counts only committed records, so offsets minus records minus markers is the number of aborted, compacted
	// and deleted records.
	offsets, records, markers, bytes int64
	// compacted and deleted count the offsets whose records chronik no longer has.
	compacted, deleted int64
	// hasOlder is set if chronik has, or may have, records before the backlog, which clients will read from Kafka's log.
	hasOlder bool
	// oldest is the earliest time of the first such record and of the committed records. It is zero if it is unknown.
	oldest time.Time
	// recordsEnd follows the last committed record, or is the start of the backlog if there is none.
	recordsEnd int64
	// fillRounds is how often fillOnce has to run for the partition, up to recordsEnd.
	fillRounds int64
}

// Plan reads all records that remain to be copied, decides which partitions can keep their offsets, and finds the
// exceptions. It changes nothing in either cluster.
func (c *Copier) Plan(ctx context.Context, topics []Topic) (*Plan, error) {
	c.planned = time.Now()
	if err := c.load(ctx, topics); err != nil {
		return nil, err
	}
	if err := inOrder(ctx, c.readSettings, c.countBacklogs, c.countElsewhere, c.planErasures, c.estimate); err != nil {
		return nil, err
	}
	if err := c.findUndeleted(ctx, c.existing); err != nil {
		return nil, err
	}
	groups, err := c.planGroups(ctx, false)
	if err != nil {
		return nil, err
	}
	c.plan.Groups, c.plan.Account = summarize(groups)
	c.plan.Account = slices.Concat(c.account(), c.plan.Account, loss.LeftBehind(loss.Here, c.unselected, loss.Holdings{}))
	return c.plan, nil
}

// load sets up the partitions from the journal, and finds out how far they are at Kafka.
func (c *Copier) load(ctx context.Context, topics []Topic) error {
	c.plan = &Plan{Topics: make([]TopicPlan, len(topics))}
	atKafka, err := c.kafka.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("list Kafka's topics: %w", err)
	}
	for i, t := range topics {
		n, nAtKafka := int32(len(t.Common)), int32(len(atKafka[t.Name].Partitions))
		c.plan.Topics[i] = TopicPlan{Topic: t.Name, Partitions: n, NewPartitions: max(n-nAtKafka, 0), closed: t.Closed}
		for index, common := range t.Common {
			key := partitionKey{t.Name, int32(index)}
			if t.MovedAgain {
				delete(c.histories, key)
			}
			p := &partition{partitionKey: key, history: c.histories[key], of: &c.plan.Topics[i], handedOver: t.Returned}
			if p.history == nil {
				p.history = newHistory(beginEntry{TopicID: t.ID, Common: common, KafkaPartitions: &nAtKafka})
			}
			if p.begin.TopicID != t.ID {
				return fmt.Errorf("topic %s was recreated after an earlier run had begun to copy it; "+
					"exclude it with --exclude-topics", t.Name)
			}
			if t.Returned && p.finalEnds == nil {
				return fmt.Errorf("topic %s has gone back already, and topic %s no longer says how; "+
					"exclude it with --exclude-topics", t.Name, c.Journal)
			}
			c.partitions[key], c.all, p.of.logs = p, append(c.all, p), append(p.of.logs, p)
		}
	}
	c.existing = where(c.all, func(p *partition) bool { return p.index < p.of.Partitions-p.of.NewPartitions })
	if err := c.refreshEnds(ctx, c.existing); err != nil {
		return err
	}
	for _, p := range c.all {
		p.ownEnd = p.kafkaEnd
	}
	return c.findUnconfirmed(ctx, c.existing)
}

// position returns the offsets that follow the last record which is known to be at Kafka.
func (p *partition) position() offsetRun {
	if p.batchArrived() {
		return p.unconfirmedBatch.Runs.end()
	}
	return p.offsets.next()
}

// batchArrived reports whether Kafka is known to have a batch that is not confirmed yet.
func (p *partition) batchArrived() bool {
	return p.unconfirmedBatch != nil && p.unconfirmedBatch.inKafka
}

// countBacklogs reads each partition from its position to its last stable offset, and plans by what it finds. It first
// looks for stray writes at Kafka, whose transaction markers it compares with chronik's.
func (c *Copier) countBacklogs(ctx context.Context) error {
	ends, err := holdings.ListOffsets(ctx, c.Chronik.ListCommittedOffsets, topicsOf(c.all)...)
	if err != nil {
		return err
	}
	var ranges []scan.Range
	for _, p := range c.all {
		from := p.position().Chronik
		to := max(from, p.in(ends))
		ranges = append(ranges, p.span(from, to))
		p.backlog = backlog{end: to, offsets: to - from, compacted: to - from, recordsEnd: from}
		// An older release has no record of a complete way back, other than the journal's last entry.
		p.handedOver = p.handedOver || p.of.closed && p.begin.KafkaPartitions == nil && p.finalEnds != nil && p.finalEnds.Chronik == to
	}
	if err := c.findStrays(ctx, c.existing); err != nil {
		return err
	}
	c.findOlder(ctx)
	done, total := int64(0), scan.Offsets(ranges)
	reader := scan.Reader{Cluster: c.Chronik, RetryTimeout: retryTimeout}
	err = reader.Read(ctx, ranges, scan.Visitor{
		Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			n := &c.partitions[partitionKey{r.Topic, r.Partition}].backlog
			if n.records == 0 && !n.hasOlder || r.Timestamp.Before(n.oldest) {
				n.oldest = r.Timestamp
			}
			n.records++
			n.fillRounds += roundsFor(r.Offset - n.recordsEnd)
			n.recordsEnd = r.Offset + 1
			return nil
		},
		Batch: func(r scan.Range, b record.Batch) error {
			p := c.partitions[partitionKey{r.Topic, r.Partition}]
			// Of a batch that the range cuts, only so many records are certain to be inside.
			outside := max(r.From-int64(b.BaseOffset()), 0) + max(int64(b.NextOffset())-r.To, 0)
			p.backlog.compacted -= max(int64(b.Count())-outside, 0)
			if !b.Attributes().Control() {
				p.backlog.bytes += int64(len(b))
				return nil
			}
			p.backlog.markers++
			p.strays.compareMarker(b)
			return nil
		},
		Step: func(s scan.Step) error {
			if n := &c.partitions[partitionKey{s.Topic, s.Partition}].backlog; s.Deleted {
				n.deleted += s.To - s.From
				n.compacted -= s.To - s.From
			}
			done += s.To - s.From
			c.Progress("Offsets examined", done, total)
			return nil
		},
	})
	for _, p := range c.all {
		err = cmp.Or(err, c.planPartition(p))
	}
	return err
}

// findOlder looks up the first record that precedes each backlog. It tries only once, since what fails counts as unknown.
func (c *Copier) findOlder(ctx context.Context) {
	shared := where(c.existing, func(p *partition) bool { return !p.handedOver && p.position().Chronik > 0 })
	if len(shared) == 0 {
		return
	}
	firsts, _ := c.Chronik.ListOffsetsAfterMilli(ctx, 0, topicsOf(shared)...)
	for _, p := range shared {
		first, found := firsts.Lookup(p.topic, p.index)
		known := found && first.Err == nil
		p.backlog.hasOlder = !known || first.Offset < p.position().Chronik
		if known && p.backlog.hasOlder {
			p.backlog.oldest = time.UnixMilli(first.Timestamp)
		}
	}
}

// planPartition decides whether a partition's offset gaps will be filled, and adds its backlog to the topic's plan.
func (c *Copier) planPartition(p *partition) error {
	t, n, next := p.of, &p.backlog, p.position()
	if p.kafkaEnd < next.Kafka {
		return fmt.Errorf("at Kafka, %s ends at %d, though it had records up to %d: it has lost records, or was recreated; "+
			"leave the topic out with --exclude-topics", p, p.kafkaEnd, next.Kafka)
	}
	p.fillsGaps = !c.Translate && n.offsets-n.records-n.markers <= gapsMax && next.Kafka >= next.Chronik
	strays := p.kafkaEnd - next.Kafka
	if c.histories[p.partitionKey] != nil {
		strays = p.strays.records // the other offsets may be an earlier run's markers
	}
	t.Records += n.records
	t.Bytes += n.bytes
	t.Strays += strays
	reason := ""
	switch unused := n.offsets - n.records; {
	case strays > 0:
		reason = fmt.Sprintf("others have written to partition %d at Kafka", p.index)
	case p.offsets.shifted() || next.Chronik != next.Kafka:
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

const (
	bytesPerSecond = 20 << 20
	// A round of markers with its batch takes about six requests in a row, and Kafka's time to write the markers.
	requestsPerRound = 6
	markerTime       = 4 * time.Millisecond
	// probeTimeMax bounds the measurement of one cluster's round trips, and probesMin their number.
	probeTimeMax = time.Second
	probesMin    = 5
)

// roundsFor returns how often fillOnce has to run for a gap of some offsets.
func roundsFor(gap int64) int64 { return (gap + fillersMax - 1) / fillersMax }

// workload is what a copy has to do. The partitions are copied in step, so the busiest decides the rounds and the batches.
type workload struct {
	bytes int64
	// rounds counts the runs of fillOnce, and batches the batches that the records would take without any gap.
	rounds, batches int64
}

func (w *workload) add(n backlog, fillsGaps bool, batchBytes int) {
	w.bytes += n.bytes
	w.batches = max(w.batches, n.bytes/int64(max(batchBytes, 1)))
	if fillsGaps {
		w.rounds = max(w.rounds, n.fillRounds+roundsFor(n.end-n.recordsEnd))
	}
}

// seconds returns the copy's duration with and without markers, given the round trip times to both clusters. Each batch is
// entered in the journal, and then produced.
func (w workload) seconds(kafka, chronik time.Duration) (filled, translated float64) {
	translated = 1 + float64(w.bytes)/bytesPerSecond + float64(w.batches)*(chronik+kafka).Seconds()
	round := max(requestsPerRound*kafka+markerTime, chronik+kafka)
	return translated + float64(w.rounds)*round.Seconds(), translated
}

// estimate sets the plan's durations.
func (c *Copier) estimate(ctx context.Context) error {
	var w workload
	for _, p := range c.all {
		w.add(p.backlog, p.fillsGaps, p.of.batchBytesMax)
	}
	probes := max(probesMin, w.rounds+w.batches)
	kafka, err := roundTrip(ctx, c.kafka, probes)
	if err != nil {
		return fmt.Errorf("describe Kafka: %w", err)
	}
	chronik, err := roundTrip(ctx, c.Chronik, probes)
	c.plan.Seconds, c.plan.TranslatedSeconds = w.seconds(kafka, chronik)
	return err
}

// roundTrip returns the mean time of up to n requests to a cluster. The copy takes the sum of its requests' times, so the
// slow ones count too, and a few in a row would only show how busy the cluster is at that moment.
func roundTrip(ctx context.Context, cluster *client.Cluster, n int64) (time.Duration, error) {
	probe := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	described, err := probe.RequestWith(ctx, cluster)
	if err != nil || len(described.Brokers) == 0 {
		return 0, err
	}
	// One broker gets all probes, so that only the first has to connect. If it is down, any will do.
	to := cluster.Broker(described.Brokers[0].NodeID)
	if _, err := probe.RequestWith(ctx, to); err != nil {
		to = cluster
	}
	began, done := time.Now(), int64(0)
	for ; done < n && (done < probesMin || time.Since(began) < probeTimeMax); done++ {
		if _, err := probe.RequestWith(ctx, to); err != nil {
			return 0, err
		}
	}
	return time.Since(began) / time.Duration(done), nil
}
