package storage

import (
	"math"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// baseOffsetSum is the sum of the base offsets of the batches in a segment's first Bytes.
//
// No CRC covers a base offset, and the order of batches shows damage only where there are no gaps. If compaction has left batches at
// 10, 20 and 30, a flipped bit can move the second to 21 or 16. So the manifest has this sum, and whoever reads a whole segment
// compares it. After an upgrade or a truncation it covers nothing, until the background check has read the sealed segment.
type baseOffsetSum struct {
	Bytes int64
	Sum   model.Offset
}

// add adds the batch at a position, if it is the first that is not covered.
func (s *baseOffsetSum) add(header record.Batch, position int64) {
	if position == s.Bytes {
		s.Bytes, s.Sum = position+int64(batchSize(header)), s.Sum+header.BaseOffset()
	}
}

// contradicts reports whether two sums cover the same bytes, and differ.
func (s baseOffsetSum) contradicts(other baseOffsetSum) bool {
	return s.Bytes == other.Bytes && s.Sum != other.Sum
}

// baseOffsetsOf returns the recorded sum of the segment at base, or one that covers nothing.
func (m *manifest) baseOffsetsOf(base model.Offset) baseOffsetSum {
	if s := m.find(base); s != nil {
		return s.BaseOffsets
	}
	return baseOffsetSum{}
}

const hasMovedBatch = "has a batch at another offset than was recorded for it"

func movedBatchError(s *logSegment) error {
	return &CorruptError{Path: s.logPath, Offset: s.base, Reason: "the segment " + hasMovedBatch}
}

// findMovedBatches adds the segments of a closed, compacted log whose only fault is their baseOffsetSum. It reads all batch
// headers, which would take too long at a start. m may be nil.
func (x *Expected) findMovedBatches(fs vfs.FS, dir string, m *manifest) {
	if m == nil || max(m.Cleaned, m.TombstonesRemoved) == 0 {
		return
	}
	for i, s := range m.segments {
		known := slices.ContainsFunc(x.Faulty, func(f FaultySegment) bool { return f.Base == s.Base })
		if !known && sumBaseOffsets(fs, dir, s.Base, s.BaseOffsets.Bytes).contradicts(s.BaseOffsets) {
			x.Faulty = append(x.Faulty, FaultySegment{Base: s.Base, End: m.endOf(i), Bytes: s.Bytes, FoundBytes: s.Bytes, HasMovedBatch: true})
		}
	}
}

// sumBaseOffsets reads a segment's first size bytes. The sum ends early at any other damage, which the caller finds in the records.
func sumBaseOffsets(fs vfs.FS, dir string, base model.Offset, size int64) (sum baseOffsetSum) {
	f, err := fs.Open(segmentPath(dir, base) + logSuffix)
	if err != nil {
		return sum
	}
	defer f.Close() //nolint:errcheck // it was only read
	log, order := segment.Log{File: f, Size: size}, segment.Order{Next: base, End: math.MaxInt64}
	_ = log.Headers(0, func(header record.Batch, at segment.Span) bool {
		inOrder := order.Check(log, header, at) == nil
		if inOrder {
			sum.add(header, at.Position)
		}
		return inOrder
	})
	return sum
}
