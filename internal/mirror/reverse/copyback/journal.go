package copyback

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/scan"
)

// entry is one record of the journal, stored as JSON. Exactly one of the fields from Begin on is set.
type entry struct {
	Topic     string      `json:"topic,omitempty"`
	Partition int32       `json:"partition"`
	Begin     *beginEntry `json:"begin,omitempty"`
	// Batch describes a batch for Kafka. If the partition's previous Batch has the same After, this entry replaces it
	// (a retry, or a correction of its offsets). Otherwise this entry confirms that Kafka has the previous batch.
	Batch *journaledBatch `json:"step,omitempty"`
	// End has both clusters' log end offsets once the partition is copied completely. It confirms the last Batch.
	End *offsetRun `json:"end,omitempty"`
	// Fillers is the number of transactional ids in use. Such an entry belongs to no partition.
	Fillers int `json:"fillers,omitempty"`
	// Commit describes a group's offset before it is committed at Kafka.
	Commit *journaledCommit `json:"commit,omitempty"`
	// Trim is the offset below which records are about to be deleted at Kafka.
	Trim int64 `json:"trim,omitempty"`
	// Eraser is the id of a producer that is about to append tombstones. Such an entry belongs to no partition.
	Eraser *int64 `json:"eraser,omitempty"`
	// Void ends the partition's history, because the topic that was created at Kafka has been deleted again.
	Void bool `json:"void,omitempty"`
}

// beginEntry is a partition's first entry in the journal. Another one begins a new history, for a later promotion.
type beginEntry struct {
	TopicID string `json:"topic_id"` // in chronik
	Common  int64  `json:"common"`   // both logs are equal below this offset
	// KafkaPartitions is how many partitions the topic had at Kafka. An older release has not recorded it.
	KafkaPartitions *int32 `json:"kafka_partitions,omitempty"`
}

// journaledCommit is a group's offset in one partition. The group's last entry counts.
type journaledCommit struct {
	Group string `json:"group"`
	Share bool   `json:"share,omitempty"`
	// Chronik is the group's offset there, and Kafka its translation. If Kafka is noOffset, the commit has been undone.
	Chronik int64 `json:"chronik"`
	Kafka   int64 `json:"kafka"`
	// Before is the offset that the group had at Kafka, or noOffset.
	Before         int64  `json:"before"`
	BeforeMetadata string `json:"before_metadata,omitempty"`
}

// journaledBatch describes one batch for Kafka: who produces it, and which offsets its records have in both clusters.
type journaledBatch struct {
	producer
	// After is the chronik offset that follows the previous batch's last record. It identifies the batch across
	// retries.
	After int64 `json:"after"`
	// Runs maps the records' offsets. The Kafka offsets are a prediction until inKafka is set. An entry without runs
	// cancels the unconfirmed batch.
	Runs offsetRuns `json:"runs"`

	inKafka      bool // Kafka is known to have the batch, at the offsets in Runs
	mispredicted bool // those offsets are not the predicted ones, so the journal needs a correction
}

// producer holds the fields by which Kafka recognizes a duplicate batch of an idempotent producer.
type producer struct {
	ID       int64 `json:"producer_id"`
	Epoch    int16 `json:"producer_epoch"`
	Sequence int32 `json:"sequence"`
}

// setKafkaBase gives the records consecutive Kafka offsets, starting at base.
func (b *journaledBatch) setKafkaBase(base int64) {
	for i := range b.Runs {
		b.Runs[i].Kafka = base
		base += b.Runs[i].Count
	}
}

// history is the part of a partition's state that can be rebuilt from the journal.
type history struct {
	begin beginEntry
	// offsets maps the records of all confirmed batches.
	offsets offsetMap
	// unconfirmedBatch is the last journaled batch until it is confirmed, and nil otherwise. Its records are not in
	// offsets yet, and its After equals offsets.next().Chronik.
	//
	// Example: the journal has batches for the offsets 100 to 149 and 150 to 179, and the command is killed. The second
	// entry proves that Kafka has the first batch. The next run must search Kafka's log for the second batch.
	unconfirmedBatch *journaledBatch
	// finalEnds is the last End entry, or nil if no run has finished the partition.
	finalEnds *offsetRun
	// commits has, by group, the offsets that were committed at Kafka, or were about to be.
	commits map[string]*journaledCommit
	trimmed bool // records were deleted at Kafka, or were about to be
}

