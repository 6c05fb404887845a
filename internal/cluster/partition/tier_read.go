package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/retry"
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

// HasRemoteOnly reports whether some records exist only in the object store. A lookup by timestamp may then block on
// the store.
func (p *Partition) HasRemoteOnly() bool {
	start, local := p.starts(p.log().StartOffset())
	return start < local
}

// EarliestLocalOffset returns the local start: the first offset that is served from disk (KIP-405).
func (k Lookup) EarliestLocalOffset(known model.LeaderEpoch) (storage.TimestampOffset, error) {
	if err := k.p.check(known); err != nil {
		return storage.TimestampOffset{}, err
	}
	return k.withEpoch(k.p.Offsets().LocalStart), nil
}

// LatestTieredOffset returns the last offset in the object store, or NoOffset (KIP-1005).
func (k Lookup) LatestTieredOffset(known model.LeaderEpoch) (storage.TimestampOffset, error) {
	if err := k.p.check(known); err != nil {
		return storage.TimestampOffset{}, err
	}
	return k.withEpoch(k.p.State().Remote.End - 1), nil
}

// EarliestPendingOffset returns the first offset that is not copied yet, or NoOffset if the partition is not tiered
// (KIP-1023).
func (k Lookup) EarliestPendingOffset(known model.LeaderEpoch) (storage.TimestampOffset, error) {
	if err := k.p.check(known); err != nil {
		return storage.TimestampOffset{}, err
	}
	remote := k.p.State().Remote
	if !remote.Exists() && !k.tieringEnabled() {
		return k.withEpoch(model.NoOffset), nil
	}
	return k.withEpoch(max(remote.End, k.p.Offsets().Start)), nil
}

// tieringEnabled reports whether this node has an object store, and the topic has remote.storage.enable.
func (k Lookup) tieringEnabled() bool {
	return k.p.set.options.Bucket != nil && k.p.values.Load().Remote.Enable
}

// withEpoch pairs an offset with the leader epoch of its record, or with NoLeaderEpoch if the record is deleted.
func (k Lookup) withEpoch(offset model.Offset) storage.TimestampOffset {
	epoch, ok := k.p.log().EpochAt(offset)
	if !ok && offset >= k.p.Offsets().Start {
		epoch, _ = replica.RemoteEpochAt(k.p.State().Remote, offset)
	}
	return storage.TimestampOffset{Timestamp: model.NoTimestamp, Offset: offset, LeaderEpoch: epoch}
}

// epochEnd returns the latest leader epoch up to asked and that epoch's end offset, as OffsetForLeaderEpoch needs them,
// across both tiers. It does not contact the store, since the metadata lists the remote log's epochs.
//
// For example, the remote log has epoch 2 from offset 0 and epoch 5 from 300, and the local log starts at 400. The
// result for epoch 3 is epoch 2 with the end offset 300.
func (k Lookup) epochEnd(asked model.LeaderEpoch) storage.EpochEnd {
	log := k.p.log()
	end := log.EpochEnd(asked)
	if !k.p.State().Remote.Exists() || asked < 0 {
		return end
	}
	kept, _ := log.EndOf(asked)
	// Read last, to cover records that have left the disk during the lookups above.
	start, local := k.p.starts(log.StartOffset())
	remote := k.p.State().Remote
	epochs := remote.Epochs
	if start == local || len(epochs) == 0 {
		return end
	}
	switch next := slices.IndexFunc(epochs, func(e model.EpochStart) bool { return e.Epoch > asked }); {
	case next == 0, next > 0 && epochs[next].Start <= start: // all remaining records have later epochs than asked
		return storage.EpochEnd{Epoch: asked, EndOffset: start}
	case next > 0:
		return storage.EpochEnd{Epoch: epochs[next-1].Epoch, EndOffset: epochs[next].Start}
	case kept == model.NoLeaderEpoch, end.Epoch != model.NoLeaderEpoch && end.EndOffset < remote.End:
		// The local log begins with a later epoch, or belongs to a follower that has not reached the remote log's end.
		return storage.EpochEnd{Epoch: epochs[len(epochs)-1].Epoch, EndOffset: remote.End}
	}
	return end
}

// remoteSearch finds a record by timestamp among the offsets [start, end) of a remote log.
type remoteSearch func(b *tier.Bucket, remote *model.RemoteLog, start, end model.Offset) (*storage.TimestampOffset, error)

// searchRemote runs search on the records below the local start, and returns the result unless its timestamp is below
// least. Call it after searching the local log, so that records which leave the disk in between are not missed.
func (k Lookup) searchRemote(least model.Timestamp, search remoteSearch) (*storage.TimestampOffset, error) {
	start, local := k.p.starts(k.p.log().StartOffset())
	remote := k.p.State().Remote
	bucket := k.p.set.options.Bucket
	start = max(start, remote.Start)
	switch end := min(local, remote.End); {
	case start >= end || remote.MaxTimestamp < least:
		return nil, nil
	case bucket == nil:
		return nil, errNoBucket
	default:
		found, err := search(bucket, remote, start, end)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrRemoteFailed, err)
		}
		if found == nil || found.Timestamp < least {
			return nil, nil
		}
		return found, nil
	}
}

// downloadPoll is how often ReadStored looks whether its download has ended.
const downloadPoll = 20 * time.Millisecond

// ReadStored returns the first piece of a range from the object store, which has its first offset.
func (r Repairable) ReadStored(ctx context.Context, want storage.Range, bytesMax int) (storage.Piece, error) {
	remote := r.State().Remote
	want.To = min(want.To, endOfEpochAt(remote, want.From))
	for {
		result := ReadResult{LocalStart: want.To}
		_, err := r.readRemote(&Read{From: want.From, MaxBytes: bytesMax, MinOneBatch: true}, want.To, &result)
		if !errors.Is(err, ErrRemotePending) {
			piece := storage.PieceOf(result.Batches, want)
			for _, e := range remote.Epochs {
				if e.Start <= want.From {
					piece.Epoch = e.Epoch
				}
			}
			return piece, err
		}
		if err := retry.Sleep(ctx, downloadPoll); err != nil {
			return storage.Piece{}, err
		}
	}
}
