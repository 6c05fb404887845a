package storage

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// recovery makes a log from the files that a crash has left.
//
// Everything below the recovery point was synced with its indexes, leader epochs and a producer snapshot before the
// point was written (savedState.checkpoint), so it is trusted. From the last index entry below the point on, each batch is
// checked: frame, CRC, ascending offsets, and epochs that do not go back. The first batch that fails, and everything
// after it, is torn: it was never synced, so never acknowledged. It is cut off, with the segments behind it. Indexes,
// epochs and producers are rebuilt from the good batches.
//
// Damage that a crash cannot explain is corruption, and is not truncated. Open fails with a CorruptError if:
//
//   - a batch fails, or the log ends, below the recovery point;
//   - either happens below expectation.durable, an offset that the log is known to have made durable;
//   - an invalid batch was written whole and has changed since (segment.TornEnd.Damaged);
//   - the segments are not as the manifest lists them.
//
// What remains is synced before it is reported as durable: after a kill (rather than a power
// loss) it may have been in the page cache only. The replay of the journal may have done that for all logs.
type recovery struct {
	log           *Log
	point         model.Offset // the recovery point as read
	cleanShutdown bool         // the last shutdown was clean
	accepting     bool         // an operator accepts the segments although records are missing (AcceptSegments)
	keepsDamaged  bool         // Options.KeepDamaged
	progress      func(RecoveryProgress)
	found         Recovered
	started       time.Time
	lastProgress  time.Time // when progress was last reported

	// expected is what the log should contain, according to its manifest and the disk's checkpoints.
	expected expectation
	// superseded has the base offsets of segments that were removed or replaced, but whose files are in the directory
	// again. Recovery removes those files.
	superseded []model.Offset
	// faulty has the sealed segments that are not as recorded, and that recovery goes on without.
	faulty []FaultySegment
	// replayFrom is lowered to rebuild a transaction index or leader epochs: batches are then read from this offset at
	// the latest, even if there is a newer producer snapshot.
	replayFrom model.Offset
	// mended is set if faulty indexes are rebuilt. The manifest is then outdated, so Open makes a checkpoint.
	mended bool
	// epochsDiffer is set if the leader epochs were taken from the manifest, and their own file must be written again.
	epochsDiffer bool

	snapshots []model.Offset // offsets of the producer snapshots in the directory
	epochs    epochCache     // leader epochs, from their file or the manifest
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
// its last index entries and the truncation of the zeros after its last batch, unless the manifest has it as sealed.
func (r *recovery) isTrusted(i int) bool {
	segments := r.log.segments
	if i+1 >= len(segments) {
		return false
	}
	end := segments[i+1].base
	return end < r.checkedPoint() || end == r.checkedPoint() && r.expected.manifest.hasSealed(segments[i].base) ||
		segments[i].damage.Load() != nil // see keepFaulty
}

// loadIndexes examines a segment's index files. Missing or faulty ones are rebuilt, which reads the whole segment.
func (r *recovery) loadIndexes(i int, found *dirListing, faults indexFaults) error {
	s := r.log.segments[i]
	offsets, hasOffsets := found.sizes[baseName(s.base)+indexSuffix]
	times, hasTimes := found.sizes[baseName(s.base)+timeSuffix]
	s.offsets.reset(int(offsets / segment.OffsetEntrySize))
	s.times.reset(int(times / segment.TimeEntrySize))
	wellFormed := offsets%segment.OffsetEntrySize == 0 && times%segment.TimeEntrySize == 0 && hasOffsets && hasTimes
	// Index entries are buffered in memory, so a recent segment may have no index files.
	notWrittenYet := !hasOffsets && !hasTimes && !r.isTrusted(i)
	switch {
	case faults != indexFaults{}, !wellFormed && r.isTrusted(i):
		faults.positions = faults.positions || !wellFormed
		return r.mendIndexes(i, faults)
	case !wellFormed && !notWrittenYet: // not damage: a crash can tear or lose an index that was not synced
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
