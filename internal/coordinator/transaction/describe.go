package transaction

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
)

type (
	description = kmsg.DescribeTransactionsResponseTransactionState
	listed      = kmsg.ListTransactionsResponseTransactionState
)

// Describe answers with the transactional id's entry of a DescribeTransactions response.
func (s *Transactions) Describe(w *waiter, id string) outcome {
	t := s.ids[id]
	if t == nil {
		return refuse(w, kerr.TransactionalIDNotFound)
	}
	return answer(w, t.description())
}

// DescribeOngoing returns the same entry, or nil unless the id has an open transaction.
func (s *Transactions) DescribeOngoing(id string) *kmsg.DescribeTransactionsResponseTransactionState {
	if t := s.ids[id]; t != nil && t.state == Ongoing {
		return new(t.description())
	}
	return nil
}

func (t *txn) description() kmsg.DescribeTransactionsResponseTransactionState {
	d := kmsg.NewDescribeTransactionsResponseTransactionState()
	d.TransactionalID, d.State, d.TimeoutMillis = t.id, t.state.String(), int32(t.timeout.Milliseconds())
	d.ProducerID, d.ProducerEpoch, d.StartTimestamp = int64(t.producer.ID), int16(t.producer.Epoch), t.startMillis()
	for topic, numbers := range byTopic(t.partitions) {
		one := kmsg.NewDescribeTransactionsResponseTransactionStateTopic()
		one.Topic, one.Partitions = topic, numbers
		d.Topics = append(d.Topics, one)
	}
	return d
}

// Filter selects transactional ids for List. A nil field selects all.
type Filter struct {
	States    []State
	Producers []model.ProducerID // sorted
	// OpenFor selects ids whose last transaction began longer ago, whether it has ended or not. As in Kafka, an id
	// without a transaction counts as begun in 1970. A negative value selects all.
	OpenFor time.Duration
}

func (f *Filter) matches(now time.Time, t *txn) bool {
	_, named := slices.BinarySearch(f.Producers, t.producer.ID)
	return (f.States == nil || slices.Contains(f.States, t.state)) && (f.Producers == nil || named) &&
		(f.OpenFor < 0 || time.Duration(now.UnixMilli()-t.startMillis())*time.Millisecond > f.OpenFor)
}

// List answers with the entries of a ListTransactions response, in no particular order.
func (s *Transactions) List(now time.Time, w *waiter, f *Filter) outcome {
	list := []listed{}
	for _, t := range s.ids {
		if f.matches(now, t) {
			list = append(list, listed{TransactionalID: t.id, ProducerID: int64(t.producer.ID), TransactionState: t.state.String()})
		}
	}
	return answer(w, list)
}
