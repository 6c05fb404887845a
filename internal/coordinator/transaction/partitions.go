package transaction

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/model"
)

// Add names partitions that a producer is about to write to in its transaction.
type Add struct {
	ID         string
	Producer   Producer
	Partitions []model.TopicPartition
	Generation Generation // of the producer, as the request shows it
	// VerifyOnly asks whether they are in the transaction, and adds none.
	VerifyOnly bool
	// Connection is that of the producer, if the request came by it: see End. A request that was
	// delayed would begin a transaction that only its timeout ends.
	Connection int64
}

// Add adds partitions to the id's transaction, which begins with the first. The answer is the
// transaction's storage.TxnID.
func (s *Transactions) Add(now time.Time, w *waiter, r Add) outcome {
	t := s.ids[r.ID]
	switch {
	case t == nil || t.client().ID != r.Producer.ID:
		return refuse(w, kerr.InvalidProducerIDMapping)
	case t.client().Epoch != r.Producer.Epoch, r.Producer.spent():
		return refuse(w, kerr.ProducerFenced)
	case len(r.Partitions) == 0:
		return refuse(w, kerr.InvalidRequest)
	case r.Connection > 0 && r.Connection < t.connection:
		return refuse(w, ErrOvertaken)
	case t.state.ending() && !r.VerifyOnly:
		return s.await(now, r.ID, w, func(now time.Time) outcome { return s.Add(now, w, r) })
	case t.state == Ongoing && t.has(r.Partitions):
		t.connection = max(t.connection, r.Connection)
		return answer(w, s.txnID(t))
	case r.VerifyOnly:
		return refuse(w, kerr.InvalidTxnState)
	}
	next := t.changed(now, Ongoing)
	next.partitions, next.generation = t.with(r.Partitions), r.Generation
	if t.state != Ongoing {
		next.began, next.number = now, s.number()
	}
	next.connection = max(next.connection, r.Connection)
	return s.decide(next).Join(answer(w, s.txnID(next)))
}
