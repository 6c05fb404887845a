package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
)

// Records between the log start and the local start are read from the object store (ADR 34). Nothing that the store does
// counts as damage to the replica.

var (
	// ErrRemotePending: the records are being downloaded. The partition reports a change to its watches when it is worth
	// reading again.
	ErrRemotePending = tier.ErrPending
	// ErrRemoteFailed: the object store cannot be read at present, or has returned wrong bytes.
	ErrRemoteFailed = errors.New("records in the object store cannot be read")

	errNoBucket = fmt.Errorf("%w: this node has no remote.storage.url", ErrRemoteFailed)
)

// AwaitsStore reports whether a read has failed only because the object store has not delivered yet.
func AwaitsStore(err error) bool {
	return errors.Is(err, ErrRemotePending) || errors.Is(err, ErrRemoteFailed)
}

// ReadWait is Read, but waits for a download until ctx ends.
func (p *Partition) ReadWait(ctx context.Context, r Read) (ReadResult, error) {
	result, err := p.Read(r)
	if !errors.Is(err, ErrRemotePending) {
		return result, err
	}
	w := NewWatch()
	defer p.Unwatch(w)
	for {
		p.Watch(w)
		if result, err = p.Read(r); !errors.Is(err, ErrRemotePending) {
			return result, err
		}
		select {
		case <-w.C():
			w.Changed(nil)
		case <-ctx.Done():
			return result, err
		}
	}
}

// readRemote reads from below the local start into result. If the store has only a gap from there on, it returns the offset
// at which the local log has to be read, and otherwise bound.
func (p *Partition) readRemote(r *Read, bound model.Offset, result *ReadResult) (next model.Offset, err error) {
	remote, bucket := p.state.Load().Remote, p.set.options.Bucket
	result.Remote = true
	for next = r.From; next < result.LocalStart; {
		switch covered := remote.Start <= next && next < remote.End; {
		case !covered && r.From < p.Offsets().Start:
			return bound, p.outOfRange(r.From) // the start moved past it meanwhile
		case !covered:
			return bound, ErrOffsetNotAvailable // the leader has told this follower of a copy before the metadata has
		case bucket == nil:
			return bound, errNoBucket
		}
		to := min(bound, endOfEpochAt(remote, next))
		read, err := bucket.Read(remote, tier.Read{
			From: next, To: to, MaxBytes: r.MaxBytes, MinOneBatch: r.MinOneBatch,
			Committed: r.Isolation == ReadCommitted, Single: r.Single, Buffer: r.Buffer, Grow: r.Grow, Wake: p.notify,
		})
		switch {
		case errors.Is(err, ErrRemotePending):
			return bound, err
		case err != nil:
			return bound, fmt.Errorf("%w: %s at %d: %w", ErrRemoteFailed, p.name, next, err)
		case len(read.Batches) > 0 || !r.MinOneBatch || to == bound:
			result.Batches, result.Aborted = read.Batches, read.Aborted
			return bound, nil
		}
		next = min(to, result.LocalStart)
	}
	result.Remote = false
	return next, nil
}

// endOfEpochAt returns where the remote records of an offset's leader epoch end. A read stops there: an unclean election
// may have lost the marker of an aborted transaction, and a client would then drop the producer's later records too.
func endOfEpochAt(remote *model.RemoteLog, offset model.Offset) model.Offset {
	for _, e := range remote.Epochs {
		if e.Start > offset {
			return min(e.Start, remote.End)
		}
	}
	return remote.End
}

// remoteExtent estimates Extent for offsets below the local start, generously, from the average size of a record.
func remoteExtent(remote *model.RemoteLog, records model.Offset, bytesMax int) int {
	const slack = 64 << 10 // for the rest of the first and the last batch
	each := float64(remote.Bytes) / float64(max(remote.End-remote.Start, 1))
	return int(min(2*each*float64(records)+slack, float64(max(bytesMax, 0))))
}
