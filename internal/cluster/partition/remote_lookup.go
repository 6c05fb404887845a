package partition

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
)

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
