package coordinator

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
)

// EndTransaction writes a transaction marker to a shard's log, in order with the shard's own records, and has the
// machine apply or drop the transaction's records. It returns once the marker is committed. A late marker, whose
// transaction has already ended, is not written; the call then returns once the earlier marker is committed.
func (r *Runtime[M]) EndTransaction(ctx context.Context, p model.Partition, m partition.Marker) error {
	s := r.shard(p)
	if s == nil {
		return ErrNotLeader
	}
	log, end, err := s.endTransaction(m)
	if err != nil {
		return err
	}
	if err := log.WaitCommitted(ctx, end); err != nil {
		return clientError(err)
	}
	if s.resigned() {
		return ErrNotLeader // the record committed at that offset may be another leader's
	}
	return nil
}

func (s *shard[M]) endTransaction(m partition.Marker) (log Log, end model.Offset, err error) {
	s.lockToWrite()
	defer s.unlockAfterWrite()
	if err := s.mu.state.requestError(); err != nil {
		return nil, 0, err
	}
	machine, err := asTransactional(s.mu.machine)
	if err != nil {
		return nil, 0, err
	}
	if m.Txn.Before(s.mu.openTxns[m.Producer]) {
		return s.mu.log, s.mu.written, nil // late: another transaction is open
	}
	end, late, err := s.mu.log.AppendMarker(m, model.TimestampOf(time.Now()))
	if err != nil {
		if !wroteNothing(err) {
			s.failLocked(err)
			return nil, 0, clientError(err)
		}
		return nil, 0, err
	}
	if !late {
		s.mu.written = end
		machine.End(m.Producer, m.Commit)
		s.mu.ledger.end(m.Producer, m.Commit)
		s.forgetTxnLocked(m.Producer)
	}
	s.armLocked()
	return s.mu.log, end, nil
}
