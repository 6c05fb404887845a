package transaction

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// End is an EndTxn request: a producer commits or aborts its transaction.
type End struct {
	ID            string
	Producer      Producer
	Commit        bool
	Version       Version
	NewProducerID model.ProducerID // see Init
	// Connection is the sequence number of the request's connection. With transaction version 0 all EndTxn
	// requests of a producer look the same, so a delayed one could end the next transaction. But a client retries
	// on a new connection, and adds the next transaction's partitions on that one.
	Connection int64
}

// ErrStaleConnection means that a request has arrived on a connection that its client has replaced. The caller closes
// that connection; a client that still uses it retries on a new one.
var ErrStaleConnection = &kerr.Error{Message: "OVERTAKEN", Description: "the producer has gone on by a newer connection"}

// Markers is the machine's only effect: write commit or abort markers to a transaction's partitions. It is
// performed only after the decision is committed.
type Markers struct {
	ID         string
	Producer   Producer
	Commit     bool
	Partitions []model.TopicPartition
	// Raised means that the producer epoch was bumped, so no record of the transaction has the marker's epoch.
	Raised bool
	Txn    producers.TxnID
	// Decided is when commit or abort was chosen.
	Decided time.Time

	topics []topicLifetime
	// deleted are the topics that the delivery has found deleted (SkipDeletedTopics).
	deleted []topicLifetime
	// Deferred means that these are the deferred markers of one topic, which has been undeleted.
	Deferred bool
	// RefusedFor names the deleted topic for which a commit was refused, if any.
	RefusedFor string
}

// End commits or aborts a transaction, and answers with the Producer that the client continues with. If one of the
// transaction's topics was deleted meanwhile, it aborts, and refuses the commit as Kafka does that of an aborted transaction.
func (s *Transactions) End(now time.Time, w *waiter, r End) outcome {
	if s.predatesRestore(r.Producer) {
		return refuse(w, kerr.ProducerFenced)
	}
	t := s.ids[r.ID]
	if t == nil {
		return refuse(w, kerr.InvalidProducerIDMapping)
	}
	if r.Producer != t.client() || r.Producer.IsFenced() {
		return answerOtherEpoch(w, t, r)
	}
	if r.Version == Version0 && t.state != Ongoing {
		if t.state == Empty || t.state.Committed() != r.Commit {
			return refuse(w, kerr.InvalidTxnState)
		}
		return answer(w, r.Producer) // a retry: the outcome is decided
	}
	if r.Version == Version0 && r.Connection < t.connection {
		return refuse(w, ErrStaleConnection)
	}
	if t.state != Ongoing && r.Commit {
		return refuse(w, kerr.InvalidTxnState) // nothing was written with this epoch
	}
	if t.state.ending() {
		return s.await(now, r.ID, w, func(now time.Time) outcome { return s.End(now, w, r) })
	}
	next := t.changed(now, PrepareAbort)
	var deleted string
	if r.Commit {
		deleted = t.deletedTopic(s.image())
	}
	if r.Commit && deleted == "" {
		next.state = PrepareCommit
	}
	if t.state != Ongoing {
		next.started = now
	}
	next.version = r.Version
	continueAs := t.producer
	if r.Version == Version2 {
		next.producer, next.lastEpoch = t.producer.bumped(), t.producer.Epoch
		continueAs = next.producer
		if t.producer.exhausted() {
			if r.NewProducerID == model.NoProducerID {
				return refuse(w, ErrNeedsProducerID)
			}
			next.nextID, continueAs = r.NewProducerID, Producer{ID: r.NewProducerID}
		}
	}
	if deleted != "" {
		m := s.markers(next)
		m.RefusedFor = deleted
		return s.decide(next).Join(outcome{Effects: []any{m}}).Join(refuse(w, kerr.InvalidTxnState))
	}
	return s.endWith(next).Join(answer(w, continueAs))
}

// answerOtherEpoch answers an EndTxn whose epoch is not the current one. It comes from a fenced producer, or is a
// retry by the current producer, which has not received the response with its new epoch.
func answerOtherEpoch(w *waiter, t *txn, r End) outcome {
	switch {
	case !t.hasUsed(r.Producer.ID):
		return refuse(w, kerr.InvalidProducerIDMapping)
	case !t.isRetry(r.Producer), r.Version == Version0, t.state == Empty, t.client().IsFenced():
		return refuse(w, kerr.ProducerFenced)
	case t.state.Committed() == r.Commit:
		return answer(w, t.client())
	}
	return refuse(w, kerr.InvalidTxnState)
}

// endWith writes a transaction's decision, and then sends its markers.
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
		Raised: t.version == Version2, Txn: s.txnID(t), Decided: t.updated, topics: t.topics,
	}
}

// timeOut aborts a transaction that has exceeded its timeout. As in Kafka, the same producer may continue
// once it has aborted too; see answerOtherEpoch.
func (s *Transactions) timeOut(now time.Time, t *txn) outcome {
	return s.retryOnFailure(now, deadline{transactionTimeout, t.id}, s.endWith(t.abort(now, t.producer.Epoch)))
}

// MarkersWritten completes a transaction whose markers are written, except for those of deleted topics.
func (s *Transactions) MarkersWritten(now time.Time, m Markers) outcome {
	if m.Deferred {
		return s.deferredWritten(now, m)
	}
	t := s.ids[m.ID]
	if t == nil || !t.state.ending() || t.number != m.Txn.Number {
		return outcome{} // reported twice
	}
	if len(m.deleted) > 0 {
		return s.deferMarkers(now, t, m.deleted)
	}
	s.install(t.complete(now))
	return s.resumeWaiting(now, m.ID)
}

// SkipDeletedTopics records which of the topics are deleted in image, so that MarkersWritten defers their markers. The
// delivery calls it before each attempt. A new topic of the same name gets a marker all the same: the producer may
// have written to it. It reports whether nothing is left to deliver, because deferred markers have lost their topic again.
func (m *Markers) SkipDeletedTopics(image *meta.Image) (done bool) {
	for _, topic := range m.topics {
		if topic.isDeleted(image) && !slices.Contains(m.deleted, topic) {
			m.deleted = append(m.deleted, topic)
		}
	}
	return m.Deferred && len(m.deleted) > 0
}