func newHistory(b beginEntry) *history {
	return &history{begin: b, offsets: offsetMap{common: b.Common}, commits: map[string]*journaledCommit{}}
}

// confirm moves the unconfirmed batch into the offset map.
func (h *history) confirm() {
	for _, r := range h.unconfirmedBatch.Runs {
		h.offsets.runs = h.offsets.runs.with(r)
	}
	h.unconfirmedBatch = nil
}

// JournalPrefix is the prefix of every journal topic's name.
const JournalPrefix = "__chronik_reverse."

// loadJournal replays the journal topic, if it exists.
func (c *Copier) loadJournal(ctx context.Context) error {
	topics, err := c.Chronik.ListTopics(ctx, c.Journal)
	if err != nil || errors.Is(topics[c.Journal].Err, kerr.UnknownTopicOrPartition) {
		return err
	}
	ends, err := holdings.ListOffsets(ctx, c.Chronik.ListEndOffsets, c.Journal)
	if err != nil {
		return err
	}
	c.journalEnd = ends[c.Journal][0].Offset
	reader := scan.Reader{Cluster: c.Chronik, RetryTimeout: retryTimeout}
	return reader.Read(ctx, []scan.Range{{Topic: c.Journal, To: c.journalEnd}}, scan.Visitor{
		Step: func(s scan.Step) error {
			if s.Deleted {
				return errors.New("the topic's first records were deleted")
			}
			return nil
		},
		Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			var e entry
			if err := json.Unmarshal(r.Value, &e); err != nil {
				return fmt.Errorf("offset %d: %w", r.Offset, err)
			}
			c.replay(e)
			return nil
		},
	})
}

// replay applies one journal entry to the Copier's state.
func (c *Copier) replay(e entry) {
	key := partitionKey{e.Topic, e.Partition}
	switch h := c.histories[key]; {
	case e.Fillers > 0:
		c.journaledFillers = min(e.Fillers, len(c.fillers)*fillersMax)
	case e.Eraser != nil:
		c.ownProducers[*e.Eraser] = true
	case e.Void:
		delete(c.histories, key)
	case e.Trim > 0 && h != nil:
		h.trimmed = true
	case e.Commit != nil && h != nil && e.Commit.Kafka == noOffset:
		delete(h.commits, e.Commit.Group)
	case e.Commit != nil && h != nil:
		h.commits[e.Commit.Group] = e.Commit
	case e.End != nil && h != nil:
		h.finalEnds = e.End
		if h.unconfirmedBatch != nil {
			h.confirm()
		}
	case e.Begin != nil:
		c.histories[key] = newHistory(*e.Begin)
	case e.Batch != nil && h != nil:
		if h.unconfirmedBatch != nil && h.unconfirmedBatch.After != e.Batch.After {
			h.confirm()
		}
		h.unconfirmedBatch = nil
		if len(e.Batch.Runs) > 0 {
			h.unconfirmedBatch = e.Batch
			c.ownProducers[e.Batch.ID] = true
		}
	}
}

// createJournal creates the journal topic, with one partition and unlimited retention, unless it exists.
func (c *Copier) createJournal(ctx context.Context) error {
	settings := map[string]*string{"cleanup.policy": new("delete"), "retention.ms": new("-1"), "retention.bytes": new("-1")}
	if err := withRetries(ctx, func() error { return ensureTopic(ctx, c.Chronik, c.Journal, 1, 3, settings) }); err != nil {
		return fmt.Errorf("create topic %s, which records the progress: %w", c.Journal, err)
	}
	return nil
}

