package transaction

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Add is an AddPartitionsToTxn request: it names partitions that a producer is about to write to in its
// transaction.
type Add struct {
	ID         string
	Producer   Producer
	Partitions []model.TopicPartition
	Version    Version // the producer's transaction version, as the request shows it
	// VerifyOnly checks that the partitions are in the transaction, and adds none.
	VerifyOnly bool
	// Connection is as in End, or 0 if the request did not come on the producer's own connection. A delayed
	// request would begin a transaction that only its timeout ends.
	Connection int64
}

// Add adds partitions to the id's transaction, which begins with the first. The answer is the
// transaction's producers.TxnID.
func (s *Transactions) Add(now time.Time, w *waiter, r Add) outcome {
	t := s.ids[r.ID]
	switch {
	case s.predatesRestore(r.Producer):
		return refuse(w, kerr.ProducerFenced)
	case t == nil || !t.hasUsed(r.Producer.ID):
		return refuse(w, kerr.InvalidProducerIDMapping)
	case t.client() != r.Producer, r.Producer.IsFenced():
		return refuse(w, kerr.ProducerFenced)
	case len(r.Partitions) == 0:
		return refuse(w, kerr.InvalidRequest)
	case r.Connection > 0 && r.Connection < t.connection:
		return refuse(w, ErrStaleConnection)
	case t.state.ending() && !r.VerifyOnly:
		return s.await(now, r.ID, w, func(now time.Time) outcome { return s.Add(now, w, r) })
	case t.state == Ongoing && t.has(r.Partitions):
		t.connection = max(t.connection, r.Connection)
		return answer(w, s.txnID(t))
	case r.VerifyOnly:
		return refuse(w, kerr.InvalidTxnState)
	case s.awaitsDeferred(r.ID, r.Partitions):
		return refuse(w, kerr.ConcurrentTransactions)
	}
	w.Admission = coordinator.AsGrowth
	next := t.changed(now, Ongoing)
	next.partitions, next.version = t.with(r.Partitions), r.Version
	next.topics, next.lastEpoch = withTopics(s.image(), t.topics, r.Partitions), model.NoProducerEpoch
	if t.state != Ongoing {
		next.started, next.number = now, s.nextNumber()
	}
	next.connection = max(next.connection, r.Connection)
	return s.decide(next).Join(answer(w, s.txnID(next)))
}
