package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
)

// Records between the log start and the local start are read from the object store (ADR 34). An error of the store
// never marks the replica as damaged.

var (
	// ErrRemotePending means that the records are being downloaded. The partition notifies its watches when the read
	// should be retried.
	ErrRemotePending = tier.ErrPending
	// ErrRemoteFailed means that the object store is unavailable, or has returned damaged data.
	ErrRemoteFailed = errors.New("records in the object store cannot be read")

	errNoBucket = fmt.Errorf("%w: this node has no remote.storage.url", ErrRemoteFailed)
)

// AwaitsStore reports whether a read has failed because a download from the object store is pending or has failed.
func AwaitsStore(err error) bool {
	return errors.Is(err, ErrRemotePending) || errors.Is(err, ErrRemoteFailed)
}

// ReadWait reads records, and waits for their download if they are only in the object store. It returns
// ErrRemotePending if ctx ends first.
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

// readRemote serves a read that starts below the local start, up to the offset bound, into result. It normally returns
// bound, which means that the read is finished. If compaction has left no batch between r.From and the local start, it
// returns the offset at which the caller continues in the local log.
func (p *Partition) readRemote(r *Read, bound model.Offset, result *ReadResult) (next model.Offset, err error) {
	remote := p.state.Load().Remote
	bucket := p.set.options.Bucket
	result.Remote = true
	for next = r.From; next < result.LocalStart; {
		switch covered := remote.Start <= next && next < remote.End; {
		case !covered && r.From < p.Offsets().Start:
			return bound, p.outOfRange(r.From) // the log start has passed r.From meanwhile
		case !covered:
			// This follower has the leader's local start, but not yet the metadata of the copy.
			return bound, ErrOffsetNotAvailable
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
			result.Batches = read.Batches
			result.Aborted = read.Aborted
			return bound, nil
		}
		next = min(to, result.LocalStart)
	}
	result.Remote = false
	return next, nil
}

// endOfEpochAt returns the offset at which the leader epoch of offset ends in the remote log. A read must not cross
// that boundary: an unclean election may have lost the marker of an aborted transaction, and a client would then also
// drop the producer's later records.
func endOfEpochAt(remote *model.RemoteLog, offset model.Offset) model.Offset {
	for _, e := range remote.Epochs {
		if e.Start > offset {
			return min(e.Start, remote.End)
		}
	}
	return remote.End
}

// remoteExtent estimates the size in bytes of a number of remote records, up to bytesMax. To err on the high side, it
// doubles the average record size.
func remoteExtent(remote *model.RemoteLog, records model.Offset, bytesMax int) int {
	const slack = 64 << 10 // for the rest of the first and the last batch
	each := float64(remote.Bytes) / float64(max(remote.End-remote.Start, 1))
	return int(min(2*each*float64(records)+slack, float64(max(bytesMax, 0))))
}
