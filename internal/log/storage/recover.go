package storage

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// # How a log is recovered
//
// A crash may leave any part of what was not synced: the end of a file missing, zeros in its middle, a file without its name.
// Recovery has to keep every record that was reported as durable, and to end the log after a whole batch. Its hard question is
// what an invalid batch means. A torn write was never acknowledged, and is cut off. Damage may have hit acknowledged records:
// cutting it off would lose them silently, so Open fails with a CorruptError and keeps the files.
//
// Two offsets decide. Below the recovery point, records were synced together with their indexes, leader epochs and a producer
// snapshot (savedState.advanceRecoveryPoint), so they are trusted and not checked again. And the log is known to have been durable up to
// expectation.durable, which may be higher. That is a lower bound: recording each acknowledgement would take a second fsync.
//
//  1. Once for the whole disk, the journal is written to the segments, which are synced (Disk.ReplayJournal). From here on the
//     segments have every durable record, whichever path it took.
//  2. The log's manifest and the disk's offset files give the two offsets, and the segments that must exist
//     (recover_expected.go). A compaction that was interrupted is finished or undone. Indexes that differ from the manifest are
//     rebuilt (recover_derived.go).
//  3. The newest producer snapshot at or below the recovery point is loaded, and the batches from there on are read
//     (recover_load.go). Those above the point are checked: length, CRC, ascending offsets, and epochs that do not go back. Each
//     good batch goes into indexes, epochs and producers, as it did when it was appended.
//  4. The first invalid batch ends the log (recover_finish.go). A log that then ends below one of the two offsets is damaged.
//     So is one whose invalid batch is complete, but has a wrong CRC: a crash leaves a file short, or sectors of zeros, and never
//     changes single bytes. Otherwise the batch is torn, and is cut off with all behind it. Valid batches among that are kept in
//     a file for a while, in case this was wrong (recover_torn.go).
//  5. What remains above the two offsets is written again and synced, and only then counts as durable. Unless the machine has
//     restarted, it may have been in the page cache only (recover_rewrite.go).
//
// After a clean shutdown the whole log is below the recovery point, so there is nothing to replay, check or sync.
//
// Take the example in commit.go, with the recovery point at 100, and let the power fail after its step 5. A and B (offsets 100
// to 119) were acknowledged. C (120 to 129) has bypassed the journal, and its sync has not ended. D (130 to 139) is in the
// journal. Say that none of them has reached the segment:
//
//	                 100     110     120     130     140
//	after the crash   │ nothing
//	after step 1      │   A   │   B   │ zeros │   D   │
//	after step 4      │   A   │   B   │
//
// Step 1 also records that the log was durable up to 120. D shows no more than that, since its entry says that an earlier
// append was still waiting (journal.Write.Tentative). Step 3 accepts A and B. The zeros begin at 120, which is not below either
// offset, so step 4 cuts there and sets D aside. Had C reached the disk, the log would end at 140: records may survive without
// having been acknowledged. Had B been invalid, Open would fail, since 110 is below 120.

// recovery is the state of one Open.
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

	// expected is what the log should contain, according to its manifest and the disk's offset files.
	expected expectation
	// onDisk is the offset below which the segments are known to be on the disk. rewritten is set if batches above it were written again.
	onDisk    model.Offset
	rewritten bool
	// superseded has the base offsets of segments that were removed or replaced, but whose files are in the directory
	// again. Recovery removes those files.
	superseded []model.Offset
	// faulty has the sealed segments that are not as recorded, and that recovery goes on without.
	faulty []FaultySegment
	// replayFrom is lowered to rebuild a transaction index or leader epochs: batches are then read from this offset at
	// the latest, even if there is a newer producer snapshot.
	replayFrom model.Offset
	// mended is set if faulty indexes are rebuilt. The manifest is then outdated, so Open advances the recovery point.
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

// checkedPoint returns the recovery point that is in force: batches below it are not checked, and an invalid one there is
// damage rather than a torn write.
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

// dropIndexes removes a segment's offset and time indexes, which are then rebuilt from its batches.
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
