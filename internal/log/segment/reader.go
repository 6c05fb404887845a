package segment

import (
	"cmp"
	"errors"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Reader finds records in a segment by offset or timestamp. The indexes only say where to begin: with empty ones,
// every search reads the Log from its start.
type Reader struct {
	Log     Log
	Offsets OffsetIndex
	Times   TimeIndex
}

// TimestampOffset is a record that was found by its timestamp.
type TimestampOffset struct {
	Timestamp   model.Timestamp
	Offset      model.Offset
	LeaderEpoch model.LeaderEpoch
}

// Headers is Log.Headers from the last indexed batch at or before an offset. The index has no checksum, so an entry counts only if
// it points at a batch that fits it. Otherwise an earlier one is tried.
func (r *Reader) Headers(offset model.Offset, visit func(header record.Batch, at Span) (more bool)) error {
	for {
		e, found, err := r.Offsets.entryFor(offset)
		if err != nil {
			return err
		}
		if !found {
			return r.Log.Headers(0, visit)
		}
		fits := false
		if e.Position >= 0 {
			err = r.Log.Headers(e.Position, func(header record.Batch, at Span) bool {
				fits = fits || header.Magic() == 2 && r.Offsets.Base <= header.BaseOffset() && header.BaseOffset() <= e.Offset
				return fits && visit(header, at)
			})
		}
		if _, corrupt := errors.AsType[*CorruptError](err); fits || err != nil && !corrupt {
			return err
		}
		offset = e.Offset - 1
	}
}

// FindOffset returns the position of the first batch that contains or follows offset, or Log.Size if there is none. It begins
// at an earlier batch and checks the Order, so that a damaged base offset cannot make it skip the wanted one.
func (r *Reader) FindOffset(offset model.Offset) (position int64, err error) {
	position = r.Log.Size
	order := Order{Next: r.Offsets.Base, End: math.MaxInt64}
	scanErr := r.Headers(offset-1, func(header record.Batch, at Span) bool {
		if last := header.LastOffset(); last < offset && header.BaseOffset() >= order.Next {
			order.Next = last + 1
			return true
		}
		position, err = at.Position, order.Check(r.Log, header, at)
		return false
	})
	return position, cmp.Or(err, scanErr)
}

// FindTimestamp returns the first record at or after offset start whose timestamp is at least ts, or nil.
func (r *Reader) FindTimestamp(ts model.Timestamp, start model.Offset) (found *TimestampOffset, err error) {
	before, err := r.Times.Before(ts)
	if err != nil {
		return nil, err
	}
	scanErr := r.Headers(max(before.Offset, start), func(header record.Batch, at Span) bool {
		if header.MaxTimestamp() < ts || header.LastOffset() < start {
			return true
		}
		err = r.Log.timestamps(at, func(t TimestampOffset) bool {
			if t.Timestamp >= ts && t.Offset >= start {
				found = new(t)
			}
			return found == nil
		})
		return found == nil && err == nil
	})
	return found, cmp.Or(err, scanErr)
}

// MaxTimestamp returns the first record with the greatest timestamp in [start, end), or nil (KIP-734).
//
// The time index is only a hint, because it also covers records that were deleted, compacted away or are not
// committed yet. If the record that it points to is gone, the whole range is searched.
func (r *Reader) MaxTimestamp(start, end model.Offset) (*TimestampOffset, error) {
	e, _, err := r.Times.Below(end)
	if err != nil {
		return nil, err
	}
	if e.Timestamp != model.NoTimestamp && e.Offset >= start {
		found, err := r.maxTimestampFrom(e.Offset, start, end)
		if err != nil || found != nil && found.Timestamp >= e.Timestamp {
			return found, err
		}
	}
	return r.maxTimestampFrom(start, start, end)
}

// maxTimestampFrom is MaxTimestamp for the batches from about offset from on. It goes by their headers, and reads the
// records only of the winning batch and of batches that are partly in [start, end).
func (r *Reader) maxTimestampFrom(from, start, end model.Offset) (best *TimestampOffset, err error) {
	greatest, unread := model.Timestamp(math.MinInt64), Span{} // unread has greatest, unless its Size is 0
	scanErr := r.Headers(from, func(header record.Batch, at Span) bool {
		switch {
		case header.BaseOffset() >= end:
			return false
		case header.Count() == 0 || header.LastOffset() < start || header.MaxTimestamp() <= greatest:
		case header.BaseOffset() >= start && header.LastOffset() < end:
			greatest, unread = header.MaxTimestamp(), at
		default:
			var found *TimestampOffset
			if found, err = r.Log.maxTimestampIn(at, start, end); found != nil && found.Timestamp > greatest {
				best, greatest, unread = found, found.Timestamp, Span{}
			}
		}
		return err == nil
	})
	if err = cmp.Or(err, scanErr); err != nil || unread.Size == 0 {
		return best, err
	}
	return r.Log.maxTimestampIn(unread, start, end)
}

// maxTimestampIn returns the first record of a batch with the greatest timestamp in [start, end), or nil.
func (l Log) maxTimestampIn(batch Span, start, end model.Offset) (best *TimestampOffset, err error) {
	err = l.timestamps(batch, func(t TimestampOffset) bool {
		if t.Offset >= start && t.Offset < end && (best == nil || t.Timestamp > best.Timestamp) {
			best = new(t)
		}
		return true
	})
	return best, err
}

// smallSearchBytes is the most that a batch, and its codec, may each take in a search by time without holding Log.LargeSearch.
const smallSearchBytes = 2 << 20

// timestamps reads a batch, and calls visit for each record until it returns false.
func (l Log) timestamps(batch Span, visit func(TimestampOffset) (more bool)) error {
	isLarge := batch.Size > smallSearchBytes
	if isLarge && l.LargeSearch != nil {
		l.LargeSearch.Lock()
		defer l.LargeSearch.Unlock()
	}
	b := make(record.Batch, batch.Size)
	if err := readFull(l.File, l.Name, b, batch.Position); err != nil {
		return err
	}
	if !isLarge && b.StreamBytes(record.Limits{}) > smallSearchBytes && l.LargeSearch != nil {
		l.LargeSearch.Lock()
		defer l.LargeSearch.Unlock()
	}
	return b.Timestamps(func(offset model.Offset, at model.Timestamp) bool {
		return visit(TimestampOffset{at, offset, b.LeaderEpoch()})
	})
}
