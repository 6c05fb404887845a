package sweep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/cli/logfile/repair"
)

// Each topic has one partition. The group and the transactional id give the internal topics their records.
const (
	plain           = "plain"
	compacted       = "compacted"
	transactional   = "transactional"
	group           = "readers"
	transactionalID = "writer"

	// segmentAge is the age at which a segment is rolled.
	segmentAge = 400 * time.Millisecond
)

// entry is a record. A tombstone has no value.
type entry struct {
	topic      string
	offset     int64
	key, value string
}

// history is what the cluster has acknowledged.
type history struct {
	rounds int
	// committed has the records that are not part of an aborted transaction, in the order of each topic.
	committed []entry
	// start is where DeleteRecords has put the start of the plain topic.
	start int64
	// groupOffset is the group's last committed offset.
	groupOffset int64
	// producerID is that of the transactional id, or -1.
	producerID int64
	// named has, by topic, the offsets that `log repair` or a check of the bucket has said to be lost.
	named map[string][]repair.Range
}

func (h history) clone() *history {
	h.committed = slices.Clone(h.committed)
	return &h
}

func createTopics(c *cluster) error {
	return c.withClient(func(ctx context.Context, client *kgo.Client) error {
		for _, name := range []string{plain, compacted, transactional} {
			settings := map[string]*string{}
			if name == compacted {
				settings["cleanup.policy"] = new("compact")
			}
			if _, err := kadm.NewClient(client).CreateTopic(ctx, 1, int16(len(c.disks)), settings, name); err != nil {
				return fmt.Errorf("create %s: %w", name, err)
			}
		}
		return nil
	})
}

// writeRound adds a segment to each topic. It ends with an acknowledged write, which a power loss then leaves to the journal.
func (h *history) writeRound(c *cluster) error {
	h.rounds++
	time.Sleep(segmentAge + time.Millisecond)
	if err := c.withClient(h.writeTransactions, kgo.TransactionalID(transactionalID)); err != nil {
		return fmt.Errorf("write transactions: %w", err)
	}
	return c.withClient(func(ctx context.Context, client *kgo.Client) error {
		var offsets kadm.Offsets
		offsets.AddOffset(plain, 0, int64(h.rounds), -1)
		if err := kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets); err != nil {
			return fmt.Errorf("commit an offset: %w", err)
		}
		h.groupOffset = int64(h.rounds)
		written, err := h.produce(ctx, client, entry{topic: plain}, entry{topic: compacted, key: "overwritten"})
		h.committed = append(h.committed, written...)
		if err != nil {
			return err
		}
		written, err = h.produce(ctx, client, entry{topic: plain}, entry{topic: plain}, entry{topic: transactional},
			entry{topic: compacted, key: fmt.Sprint("key ", h.rounds)},
			entry{topic: compacted, key: fmt.Sprint("key ", h.rounds-2), value: tombstone})
		h.committed = append(h.committed, written...)
		return err
	})
}

// writeTransactions commits one transaction and aborts another.
func (h *history) writeTransactions(ctx context.Context, client *kgo.Client) error {
	for _, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		written, err := h.produce(ctx, client, entry{topic: transactional}, entry{topic: compacted, key: "transactional"})
		if err = errors.Join(err, client.EndTransaction(ctx, outcome)); err != nil {
			return err
		}
		if outcome == kgo.TryCommit {
			h.committed = append(h.committed, written...)
		}
	}
	id, _, err := client.ProducerID(ctx)
	if err == nil && h.producerID >= 0 && id != h.producerID {
		return fmt.Errorf("the transactional id had the producer id %d, and now has %d", h.producerID, id)
	}
	h.producerID = id
	return err
}

// tombstone is the value that asks produce for a record without one.
const tombstone = "-"

// produce writes records with values of its choice, and returns them with their offsets.
func (h *history) produce(ctx context.Context, client *kgo.Client, entries ...entry) ([]entry, error) {
	// Otherwise the client's connections would wait for the id on a mutex, during which virtual time stands still.
	if _, _, err := client.ProducerID(ctx); err != nil {
		return nil, fmt.Errorf("get a producer id: %w", err)
	}
	var records []*kgo.Record
	for i, e := range entries {
		r := &kgo.Record{Topic: e.topic, Key: []byte(e.key)}
		if e.value != tombstone {
			r.Value = fmt.Appendf(nil, "round %d, record %d, at %s", h.rounds, len(h.committed)+i, time.Now().Format(time.StampMicro))
		}
		records = append(records, r)
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return nil, fmt.Errorf("produce: %w", err)
	}
	for i, r := range records {
		entries[i] = entryOf(r)
	}
	return entries, nil
}

func entryOf(r *kgo.Record) entry { return entry{r.Topic, r.Offset, string(r.Key), string(r.Value)} }

// deleteFirst deletes the plain topic's next record, so that its start lies within a segment.
func (h *history) deleteFirst(c *cluster) error {
	return c.withClient(func(ctx context.Context, client *kgo.Client) error {
		var offsets kadm.Offsets
		offsets.AddOffset(plain, 0, h.start+1, -1)
		deleted, err := kadm.NewClient(client).DeleteRecords(ctx, offsets)
		h.start++
		return errors.Join(err, deleted.Error())
	})
}
