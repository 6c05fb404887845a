package service

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// WriteMarker serves an operator's WriteTxnMarkers for a partition that this node leads. Nothing is written unless
// the marker matches a transaction that is open there. If a coordinator knows the transaction, an abort applies to
// all its partitions, and a marker that could contradict the coordinator is refused.
func (c *Coordinator) WriteMarker(ctx context.Context, name model.TopicPartition, m partition.Marker) error {
	p := c.relay.Partitions.Get(name)
	if p == nil {
		return partition.ErrNotLeader
	}
	if t := c.relay.Image().Topics.ByID(p.TopicID()); t != nil && t.Internal && c.options.Owners[t.Name] == nil {
		return kerr.InvalidTopicException // it takes no transactions
	}
	producer, seen, err := producerState(p, m.Producer)
	if err != nil {
		return err
	}
	if err := checkOperatorMarker(m, producer); err != nil || producer == nil || producer.TxnStartOffset == model.NoOffset {
		return err
	}
	state, err := c.inquire(ctx, transaction.Inquiry{
		Producer:  transaction.Producer{ID: m.Producer, Epoch: producer.ProducerEpoch},
		Partition: name, Topic: p.TopicID(), Abort: !m.Commit,
	})
	switch {
	case err != nil:
		return err
	case state == transaction.Ongoing, state != transaction.Empty && state.Committed() != m.Commit:
		return kerr.InvalidTxnState
	}
	// A greater epoch would fence the markers of the producer's real coordinator.
	m.CoordinatorEpoch = min(m.CoordinatorEpoch, max(producer.CoordinatorEpoch, 0))
	m.Seen, m.Epoch = seen.end, seen.epoch
	if err := c.appendMarker(ctx, name, p.TopicID(), m)(); err != nil {
		return err
	}
	after, _, err := producerState(p, m.Producer)
	if after != nil && after.TxnStartOffset == producer.TxnStartOffset {
		return kerr.ConcurrentTransactions // the producer has written meanwhile
	}
	return err
}

// checkOperatorMarker checks an operator's marker against the producer's state in the partition, which is nil if
// there is none. As in Kafka, a marker without an open transaction passes: it may be a retry.
func checkOperatorMarker(m partition.Marker, producer *producers.State) error {
	switch {
	case m.Producer < 0:
		return kerr.InvalidRecord
	case m.ProducerEpoch < 0:
		return kerr.InvalidProducerEpoch
	case producer == nil:
		return nil
	}
	want := int(producer.ProducerEpoch)
	if m.Raised && producer.TxnStartOffset != model.NoOffset {
		want++
	}
	switch {
	case int(m.ProducerEpoch) != want:
		return kerr.InvalidProducerEpoch
	case m.CoordinatorEpoch < producer.CoordinatorEpoch:
		return kerr.TransactionCoordinatorFenced
	}
	return nil
}
