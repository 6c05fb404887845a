package transaction

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Inquiry asks a coordinator about a transaction that is open in a partition.
type Inquiry struct {
	Producer  Producer
	Partition model.TopicPartition
	Topic     model.TopicID
	// Abort asks to abort the transaction in all its partitions, unless its outcome is decided.
	Abort bool
	// Recovered says that the partition may have lost the transaction's marker in a recovery (ADR 41). The answer is then
	// CompleteCommit if this is the producer's last transaction, and was committed.
	Recovered bool
}

// Inquire answers with the transaction's State: Ongoing, PrepareCommit or PrepareAbort, or Empty if it is unknown.
func (s *Transactions) Inquire(now time.Time, w *waiter, q Inquiry) outcome {
	partition := []model.TopicPartition{q.Partition}
	for _, list := range s.deferred {
		for _, d := range list {
			if d.topic().id == q.Topic && d.isWrittenBy(q.Producer) && d.has(partition) {
				return answer(w, d.state)
			}
		}
	}
	t := s.open[q.Producer.ID]
	switch {
	case t == nil && q.Recovered && s.lastCommitted(q.Producer):
		return answer(w, CompleteCommit)
	case t == nil || !t.isWrittenBy(q.Producer) || !t.has(partition):
		return answer(w, Empty)
	case t.state == Ongoing && q.Abort:
		return s.endWith(t.abort(now, t.producer.Epoch)).Join(answer(w, PrepareAbort))
	}
	return answer(w, t.state)
}

// lastCommitted reports whether the last transaction of an id was written by p, and committed. Only in Version2 does an epoch
// belong to one transaction.
func (s *Transactions) lastCommitted(p Producer) bool {
	for _, t := range s.ids {
		if t.state == CompleteCommit && t.version == Version2 && t.producer == p.bumped() {
			return true
		}
	}
	return false
}

// isWrittenBy reports whether p can have written the transaction's records. Ending it may have bumped the epoch.
func (t *txn) isWrittenBy(p Producer) bool {
	return t.producer == p || t.state.ending() && t.producer == p.bumped()
}
