package storage

import (
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Compactor owns the compaction of a log: its passes (compact.go), the swapping of segments (compact_swap.go), and how far the log is
// compacted. All exported methods may be called concurrently.
//
// Invariants:
//
//   - No record is left that one below cleanedTo has replaced. cleanedTo is durably lowered before such a record can come back.
//   - No record at or above max(cleanedTo, changed.end) has replaced another, or was changed, on this replica (compact_mark.go).
//   - No tombstone or marker is missing at or above removal.end (tombstones.go).
//   - Only sealed segments below the durable recovery point are replaced, since recovery allows gaps only there.
type Compactor struct {
	log *Log

	// running is held during a pass and during each step of a repair, so that there is one at a time.
	running     jobLock
	interrupted bool        // the last pass has ended with ErrCleanStopped; running guards it
	stopping    atomic.Bool // the log is being closed: a pass has to stop

	cleanedTo model.Offset // changed under Log.maintenance and Log.mu
	changed   compactionMark
	removal   tombstoneRemoval
}

// Compactor returns what compacts the log.
func (l *Log) Compactor() *Compactor { return &l.compactor }

// CleanedTo returns the offset up to which the log is compacted: any record below it may have replaced an older record
// with the same key. If the cleaner is compacting the log, CleanedTo waits until that pass ends.
func (cp *Compactor) CleanedTo() model.Offset {
	cp.running.Lock()
	defer cp.running.Unlock()
	cp.log.mu.RLock()
	defer cp.log.mu.RUnlock()
	return cp.cleanedTo
}

// CompactedTo returns an upper bound of the records that may have replaced earlier ones. Unlike CleanedTo it does not wait for the
// cleaner, and covers the passes that a crash has kept from being recorded.
func (cp *Compactor) CompactedTo() model.Offset {
	l := cp.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.config().Compact {
		return l.active().base
	}
	return cp.cleanedTo
}

// Compacted reports whether the log is compacted, or once was.
func (cp *Compactor) Compacted() bool { return cp.CompactedTo() > 0 || cp.log.config().Compact }

// Compaction says how far a log is compacted. It is zero for a log that is not.
type Compaction struct {
	Cleaned model.Offset // no record is left that one below this offset has replaced
	Removed model.Offset // tombstones and markers may be missing below it
	Changed model.Offset // the cleaner has changed nothing from here on
}

func (cp *Compactor) compaction() Compaction {
	l := cp.log
	if !cp.Compacted() {
		return Compaction{}
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	removed := model.Offset(cp.removal.end.Load())
	return Compaction{Cleaned: cp.cleanedTo, Removed: removed, Changed: max(cp.cleanedTo, removed, cp.changed.end)}
}

// forgetFrom durably forgets that the log was compacted from an offset on, before the records
// there are replaced. Otherwise the cleaner would take their successors for clean, and remove a
// tombstone without the records that it deletes. The caller holds maintenance and write.
func (cp *Compactor) forgetFrom(end model.Offset) error {
	l := cp.log
	l.mu.Lock()
	lower := end < cp.cleanedTo
	cp.cleanedTo, cp.changed.end = min(cp.cleanedTo, end), min(cp.changed.end, end)
	l.truncations++
	l.mu.Unlock()
	if lower {
		if err := l.disk.lowerCleaned(l.tp, end); err != nil {
			return err
		}
	}
	if cp.changed.saved > end {
		if err := cp.saveMark(); err != nil {
			return err
		}
	}
	cp.removal.file.Lock()
	defer cp.removal.file.Unlock()
	cp.removal.end.Store(min(cp.removal.end.Load(), int64(end)))
	if int64(end) >= cp.removal.saved.Load() {
		return nil
	}
	return cp.writeTombstoneRemoval(end)
}

// cleanAgainFrom durably has the next pass of the cleaner begin at an offset, since records may be back there that later ones replace.
// The caller holds maintenance, and writes the manifest.
func (cp *Compactor) cleanAgainFrom(from model.Offset) error {
	l := cp.log
	before := cp.cleanedTo
	if err := cp.raiseMark(before); err != nil {
		return err
	}
	l.mu.Lock()
	cp.cleanedTo = min(before, max(from, 1)) // 0 would say that the log was never compacted
	l.mu.Unlock()
	if before <= from {
		return nil
	}
	l.saved.manifest.Cleaned = min(l.saved.manifest.Cleaned, cp.cleanedTo)
	return l.disk.lowerCleaned(l.tp, cp.cleanedTo)
}

// save writes what a recovery point has to keep and only memory has. The caller holds maintenance.
func (cp *Compactor) save() error {
	if err := cp.saveTombstoneRemoval(model.Offset(cp.removal.end.Load())); err != nil {
		return err
	}
	return cp.saveMark()
}
