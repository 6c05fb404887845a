package storage

import (
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// OffsetForTimestamp returns the first record below to whose timestamp is ts or later.
func (l *Log) OffsetForTimestamp(ts model.Timestamp, to model.Offset) (TimestampOffset, bool, error) {
	return l.findTimestamp(to, func(v *view) (*TimestampOffset, error) {
		for i := segmentFor(v.segments, v.start); i < len(v.segments); i++ {
			found, err := l.searchSegment(v, i, ts)
			if found != nil || err != nil {
				return found, err
			}
		}
		return nil, nil
	})
}

// MaxTimestamp returns the first record below to with the greatest timestamp (KIP-734).
func (l *Log) MaxTimestamp(to model.Offset) (TimestampOffset, bool, error) {
	return l.findTimestamp(to, func(v *view) (*TimestampOffset, error) { return l.newestRecord(v, to) })
}

func (l *Log) findTimestamp(to model.Offset, find func(*view) (*TimestampOffset, error)) (TimestampOffset, bool, error) {
	if err := l.disk.Err(); err != nil {
		return TimestampOffset{}, false, fmt.Errorf("search %s: %w", l.tp, err)
	}
	found, err := stable(l, find)
	if err != nil {
		return TimestampOffset{}, false, fmt.Errorf("search %s by timestamp: %w", l.tp, err)
	}
	if found == nil || found.Offset >= to {
		return TimestampOffset{}, false, nil
	}
	return *found, true, nil
}

// searchSegment returns the first record in a segment with a timestamp of at least ts, and an
// offset of at least the log's start.
func (l *Log) searchSegment(v *view, i int, ts model.Timestamp) (*TimestampOffset, error) {
	s, c := v.segments[i], &l.disk.handles
	sealed := i < len(v.segments)-1
	if sealed {
		if e, err := s.times.newest(c); err != nil || e.timestamp < ts {
			return nil, err
		}
	}
	before, err := s.times.before(c, ts)
	if err != nil {
		return nil, err
	}
	position, err := s.offsets.positionFor(c, max(before.offset, v.start))
	if err != nil {
		return nil, err
	}
	h, size, err := v.open(c, i)
	if err != nil {
		return nil, err
	}
	defer h.release()
	headers := s.headers(h, size, make([]byte, scanWindow))
	for position < size {
		b, n, err := headers.at(position)
		if err != nil {
			return nil, err
		}
		if b.MaxTimestamp() >= ts && b.LastOffset() >= v.start {
			found, err := searchBatch(h, s, position, n, search{ts, v.start})
			if found != nil || err != nil {
				return found, err
			}
		}
		position += n
	}
	return nil, nil
}

// search has the least timestamp and offset of a record to find.
type search struct {
	timestamp model.Timestamp
	offset    model.Offset
}

func searchBatch(h *handle, s *segment, position, n int64, want search) (*TimestampOffset, error) {
	b, err := readBatch(h, s, position, n)
	if err != nil {
		return nil, err
	}
	records, err := b.Records(stored)
	if err != nil {
		return nil, err
	}
	defer records.Close()
	for {
		r, more, err := records.Next()
		if err != nil || !more {
			return nil, err
		}
		if r.Timestamp >= want.timestamp && r.Offset >= want.offset {
			return &TimestampOffset{Timestamp: r.Timestamp, Offset: r.Offset, LeaderEpoch: b.LeaderEpoch()}, nil
		}
	}
}

// stored has the limits for reading batches of the log. Each batch was within the limits of its
// time, and is read as a stream.
var stored = record.Limits{DecompressedBytesMax: math.MaxInt, SkipHeaders: true}

// readBatch reads the batch of n bytes at a position. The size is known to be within the file.
func readBatch(h *handle, s *segment, position, n int64) (record.Batch, error) {
	b := make(record.Batch, n)
	if m, err := (segmentReader{s, h}).ReadAt(b, position); int64(m) < n {
		return nil, fmt.Errorf("read %s at byte %d: %w", s.logPath(), position, err)
	}
	return b, nil
}