// appendJournal appends entries to the journal, and waits for their acknowledgement. It fails if they get higher
// offsets than expected, which means that another run of the command is writing to the same journal.
func (c *Copier) appendJournal(ctx context.Context, entries ...entry) error {
	var records []*kgo.Record
	for _, e := range entries {
		value, err := json.Marshal(e)
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: c.Journal, Value: value})
	}
	if err := produceAll(ctx, c.journal, records); err != nil {
		return fmt.Errorf("record the progress in topic %s: %w", c.Journal, err)
	}
	c.journalEnd += int64(len(records))
	if slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Offset >= c.journalEnd }) {
		return errors.New("another run of this command has written meanwhile; once it has ended, run the command again")
	}
	return nil
}

// produceAll is ProduceSync, but closes the producer once ctx ends: an idempotent one ignores the context of records in flight.
func produceAll(ctx context.Context, producer *kgo.Client, records []*kgo.Record) error {
	defer context.AfterFunc(ctx, producer.Close)()
	err := producer.ProduceSync(ctx, records...).FirstErr()
	return cmp.Or(context.Cause(ctx), err)
}

// offsetRun maps Count records with consecutive offsets in both clusters. Chronik and Kafka are the first record's
// offsets.
type offsetRun struct {
	Chronik int64 `json:"chronik"`
	Kafka   int64 `json:"kafka"`
	Count   int64 `json:"count,omitempty"`
}

// offsetRuns are runs that ascend in both offsets.
type offsetRuns []offsetRun

// with appends r. If r continues the last run in both clusters, the two are merged.
func (runs offsetRuns) with(r offsetRun) offsetRuns {
	if len(runs) > 0 && runs.end() == (offsetRun{Chronik: r.Chronik, Kafka: r.Kafka}) {
		runs[len(runs)-1].Count += r.Count
		return runs
	}
	return append(runs, r)
}

// end returns the offsets that follow the last run, which must exist.
func (runs offsetRuns) end() offsetRun {
	last := runs[len(runs)-1]
	return offsetRun{Chronik: last.Chronik + last.Count, Kafka: last.Kafka + last.Count}
}

// records counts the records.
func (runs offsetRuns) records() (n int64) {
	for _, r := range runs {
		n += r.Count
	}
	return n
}

// before counts the runs that begin below an offset in chronik.
func (runs offsetRuns) before(offset int64) int {
	i, _ := slices.BinarySearchFunc(runs, offset, func(r offsetRun, o int64) int { return cmp.Compare(r.Chronik, o) })
	return i
}

// offsetMap maps the chronik offsets of a partition's copied records to their Kafka offsets.
type offsetMap struct {
	common int64 // both logs are equal below this offset
	runs   offsetRuns
}

// next returns the offsets that follow the last copied record.
func (m *offsetMap) next() offsetRun {
	if len(m.runs) == 0 {
		return offsetRun{Chronik: m.common, Kafka: m.common}
	}
	return m.runs.end()
}

// shifted reports whether any record has a different offset in Kafka than in chronik.
func (m *offsetMap) shifted() bool {
	return slices.ContainsFunc(m.runs, func(r offsetRun) bool { return r.Chronik != r.Kafka })
}

// below returns the lowest Kafka offset below which lie all records that are below an offset in chronik.
func (m *offsetMap) below(offset int64) int64 {
	i := m.runs.before(offset)
	if i == 0 {
		return min(offset, m.common)
	}
	last := m.runs[i-1]
	return last.Kafka + min(offset-last.Chronik, last.Count)
}

// translate converts a consumer's offset in chronik to an offset in Kafka, whose log ends at end. The same copied
// records lie before both offsets, so the consumer neither skips nor repeats one. If several Kafka offsets qualify,
// translate returns the one nearest to offset.
//
// Example: the records 100 and 101 have kept their offsets, and 105 and 106 have become 102 and 103. Then 101
// translates to 101, all of 102 to 105 translate to 102, and 106 to 103.
func (m *offsetMap) translate(offset, end int64) int64 {
	if offset <= m.common {
		return offset
	}
	i := m.runs.before(offset)
	if i > 0 && offset < m.runs[:i].end().Chronik {
		return m.below(offset)
	}
	// For an offset between two runs, every Kafka offset between them qualifies.
	if i < len(m.runs) {
		end = m.runs[i].Kafka
	}
	return min(max(offset, m.below(offset)), end)
}
