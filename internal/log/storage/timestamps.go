package storage

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
)

// OffsetForTimestamp returns the first record below to whose timestamp is ts or later.
func (l *Log) OffsetForTimestamp(ts model.Timestamp, to model.Offset) (TimestampOffset, bool, error) {
	return l.findTimestamp(to, func(v view) (*TimestampOffset, error) {
		for i := segmentFor(v.segments, v.start); i < len(v.segments); i++ {
			found, err := l.searchSegment(&v, i, ts)
			if found != nil || err != nil {
				return found, err
			}
		}
		return nil, nil
	})
}

// MaxTimestamp returns the first record below to with the greatest timestamp (KIP-734).
func (l *Log) MaxTimestamp(to model.Offset) (TimestampOffset, bool, error) {
	return l.findTimestamp(to, func(v view) (*TimestampOffset, error) { return l.newestRecord(&v, to) })
}

func (l *Log) findTimestamp(to model.Offset, find func(view) (*TimestampOffset, error)) (TimestampOffset, bool, error) {
	if err := l.disk.Err(); err != nil {
		return TimestampOffset{}, false, fmt.Errorf("search %s: %w", l.tp, err)
	}
	found, err := readConsistently(l, func(v view) (*TimestampOffset, error) {
		found, err := find(v)
		if err != nil || found == nil {
			return nil, err
		}
		return found, l.checkOffset(&v, found.Offset)
	})
	if err != nil {
		return TimestampOffset{}, false, fmt.Errorf("search %s by timestamp: %w", l.tp, err)
	}
	if found == nil || found.Offset >= to {
		return TimestampOffset{}, false, nil
	}
	return *found, true, nil
}

// searchSegment returns the first readable record in segment i with a timestamp of at least ts, or nil.
func (l *Log) searchSegment(v *view, i int, ts model.Timestamp) (*TimestampOffset, error) {
	if i < len(v.segments)-1 { // the time index of a sealed segment ends with its largest timestamp
		if e, err := v.segments[i].lastTimeEntry(&l.disk.handles); err != nil || e.Timestamp < ts {
			return nil, err
		}
	}
	if err := l.verifyIndexes(v.segments[i]); err != nil {
		return nil, err
	}
	f, err := v.open(l.disk, i)
	if err != nil {
		return nil, err
	}
	defer f.release()
	return f.reader().FindTimestamp(ts, v.start)
}

// newestRecord returns the first record with the greatest timestamp in [start, to). As in Kafka, there is none if all
// are dated before 1970: clients take any negative timestamp except NoTimestamp for "not found".
func (l *Log) newestRecord(v *view, to model.Offset) (*TimestampOffset, error) {
	var best *TimestampOffset
	// The record is nearly always in the last segment. Then the time indexes rule out the others.
	for i := segmentFor(v.segments, to-1); i >= segmentFor(v.segments, v.start); i-- {
		if best != nil {
			e, err := v.segments[i].lastTimeEntry(&l.disk.handles)
			if err != nil {
				return nil, err
			}
			if e.Timestamp < best.Timestamp || e.Timestamp == model.NoTimestamp && best.Timestamp == e.Timestamp {
				continue
			}
		}
		if err := l.verifyIndexes(v.segments[i]); err != nil {
			return nil, err
		}
		f, err := v.open(l.disk, i)
		if err != nil {
			return nil, err
		}
		found, err := f.reader().MaxTimestamp(v.start, to)
		f.release()
		if err != nil {
			return nil, err
		}
		if found != nil && (best == nil || found.Timestamp >= best.Timestamp) {
			best = found
		}
	}
	if best != nil && best.Timestamp < model.NoTimestamp {
		return nil, nil
	}
	return best, nil
}
