package storage

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// recovery makes a log from the files that a crash has left.
//
// Everything below the recovery point was synced with its indexes, leader epochs and a producer snapshot before the
// point was written (Log.checkpoint), so it is trusted. From the last index entry below the point on, each batch is
// checked: frame, CRC, ascending offsets, and epochs that do not go back. The first batch that fails, and everything
// after it, is torn: it was never synced, so never acknowledged. It is cut off, with the segments behind it. Indexes,
// epochs and producers are rebuilt from the good batches.
//
// A batch that fails below the recovery point was once durable, so it is corruption and is not truncated: Open fails
// with a CorruptError. The same holds if the log ends before the point; for what is known to have been durable above it
// (expectation.durable); for a batch that no crash can have left so (segment.Tail); and for segments that are not as the
// manifest lists them.
//
// What remains is synced before it is reported as durable: after a kill (rather than a power
// loss) it may have been in the page cache only. The replay of the journal may have done that for all logs.
type recovery struct {
	log           *Log
	point         model.Offset // the recovery point as read
	cleanShutdown bool         // the last shutdown was clean
	accepting     bool         // see AcceptSegments
	progress      func(RecoveryProgress)
	found         Recovered
	started       time.Time
	lastProgress  time.Time // when progress was last reported

	expected   expectation
	superseded []model.Offset // bases of segments that have come back
	replayFrom model.Offset   // no snapshot above it is used, so that a transaction index or leader epochs are rebuilt
	mended     bool           // the manifest no longer describes the files

	epochsDiffer bool // their file does not have what epochs has

	snapshots []model.Offset // as found
	epochs    epochCache     // as read
	fromStart bool           // leader epochs have to be found in the records
	buf       []byte         // shared by all scans

	begin model.Offset      // nothing below is read, except the batch before
	from  model.Offset      // everything below is in the producer snapshot; ≥ begin
	epoch model.LeaderEpoch // of the last batch that was read
}

// checkedPoint returns the offset below which an invalid batch is corruption rather than a torn write.
func (r *recovery) checkedPoint() model.Offset {
	if r.cleanShutdown {
		return cleanShutdownPoint
	}
	return r.point
}

// isTrusted reports whether segment i was sealed below the recovery point, so that it and its indexes were synced in
// their final state. A segment that ends exactly at the point may have been sealed later, and a crash may have lost
// its last index entries and the removal of its zeros.
func (r *recovery) isTrusted(i int) bool {
	segments := r.log.segments
	return i+1 < len(segments) && segments[i+1].base < r.checkedPoint()
}

// loadIndexes examines a segment's index files. Missing or faulty ones are rebuilt, which reads all of it.
func (r *recovery) loadIndexes(i int, found *dirListing, faults indexFaults) error {
	s := r.log.segments[i]
	offsets, hasOffsets := found.sizes[baseName(s.base)+indexSuffix]
	times, hasTimes := found.sizes[baseName(s.base)+timeSuffix]
	s.offsets.reset(int(offsets / segment.OffsetEntrySize))
	s.times.reset(int(times / segment.TimeEntrySize))
	fits := offsets%segment.OffsetEntrySize == 0 && times%segment.TimeEntrySize == 0 && hasOffsets && hasTimes
	young := !hasOffsets && !hasTimes && !r.isTrusted(i)
	switch {
	case faults != indexFaults{}, !fits && r.isTrusted(i):
		faults.positions = faults.positions || !fits
		return r.mendIndexes(i, faults)
	case !fits && !young: // a crash does that
		return r.dropIndexes(s) // load reads the segment from its beginning
	}
	s.indexesSynced = r.isTrusted(i)
	return nil
}

func (r *recovery) dropIndexes(s *logSegment) error {
	r.found.IndexesRebuilt++
	for _, x := range []*indexFile{&s.offsets, &s.times.indexFile} {
		if err := removeIfExists(r.log.fs, x.path); err != nil {
			return r.failed("remove "+x.path, err)
		}
		r.log.disk.handles.forget(x.path)
		x.reset(0)
	}
	return nil
}
