package transaction

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// End is a producer that commits or aborts its transaction.
type End struct {
	ID         string
	Producer   Producer
	Commit     bool
	Generation Generation
	Fresh      model.ProducerID // as Init's
	// Connection counts the node's connections. A Plain producer ends all its transactions with
	// the same words, so that a request which was delayed could end the next one. But a client
	// asks again by a new connection, by which it adds the next transaction's partitions.
	Connection int64
}

// ErrOvertaken: the request has come by a connection that its client has replaced. That is to be
// closed. A client that is still there asks again by a new one.
var ErrOvertaken = &kerr.Error{Message: "OVERTAKEN", Description: "the producer has gone on by a newer connection"}

// Markers are to be written to a transaction's partitions. It is an effect: its outcome is
// committed.
type Markers struct {
	ID         string
	Producer   Producer
	Commit     bool
	Partitions []model.TopicPartition
	// Raised: no record of the transaction has the marker's epoch.
	Raised bool
	Txn    storage.TxnID
	// Decided is when the outcome was.
	Decided time.Time
}

// End decides on a transaction's outcome. The answer is what the producer goes on with, a
// Producer.
func (s *Transactions) End(now time.Time, w *waiter, r End) outcome {
	t := s.ids[r.ID]
	if t == nil {
		return refuse(w, kerr.InvalidProducerIDMapping)
	}
	if r.Producer != t.client() || r.Producer.spent() {
		return endAgain(w, t, r)
	}
	if r.Generation == Plain && t.state != Ongoing {
		if t.state == Empty || t.state.committed() != r.Commit {
			return refuse(w, kerr.InvalidTxnState)
		}
		return answer(w, r.Producer) // asked again: it is decided
	}
	if r.Generation == Plain && r.Connection < t.connection {
		return refuse(w, ErrOvertaken)
	}
	if t.state != Ongoing && r.Commit {
		return refuse(w, kerr.InvalidTxnState) // nothing was written with this epoch
	}
	if t.state.ending() {
		return s.await(now, r.ID, w, func(now time.Time) outcome { return s.End(now, w, r) })
	}
	next := t.changed(now, PrepareAbort)
	if r.Commit {
		next.state = PrepareCommit
	}
	next.generation = r.Generation
	goesOn := t.producer
	if r.Generation == Raising {
		next.producer, next.last = t.producer.raised(), t.producer.Epoch
		goesOn = next.producer
		if t.producer.exhausted() {
			if r.Fresh == model.NoProducerID {
				return refuse(w, errNeedsProducerID)
			}
			next.next, goesOn = r.Fresh, Producer{ID: r.Fresh}
		}
	}
	return s.endWith(next).Join(answer(w, goesOn))
}

// endAgain answers a producer whose epoch is not the id's. It may be the same one, which has
// not got the answer to the end of its transaction.
func endAgain(w *waiter, t *txn, r End) outcome {
	asked := t.producer.ID == r.Producer.ID && t.last == r.Producer.Epoch && t.last != model.NoProducerEpoch
	rotated := t.previous == r.Producer.ID && r.Producer.exhausted() && t.producer.Epoch == 0
	switch {
	case !asked && !rotated && t.producer.ID != r.Producer.ID:
		return refuse(w, kerr.InvalidProducerIDMapping)
	case !asked && !rotated, r.Generation == Plain, t.state == Empty, t.state == Ongoing, t.client().spent():
		return refuse(w, kerr.ProducerFenced)
	case t.state.committed() == r.Commit:
		return answer(w, t.client())
	case r.Commit:
		// It was aborted for its timeout. The client may abort, and go on.
		return refuse(w, kerr.TransactionAbortable)
	}
	return refuse(w, kerr.InvalidTxnState)
}

// endWith has the outcome of a transaction written, and then its markers.
func (s *Transactions) endWith(next *txn) outcome {
	if len(next.partitions) == 0 { // nothing was written: no marker is awaited
		next = next.complete(next.updated)
		next.stale = false
		return s.decide(next)
	}
	out := s.decide(next)
	out.Effects = append(out.Effects, s.markers(next))
	return out
}

func (s *Transactions) markers(t *txn) Markers {
	return Markers{
		ID: t.id, Producer: t.producer, Commit: t.state == PrepareCommit, Partitions: t.partitions,
		Raised: t.generation == Raising, Txn: s.txnID(t), Decided: t.updated,
	}
}

// timeOut aborts a transaction that takes longer than its producer has said. The same producer
// may go on after it has heard of that; see endAgain.
func (s *Transactions) timeOut(now time.Time, t *txn) outcome {
	return s.retried(now, deadline{transactionEnds, t.id}, s.endWith(t.abort(now, t.producer.Epoch)))
}

// MarkersWritten tells that a transaction has all its markers.
func (s *Transactions) MarkersWritten(now time.Time, m Markers) outcome {
	t := s.ids[m.ID]
	if t == nil || !t.state.ending() || t.number != m.Txn.Number {
		return outcome{} // told twice
	}
	s.install(t.complete(now))
	return s.goOn(now, m.ID)
}
