package coordinator

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// VerifyTxn asks a producer's transaction coordinator whether a partition is part of the open transaction. It returns the
// coordinator's id for that transaction.
type VerifyTxn func(context.Context) (producers.TxnID, error)

// verificationsMax is how often an event is tried if its transaction ends between the verification and the append.
const verificationsMax = 3

// verification is a call to the transaction coordinator that is in progress.
type verification struct {
	producer model.ProducerID
	stale    bool // the producer's marker has arrived since, so the result is stale; guarded by shard.mu
}

// DoInTransaction is Do for an event whose records are part of a producer's transaction, which it verifies first. A
// delayed request may be verified just before the transaction's marker arrives. Its records would then start v
// transaction that nobody ends, so it is verified again.
func (r *Runtime[M]) DoInTransaction(
	ctx context.Context, p model.Partition, w *Waiter, producer model.ProducerID, verify VerifyTxn, event func(M, time.Time) Outcome,
) any {
	s := r.shard(p)
	if s == nil {
		return w.fail(ErrNotLeader)
	}
	for range verificationsMax {
		v := s.beginVerification(producer)
		txn, err := verify(ctx)
		if err != nil {
			s.endVerification(v)
			return w.fail(err)
		}
		late := false
		life, log, err := s.run(ctx, w, func(machine M, now time.Time) Outcome {
			late = v.stale
			if late {
				return Outcome{}
			}
			s.mu.openTxns[producer] = txn
			return event(machine, now)
		})
		s.endVerification(v)
		switch {
		case err != nil:
			return w.fail(err)
		case !late:
			return s.await(ctx, w, life, log)
		}
	}
	return w.fail(ErrUnavailable)
}

func (s *shard[M]) beginVerification(producer model.ProducerID) *verification {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := &verification{producer: producer}
	s.mu.verifications[v] = struct{}{}
	return v
}

func (s *shard[M]) endVerification(v *verification) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.verifications, v)
}

// forgetTxnLocked forgets a producer's transaction that has ended, and marks its verifications as stale.
func (s *shard[M]) forgetTxnLocked(producer model.ProducerID) {
	delete(s.mu.openTxns, producer)
	for v := range s.mu.verifications {
		v.stale = v.stale || v.producer == producer
	}
}
