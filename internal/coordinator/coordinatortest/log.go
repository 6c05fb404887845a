package coordinatortest

import (
	"cmp"
	"context"
	"sync"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Log is a coordinator.Log in memory. It outlives the shards that are opened over it. The zero value is
// an empty log without faults. It may be used concurrently.
type Log struct {
	mu      sync.Mutex
	batches []record.Batch
	end     model.Offset
	// epochs has the epoch of each producer's last marker. Batches of older epochs are fenced.
	epochs  map[model.ProducerID]model.ProducerEpoch
	faults  Faults
	changed chan struct{} // closed when faults change; nil while nobody waits for that
}

// Faults are the ways in which a Log misbehaves.
type Faults struct {
	BlockReads, BlockCommits      bool
	AppendErr, ReadErr, CommitErr error
	// LateMarkers makes every marker count as a duplicate, which is not written.
	LateMarkers bool
	// AfterCommit is called just before WaitCommitted returns nil.
	AfterCommit func()
}

// Set replaces the log's faults, and wakes the calls that they have blocked.
func (l *Log) Set(f Faults) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults = f
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// await returns the faults once they do not block the caller.
func (l *Log) await(ctx context.Context, blocked func(Faults) bool) (Faults, error) {
	for {
		l.mu.Lock()
		if l.changed == nil {
			l.changed = make(chan struct{})
		}
		f, changed := l.faults, l.changed
		l.mu.Unlock()
		if !blocked(f) {
			return f, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return f, ctx.Err()
		}
	}
}

// Batches returns all that has been appended.
func (l *Log) Batches() []record.Batch {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.batches
}

// Append implements coordinator.Log.
func (l *Log) Append(batch record.Batch, _ model.Timestamp) (model.Offset, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.appendLocked(batch)
}

func (l *Log) appendLocked(batch record.Batch) (model.Offset, error) {
	if l.faults.AppendErr != nil {
		return 0, l.faults.AppendErr
	}
	if id := batch.ProducerID(); id != model.NoProducerID && batch.ProducerEpoch() < l.epochs[id] {
		return 0, coordinator.ErrProducerFenced
	}
	batch.SetBaseOffset(l.end)
	l.batches, l.end = append(l.batches, batch), batch.NextOffset()
	return l.end, nil
}

// AppendMarker implements coordinator.Log.
func (l *Log) AppendMarker(m partition.Marker, _ model.Timestamp) (end model.Offset, late bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.faults.LateMarkers {
		return l.end, true, nil
	}
	kind := record.ControlAbort
	if m.Commit {
		kind = record.ControlCommit
	}
	end, err = l.appendLocked(record.ControlBatch(record.Marker{Type: kind, ProducerID: m.Producer, ProducerEpoch: m.ProducerEpoch}))
	if err != nil {
		return 0, false, err
	}
	if l.epochs == nil {
		l.epochs = make(map[model.ProducerID]model.ProducerEpoch)
	}
	l.epochs[m.Producer] = m.ProducerEpoch
	return end, false, nil
}

// WaitCommitted implements coordinator.Log.
func (l *Log) WaitCommitted(ctx context.Context, _ model.Offset) error {
	f, err := l.await(ctx, func(f Faults) bool { return f.BlockCommits && f.CommitErr == nil })
	err = cmp.Or(err, f.CommitErr)
	if err == nil && f.AfterCommit != nil {
		f.AfterCommit()
	}
	return err
}

// Read implements coordinator.Log.
func (l *Log) Read(from model.Offset, _ []byte) ([]byte, error) {
	f, err := l.await(context.Background(), func(f Faults) bool { return f.BlockReads })
	if err := cmp.Or(err, f.ReadErr); err != nil {
		return nil, err
	}
	for _, b := range l.Batches() {
		if b.NextOffset() > from {
			return b, nil
		}
	}
	return nil, nil
}

// Bounds implements coordinator.Log.
func (l *Log) Bounds() (start, end model.Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return 0, l.end
}
