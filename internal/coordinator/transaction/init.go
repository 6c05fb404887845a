package transaction

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Init is an InitProducerId request: a producer starts to use a transactional id, or asks for a new epoch
// (KIP-360).
type Init struct {
	ID      string
	Timeout time.Duration
	// Expected is the producer's current id and epoch, or NoProducer if it is starting.
	Expected Producer
	// NewProducerID is an unused producer id, or model.NoProducerID. If the request needs one and has none, it is answered
	// with ErrNeedsProducerID.
	NewProducerID model.ProducerID
}

// ErrNeedsProducerID asks the shell to repeat a request with an unused producer id. Clients never see it.
var ErrNeedsProducerID = &kerr.Error{Message: "NEEDS_PRODUCER_ID", Description: "not for clients"}

// Init fences the transactional id's previous producer, aborts its open transaction, and answers with the new
// Producer.
func (s *Transactions) Init(now time.Time, w *waiter, r Init) outcome {
	if s.predatesRestore(r.Expected) {
		return refuse(w, kerr.ProducerFenced)
	}
	t := s.ids[r.ID]
	if t == nil {
		return s.create(now, w, r)
	}
	if !t.mayInit(r.Expected) {
		return refuse(w, kerr.ProducerFenced)
	}
	again := func(now time.Time) outcome { return s.Init(now, w, r) }
	switch {
	case t.state.ending():
		return s.await(now, r.ID, w, again)
	case t.state == Ongoing:
		// The request is decided again when the markers are written. A client that has named its epoch then
		// matches lastEpoch.
		out := s.endWith(t.abort(now, r.Expected.Epoch))
		return out.Join(s.await(now, r.ID, w, again))
	case r.Expected != NoProducer() && r.Expected != t.producer && !t.producer.IsFenced():
		return answer(w, t.producer) // the answer to the same request was lost
	}
	next := t.changed(now, Empty)
	next.timeout, next.lastEpoch, next.started = r.Timeout, r.Expected.Epoch, time.Time{}
	next.connection = 0 // delayed requests have an older epoch, and this producer may have connected earlier
	if s.NeedsProducerID(r.ID) {
		if r.NewProducerID == model.NoProducerID {
			return refuse(w, ErrNeedsProducerID)
		}
		next.previousID, next.producer = t.producer.ID, Producer{ID: r.NewProducerID}
	} else {
		next.producer = t.producer.bumped()
	}
	return s.decide(next).Join(answer(w, next.producer))
}

// NeedsProducerID reports whether an Init of the transactional id would use a new producer id.
func (s *Transactions) NeedsProducerID(id string) bool {
	t := s.ids[id]
	return t == nil || t.producer.exhausted() || s.predatesRestore(t.producer)
}

// predatesRestore reports whether a producer is from before the cluster was restored. Such a producer is fenced, since it
// would go on after transactions that are lost. Bumping the epoch would not do: it may have reached any later one.
func (s *Transactions) predatesRestore(p Producer) bool {
	return s.image().Bucket.Restore.Predates(p.ID)
}

func (s *Transactions) create(now time.Time, w *waiter, r Init) outcome {
	switch {
	case len(r.ID) > newIDBytesMax:
		return refuse(w, kerr.InvalidRequest)
	case r.NewProducerID == model.NoProducerID:
		return refuse(w, ErrNeedsProducerID)
	}
	w.Admission = coordinator.AsNew
	t := &txn{
		id: r.ID, state: Empty, producer: Producer{ID: r.NewProducerID}, previousID: model.NoProducerID, nextID: model.NoProducerID,
		timeout: r.Timeout, updated: now, lastEpoch: model.NoProducerEpoch,
	}
	return s.decide(t).Join(answer(w, t.producer))
}

// mayInit reports whether expected is a starting producer, or the id's current one. The current one may name its
// epoch from before the last change, if it has not received that response.
func (t *txn) mayInit(expected Producer) bool {
	return expected == NoProducer() || expected == t.client() && !expected.IsFenced() || t.isRetry(expected)
}
