package storage

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// tombstoneRemoval says how far compaction may have removed tombstones and transaction markers from the log. Both
// affect earlier records. So a follower whose log ends below that offset cannot continue from there: it would keep
// deleted keys and open transactions (ADR 32).
//
// Invariants: everything below end is committed. The file is updated before this replica removes a tombstone or
// marker. A follower cannot tell what its leader has removed, and counts everything that is missing in the batches.
// It writes the file with its recovery points, since recovery finds the same in the batches above the recovery point.
type tombstoneRemoval struct {
	end   atomic.Int64
	count atomic.Int64 // of removals since the log was opened

	file  sync.Mutex   // held while the file is written
	saved atomic.Int64 // what the file has

	keep atomic.Pointer[keptTombstones] // nil if KeepTombstones was never called
}

type keptTombstones struct {
	copied model.Offset
	until  time.Time
}

// KeepTombstones is like CleanOptions.Copied, for the passes of the cleaner that begin before a time. It replaces the
// previous call.
func (cp *Compactor) KeepTombstones(copied model.Offset, until time.Time) {
	cp.removal.keep.Store(&keptTombstones{copied, until})
}

func (r *tombstoneRemoval) raise(to model.Offset) {
	for end := r.end.Load(); end < int64(to) && !r.end.CompareAndSwap(end, int64(to)); {
		end = r.end.Load()
	}
}

// RemovedTombstones returns the offset below which tombstones and transaction markers may be missing, and a counter
// that changes before a further removal becomes visible to reads.
func (cp *Compactor) RemovedTombstones() (end model.Offset, count int64) {
	count = cp.removal.count.Load()
	return model.Offset(cp.removal.end.Load()), count
}

// compactedEnd returns the offset below which compaction has removed something from a batch, or from
// between it and the batch before, which ends at previous. It returns 0 if nothing is missing.
func compactedEnd(previous model.Offset, b record.Batch) model.Offset {
	switch {
	case b.Count() <= b.LastOffsetDelta():
		return b.NextOffset()
	case b.BaseOffset() > previous:
		return b.BaseOffset()
	}
	return 0
}

// noteCompactedCopy is called before batches are appended from which compaction has removed something below an
// offset. The first call writes the file, which tells recovery that gaps are not corruption.
func (cp *Compactor) noteCompactedCopy(to model.Offset, follower bool) error {
	if !follower {
		to = 1 // a mirror's leader has removed nothing that its followers need, so none has to start over
	}
	cp.removal.raise(to)
	if cp.removal.saved.Load() > 0 {
		return nil
	}
	return cp.saveTombstoneRemoval(to)
}

// saveTombstoneRemoval raises the offset in the file, durably.
func (cp *Compactor) saveTombstoneRemoval(to model.Offset) error {
	cp.removal.file.Lock()
	defer cp.removal.file.Unlock()
	if int64(to) <= cp.removal.saved.Load() {
		return nil
	}
	return cp.writeTombstoneRemoval(to)
}

const removalFormat = "0\n%d\n"

// writeTombstoneRemoval replaces the file. The caller holds removal.file.
func (cp *Compactor) writeTombstoneRemoval(end model.Offset) error {
	l := cp.log
	if err := vfs.WriteFileAtomically(l.fs, l.path(removalFile), fmt.Appendf(nil, removalFormat, int64(end))); err != nil {
		return l.disk.fail("write "+removalFile, err)
	}
	cp.removal.saved.Store(int64(end))
	return nil
}

func readTombstoneRemoval(fs vfs.FS, path string) (end model.Offset, err error) {
	data, err := readFile(fs, path)
	if err != nil {
		return 0, err
	}
	if _, err := fmt.Sscanf(string(data), removalFormat, &end); err != nil || end < 0 {
		return 0, corruptFile(path, "it does not hold a version and an offset")
	}
	return end, nil
}
