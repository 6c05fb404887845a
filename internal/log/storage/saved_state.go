package storage

import (
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
)

// savedPoints has the offsets that a log keeps across a restart. The manifest and the ledger store it as it is, and Kafka's three
// offset files have one field each.
type savedPoints struct {
	Start    model.Offset // the log start offset
	Recovery model.Offset // nothing below needs to be checked after a crash
	Cleaned  model.Offset // how far the cleaner has come
}

// savedState owns what a log has recorded about itself: its manifest, its recovery point, and the steps that advance them
// (recovery_point.go, manifest_write.go). The files of the log directory get their part from update.
//
// Invariants:
//
//   - recoveryPoint is at most the synced end. It rises only after the manifest that lists everything below it is durable, and is durably lowered
//     before a record below it is removed.
//   - Whatever a crash leaves has at least what manifest lists.
//   - revision is that of the manifest in the file. It only grows.
//   - While cutting is set, the ledger learns nothing new about the log.
type savedState struct {
	log *Log

	// Log.maintenance guards these.
	manifest   manifest
	incomplete bool // the next recovery point has something to add although no record was appended

	// Log.write guards these.
	nextRecoveryPoint model.Offset // the offset whose snapshot advanceRecoveryPoint is about to write, or 0
	raising           int          // how many callers have raised the start offset, and wait until that is durable

	// Log.mu guards these.
	recoveryPoint  model.Offset
	revision       int64
	cutting        bool  // the log is being truncated or started over: between beginCut and endCut
	uncheckedBytes int64 // how much recovery would have to check; it may be too much after a truncation
	advanceQueued  bool  // the log is in Disk.advancing's queue

	rollQueued atomic.Bool // the log is in Disk.rolled
}

// RecoveryPoint returns the offset below which nothing needs to be checked after a crash.
func (l *Log) RecoveryPoint() model.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.saved.recoveryPoint
}

// update brings the log directory's record of the log up to date. It may be called in the middle of any change to the log.
func (st *savedState) update(r *logRecord) {
	l := st.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	points := savedPoints{Start: l.start, Recovery: st.recoveryPoint, Cleaned: l.compactor.cleanedTo}
	if !st.cutting {
		r.ledger = ledgerEntry{Revision: st.revision, savedPoints: points, Synced: l.offsets.SyncedEnd()}
	}
	// Kafka's file omits a start that the first segment's name gives. That name is not enough while it may be lost in a crash, or
	// while removed segments may come back. Therefore each of these flags stays set until the directory's sync has returned, and
	// dropOldest sets removalUnsynced together with the new first segment.
	if l.start <= l.segments[0].base && !l.dirDirty && !l.dirSyncing && !l.removalUnsynced {
		points.Start = 0
	}
	r.kafka, r.listed = points, true
}

// lowerRecoveryPoint durably lowers the recovery point, so that recovery checks everything above it.
func (st *savedState) lowerRecoveryPoint(to model.Offset) error {
	l := st.log
	l.mu.Lock()
	lower := to < st.recoveryPoint
	st.recoveryPoint = min(st.recoveryPoint, to)
	l.mu.Unlock()
	if !lower {
		return nil
	}
	return l.disk.lowerRecoveryPoint(l.tp, to)
}

// isQuickToCheck reports whether checking all of a log costs less than advancing its recovery point, and
// where checking would begin.
func (st *savedState) isQuickToCheck() (from model.Offset, quickly bool) {
	l := st.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.segments) != 1 || l.closed {
		return 0, false
	}
	s := l.segments[0]
	return s.base, s.size.Load() < l.disk.uncheckedBytesMax
}
