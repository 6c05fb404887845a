package partition

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
)

// ErrOffsetNotAvailable: this node has just become leader and does not know yet how far its
// predecessor had committed (KIP-207), or it is a follower that cannot read its own log yet.
// The caller asks again.
var ErrOffsetNotAvailable = errors.New("high watermark has not reached the start of the leader epoch yet")

// Bound returns the end (exclusive) of what a consumer with this isolation level may see.
func (o Offsets) Bound(i Isolation) model.Offset {
	switch i {
	case ReadCommitted:
		return o.LastStable
	case ReadLogEnd:
		return o.End
	case ReadUncommitted:
	}
	return o.HighWatermark
}

// Lookup finds a partition's offsets by position, time and leader epoch, in both tiers.
type Lookup struct{ p *Partition }

// Lookup returns the partition's Lookup.
func (p *Partition) Lookup() Lookup { return Lookup{p} }

// LatestOffset returns the offset that the next visible record will have.
func (k Lookup) LatestOffset(known model.LeaderEpoch, i Isolation) (storage.TimestampOffset, error) {
	o, err := k.p.Visible(known)
	if err != nil {
		return storage.TimestampOffset{}, err
	}
	return storage.TimestampOffset{Timestamp: model.NoTimestamp, Offset: o.Bound(i), LeaderEpoch: k.p.State().LeaderEpoch}, nil
}

// EarliestOffset returns the offset of the first record.
func (k Lookup) EarliestOffset(known model.LeaderEpoch) (storage.TimestampOffset, error) {
	if err := k.p.check(known); err != nil {
		return storage.TimestampOffset{}, err
	}
	return k.withEpoch(k.p.Offsets().Start), nil
}

// SegmentBoundaries returns the first offset of each segment with visible records, and then the high watermark. A
// segment has the greatest timestamp up to its end, but none in the future, and the high watermark has the present time.
// The first segment begins at the log's start, even if that is in the object store.
func (k Lookup) SegmentBoundaries() ([]storage.TimestampOffset, error) {
	o, err := k.p.Visible(model.NoLeaderEpoch)
	if err != nil {
		return nil, err
	}
	spans, err := onLog(k.p, (*storage.Log).Spans)
	if err != nil {
		return nil, err
	}
	var all []storage.TimestampOffset
	now, next := model.TimestampOf(time.Now()), storage.TimestampOffset{Offset: o.Start}
	for _, s := range spans {
		if next.Offset < min(s.End, o.HighWatermark) {
			next.Timestamp = min(max(next.Timestamp, s.Newest), now)
			all = append(all, next)
			next.Offset = s.End
		}
	}
	return append(all, storage.TimestampOffset{Offset: o.HighWatermark, Timestamp: now}), nil
}

// OffsetForTimestamp returns the first visible record with a timestamp of at least ts; false if there is none. ctx ends
// the wait for the object store.
func (k Lookup) OffsetForTimestamp(
	ctx context.Context, known model.LeaderEpoch, ts model.Timestamp, i Isolation,
) (storage.TimestampOffset, bool, error) {
	o, err := k.p.Visible(known)
	if err != nil {
		return storage.TimestampOffset{}, false, err
	}
	found, err := onLog(k.p, func(l *storage.Log) (f foundTime, err error) {
		f.at, f.ok, err = l.OffsetForTimestamp(ts, o.Bound(i))
		return f, err
	})
	if err == nil {
		err = found.prefer(k.searchRemote(ts,
			func(b *tier.Bucket, remote *model.RemoteLog, start, end model.Offset) (*storage.TimestampOffset, error) {
				return b.FindTimestamp(ctx, remote, ts, start, end)
			}))
	}
	if err != nil {
		err = fmt.Errorf("look up time %d in %s: %w", ts, k.p.name, err)
	}
	return found.at, found.ok, err
}

// MaxTimestamp returns the visible record with the greatest timestamp, the first of them (KIP-734); false if there is no
// record. ctx ends the wait for the object store.
func (k Lookup) MaxTimestamp(ctx context.Context, known model.LeaderEpoch, i Isolation) (storage.TimestampOffset, bool, error) {
	o, err := k.p.Visible(known)
	if err != nil {
		return storage.TimestampOffset{}, false, err
	}
	found, err := onLog(k.p, func(l *storage.Log) (f foundTime, err error) {
		f.at, f.ok, err = l.MaxTimestamp(o.Bound(i))
		return f, err
	})
	if err == nil {
		least := model.NoTimestamp
		if found.ok {
			least = found.at.Timestamp
		}
		err = found.prefer(k.searchRemote(least,
			func(b *tier.Bucket, remote *model.RemoteLog, start, end model.Offset) (*storage.TimestampOffset, error) {
				return b.MaxTimestamp(ctx, remote, start, end)
			}))
	}
	if err != nil {
		err = fmt.Errorf("look up latest time in %s: %w", k.p.name, err)
	}
	return found.at, found.ok, err
}

// foundTime is the result of looking a record up by its time; ok is set if there is one.
type foundTime struct {
	at storage.TimestampOffset
	ok bool
}

// prefer takes the result of searchRemote, whose record comes before any local one.
func (f *foundTime) prefer(remote *storage.TimestampOffset, err error) error {
	if remote != nil {
		*f = foundTime{at: *remote, ok: true}
	}
	return err
}

// EpochEnd returns where the newest leader epoch that is not newer than asked ends.
func (k Lookup) EpochEnd(known, asked model.LeaderEpoch) (storage.EpochEnd, error) {
	if err := k.p.check(known); err != nil {
		return storage.EpochEnd{}, err
	}
	return k.epochEnd(asked), nil
}
