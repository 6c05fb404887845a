package service

import (
	"context"
	"iter"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/printable"
)

// hangingCheckInterval is how often this node looks for hanging transactions. They have blocked consumers for a
// quarter of an hour by then.
const hangingCheckInterval = time.Minute

// hanging is a transaction that is open for longer than its coordinator would allow, so nobody will end it.
type hanging struct {
	name     model.TopicPartition
	producer model.ProducerID
	first    model.Offset
}

// watchHanging logs each hanging transaction once, in the partitions that this node leads.
func (c *Coordinator) watchHanging(ctx context.Context) {
	look := time.NewTicker(hangingCheckInterval)
	defer look.Stop()
	var logged map[hanging]bool
	for {
		select {
		case now := <-look.C:
			logged = c.logHanging(now, logged, c.openTransactions)
		case <-ctx.Done():
			return
		}
	}
}

// openTransactions yields the open transactions of each partition that this node leads and that has any.
// Those of a read-only topic are its source's.
func (c *Coordinator) openTransactions(yield func(model.TopicPartition, []producers.OpenTxn) bool) {
	var open []producers.OpenTxn
	for p := range c.relay.Partitions.All() {
		if open = p.OpenTransactions(open[:0]); len(open) > 0 && !p.State().ReadOnly() && !yield(p.Name(), open) {
			return
		}
	}
}

// logHanging logs the hanging transactions that are not in logged, and returns all current ones.
func (c *Coordinator) logHanging(
	now time.Time, logged map[hanging]bool, open iter.Seq2[model.TopicPartition, []producers.OpenTxn],
) map[hanging]bool {
	found := make(map[hanging]bool)
	for name, transactions := range open {
		for _, t := range transactions {
			since := now.Sub(t.Since.Time())
			if since < c.options.Config.LateAfter() {
				continue
			}
			h := hanging{name, t.Producer, t.First}
			found[h] = true
			if logged[h] {
				continue
			}
			c.logger.Warn("A transaction hangs, and consumers with read_committed get no further than its first record. "+
				"If its producer is gone, abort it",
				"partition", name, "producer_id", t.Producer, "offset", t.First, "open_for", since.Round(time.Second),
				"abort", printable.Command("kafka-transactions --bootstrap-server … abort --topic %s --partition %d --start-offset %d",
					name.Topic, name.Partition, t.First))
		}
	}
	return found
}
