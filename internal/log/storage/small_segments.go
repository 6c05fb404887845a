package storage

import (
	"time"

	"github.com/chronik/chronik/internal/log/producers"
)

// A segment costs four files, a kilobyte of memory and a copy of the producers' state, however few records it has. With segment.ms=1, a
// tiny segment.index.bytes or made-up timestamps, every batch would get its own. So beyond these limits a small segment is rolled only
// when it is full by segment.bytes, or old by the node's clock.
const (
	// smallSegmentBytes is the size below which a segment is small: half of the least segment.bytes.
	smallSegmentBytes = 512 << 10
	// smallSegmentsPerLog is how many a log may have. Once the disk has DiskOptions.SmallSegmentsMax, it is an even share of that.
	smallSegmentsPerLog = 2000
	// A small segment counts once more for each smallSnapshotBytes of the producers' state.
	smallSnapshotBytes = 64 << 10
	// smallSegmentsLeast is how many a log may always have: one that is compacted, and one to compact.
	smallSegmentsLeast = 2
	// A small segment is old after smallSegmentAgeMax, or after a retentionShare-th of retention.ms, so that retention is not much late.
	smallSegmentAgeMax = 24 * time.Hour
	retentionShare     = 4
)

// mayRollEarly reports whether the active segment may be rolled before it is full. The caller holds write.
func (ae *activeEnd) mayRollEarly(s *logSegment, now time.Time, c *Config) bool {
	l := ae.log
	size, old := s.size.Load(), smallSegmentAgeMax
	if c.Delete && c.RetentionAge >= 0 {
		old = min(old, max(c.RetentionAge/retentionShare, time.Second))
	}
	if size >= smallSegmentBytes || now.Sub(s.created).Abs() >= old {
		return true
	}
	d, own := l.disk, l.smallSegments.Load()
	most := int64(smallSegmentsPerLog)
	if d.smallSegmentsMax > 0 && d.smallSegments.Load() >= d.smallSegmentsMax {
		most = min(most, d.smallSegmentsMax/max(d.points.opened.Load(), 1))
	}
	l.extraSegmentWeight.Store(int64(l.write.producers.Len()) * producers.SnapshotEntrySize / smallSnapshotBytes)
	return own < most || len(l.segments) <= smallSegmentsLeast
}

// countSmallSegmentsLocked updates the counts after the list of segments has changed, or the log was closed.
func (l *Log) countSmallSegmentsLocked() {
	var n int64
	for _, s := range l.segments[:len(l.segments)-1] {
		if !l.closed && s.size.Load() < smallSegmentBytes {
			n += 1 + l.extraSegmentWeight.Load()
		}
	}
	l.disk.smallSegments.Add(n - l.smallSegments.Swap(n))
}
