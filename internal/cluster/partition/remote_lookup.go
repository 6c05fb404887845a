package partition

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
)

// HasRemoteOnly reports whether some records are read from the object store, so that a search by time may have to wait.
func (p *Partition) HasRemoteOnly() bool {
	start, local := p.starts(p.log().StartOffset())
	return start < local
}

// EarliestLocalOffset returns the local start (KIP-405).
func (p *Partition) EarliestLocalOffset(known model.LeaderEpoch) (storage.TimestampOffset, error) {
	if err := p.check(known); err != nil {
		return storage.TimestampOffset{}, err
	}
	return p.withEpoch(p.Offsets().LocalStart), nil
}

// LatestTieredOffset returns the last offset in the object store, or NoOffset (KIP-1005).
func (p *Partition) LatestTieredOffset(known model.LeaderEpoch) (storage.TimestampOffset, error) {
	if err := p.check(known); err != nil {
		return storage.TimestampOffset{}, err
	}
	return p.withEpoch(p.State().Remote.End - 1), nil
}

// EarliestPendingOffset returns the first offset that is not copied yet, or NoOffset if the partition is not tiered
// (KIP-1023).
func (p *Partition) EarliestPendingOffset(known model.LeaderEpoch) (storage.TimestampOffset, error) {
	if err := p.check(known); err != nil {
		return storage.TimestampOffset{}, err
	}
	remote := p.State().Remote
	if !remote.Exists() && (p.set.options.Bucket == nil || !p.values.Load().Remote.Enable) {
		return p.withEpoch(model.NoOffset), nil
	}
	return p.withEpoch(max(remote.End, p.Offsets().Start)), nil
}

// withEpoch returns an offset with the leader epoch of its record, or NoLeaderEpoch if that is deleted.
func (p *Partition) withEpoch(offset model.Offset) storage.TimestampOffset {
	epoch, ok := p.log().EpochAt(offset)
	if !ok && offset >= p.Offsets().Start {
		epoch, _ = replica.RemoteEpochAt(p.State().Remote, offset)
	}
	return storage.TimestampOffset{Timestamp: model.NoTimestamp, Offset: offset, LeaderEpoch: epoch}
}

// epochEnd is storage.Log.EpochEnd for both tiers. It needs no store, since the metadata has the remote records' epochs.
func (p *Partition) epochEnd(asked model.LeaderEpoch) storage.EpochEnd {
	log := p.log()
	end := log.EpochEnd(asked)
	if !p.State().Remote.Exists() || asked < 0 {
		return end
	}
	kept, _ := log.EndOf(asked)
	start, local := p.starts(log.StartOffset()) // last: the local start only grows
	remote := p.State().Remote
	epochs := remote.Epochs
	if start == local || len(epochs) == 0 {
		return end
	}
	switch next := slices.IndexFunc(epochs, func(e model.EpochStart) bool { return e.Epoch > asked }); {
	case next == 0, next > 0 && epochs[next].Start <= start: // it has no records from the start on
		return storage.EpochEnd{Epoch: asked, EndOffset: start}
	case next > 0:
		return storage.EpochEnd{Epoch: epochs[next-1].Epoch, EndOffset: epochs[next].Start}
	case kept == model.NoLeaderEpoch, end.Epoch != model.NoLeaderEpoch && end.EndOffset < remote.End:
		// The local log begins with a later epoch, or is a follower's that has not got that far.
		return storage.EpochEnd{Epoch: epochs[len(epochs)-1].Epoch, EndOffset: remote.End}
	}
	return end
}

// remoteSearch finds a record by its time among the offsets [start, end) of a remote log.
type remoteSearch func(b *tier.Bucket, remote *model.RemoteLog, start, end model.Offset) (*storage.TimestampOffset, error)

// searchRemote searches the records below the local start for one that is not older than least. It is called after the local
// log was searched, so that it covers what that has given up meanwhile.
func (p *Partition) searchRemote(least model.Timestamp, search remoteSearch) (*storage.TimestampOffset, error) {
	start, local := p.starts(p.log().StartOffset())
	remote, bucket := p.State().Remote, p.set.options.Bucket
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
