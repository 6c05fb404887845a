package copyback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
)

// entry is a record of the journal. It has Begin, Step or End, or is about all partitions and has Fillers.
type entry struct {
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	Begin     *begin `json:"begin,omitempty"`
	// Step replaces the partition's previous one if both have the same After, and else confirms it.
	Step *step `json:"step,omitempty"`
	// End has the ends of both logs once all is copied. It confirms the last step.
	End *run `json:"end,omitempty"`
	// Fillers says how many transactional ids are in use.
	Fillers int `json:"fillers,omitempty"`
}

// begin is a partition's first entry.
type begin struct {
	TopicID string `json:"topic_id"` // in chronik
	Common  int64  `json:"common"`
}

// step is one batch for Kafka.
type step struct {
	producer
	// After is chronik's offset after the previous step. Runs is empty if nothing was left to send again.
	After int64 `json:"after"`
	Runs  []run `json:"runs"`

	found bool // in Kafka's log, where Runs says
	moved bool // that is not where the journal says
}

// producer identifies a batch to Kafka.
type producer struct {
	ID       int64 `json:"producer_id"`
	Epoch    int16 `json:"producer_epoch"`
	Sequence int32 `json:"sequence"`
}

// moveTo sets the offsets in Kafka, given that of the first record.
func (s *step) moveTo(base int64) {
	for i := range s.Runs {
		s.Runs[i].To, base = base, base+s.Runs[i].Count
	}
}

// history is what the journal says about a partition.
type history struct {
	topicID string
	offsets offsetMap
	doubt   *step // the last step, until it is known to be in Kafka
	final   *run  // the last End
}

func (h *history) confirm() {
	for _, r := range h.doubt.Runs {
		h.offsets.runs = appendRun(h.offsets.runs, r)
	}
	h.doubt = nil
}

// JournalPrefix begins the names of the journals' topics.
const JournalPrefix = "__chronik_reverse."

// load reads the journal, if there is one.
func (c *Copier) load(ctx context.Context) error {
	topics, err := c.from.ListTopics(ctx, c.Journal)
	if err != nil || errors.Is(topics[c.Journal].Err, kerr.UnknownTopicOrPartition) {
		return err
	}
	ends, err := ListOffsets(ctx, c.from.ListEndOffsets, c.Journal)
	if err != nil {
		return err
	}
	c.journalEnd = ends[c.Journal][0].Offset
	reader := scan.Reader{Cluster: c.from, RetryTimeout: retryTimeout}
	return reader.Read(ctx, []scan.Range{{Topic: c.Journal, To: c.journalEnd}}, scan.Visitor{
		Step: func(s scan.Step) error {
			if s.Deleted {
				return errors.New("its first records were deleted")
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

func (c *Copier) replay(e entry) {
	key := partitionKey{e.Topic, e.Partition}
	switch h := c.histories[key]; {
	case e.Fillers > 0:
		c.fillersBefore = min(e.Fillers, fillersMax)
	case e.End != nil && h != nil:
		h.final = e.End
		if h.doubt != nil {
			h.confirm()
		}
	case e.Begin != nil:
		c.histories[key] = &history{topicID: e.Begin.TopicID, offsets: offsetMap{common: e.Begin.Common}}
	case e.Step != nil && h != nil:
		if h.doubt != nil && h.doubt.After != e.Step.After {
			h.confirm()
		}
		h.doubt = e.Step
		if len(e.Step.Runs) == 0 {
			h.doubt = nil
		}
	}
}

func (c *Copier) createJournal(ctx context.Context) error {
	brokers, err := c.from.ListBrokers(ctx)
	if err != nil {
		return err
	}
	settings := map[string]*string{"cleanup.policy": kadm.StringPtr("delete"), "retention.ms": kadm.StringPtr("-1"), "retention.bytes": kadm.StringPtr("-1")}
	made, err := c.from.CreateTopic(ctx, 1, int16(min(len(brokers), 3)), settings, c.Journal)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("create topic %s, which records the progress: %w %s", c.Journal, err, made.ErrMessage)
	}
	return nil
}

// record appends entries to the journal. The offsets that they get reveal another run at the same time.
func (c *Copier) record(ctx context.Context, entries ...entry) error {
	var records []*kgo.Record
	for _, e := range entries {
		value, err := json.Marshal(e)
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: c.Journal, Value: value})
	}
	// An idempotent producer ignores the context of records that it has sent.
	written := make(chan error, len(records))
	for _, r := range records {
		c.journal.Produce(ctx, r, func(_ *kgo.Record, err error) { written <- err })
	}
	for range records {
		select {
		case err := <-written:
			if err != nil {
				return fmt.Errorf("record the progress in topic %s: %w", c.Journal, err)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	c.journalEnd += int64(len(records))
	if slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Offset >= c.journalEnd }) {
		return errors.New("another run of this command has written meanwhile; once it has ended, run the command again")
	}
	return nil
}
