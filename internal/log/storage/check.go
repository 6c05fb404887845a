package storage

import (
	"fmt"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/platform/invariants"
)

// checkedMutex is the type of Log.mu. Whatever changes a log ends by releasing that lock, so a check there misses no operation,
// and finds a breach with the culprit still on the stack. Unless invariants are checked, it is a plain sync.RWMutex.
type checkedMutex struct {
	sync.RWMutex
	check func() error // nil while the log is being recovered, and unless invariants are checked
}

// Unlock checks the invariants, and panics only after the lock is free: a deferred call that needs it would hang.
func (m *checkedMutex) Unlock() {
	if m.check != nil {
		defer invariants.Must(m.check())
	}
	m.RWMutex.Unlock()
}

// startChecking is called when recovery has established the invariants, before the log is shared.
func (l *Log) startChecking() {
	if !invariants.Enabled {
		return
	}
	before := l.published
	l.mu.check = func() error {
		if n := l.brokenInvariantLocked(&before); n > 0 {
			return fmt.Errorf("storage: %s breaks invariant %d of doc.go: start %d, end %d, recovery point %d, %d segments, the last at %d, %+v",
				l.tp, n, l.start, l.end, l.saved.recoveryPoint, len(l.segments), l.active().base, l.offsets)
		}
		before = l.published
		return nil
	}
}

// brokenInvariantLocked returns the number of the first invariant in the package's comment that does not hold, or 0. before is
// what readers saw at the last check.
func (l *Log) brokenInvariantLocked(before *published) int {
	if l.closed {
		return 0 // it has given up its files and its place in the queues
	}
	active, sealed, synced := l.active(), l.segments[:len(l.segments)-1], l.offsets.SyncedEnd()
	kept := l.segments[:min(len(before.segments), len(l.segments))]
	holds := [...]bool{
		ascends(l.segments, func(a, b *logSegment) bool { return a.base < b.base }) && l.segments[0].base <= l.start && l.start <= l.end,
		ascends(l.epochs, func(a, b epochEntry) bool { return a.epoch < b.epoch && a.start < b.start }),
		l.saved.recoveryPoint <= synced && l.offsets.End() == l.end,
		synced <= active.base || !l.dirDirty && !l.dirSyncing,
		synced < l.end || active.file == nil || !active.file.writeBuffer.defersBelow(active.size.Load()),
		!slices.ContainsFunc(sealed, func(s *logSegment) bool { return s.file != nil }) && (active.file != nil || !l.needsSyncLocked()),
		l.nextCommit.since.IsZero() || l.queued || l.disk.Err() != nil,
		!l.offsets.ReliesOnJournal() || !l.disk.journal.hasCancelled(l),
		l.generation > before.generation || l.start >= before.start && l.end >= before.end && slices.Equal(kept, before.segments),
	}
	return 1 + slices.Index(holds[:], false)
}

func ascends[T any](all []T, less func(a, b T) bool) bool {
	for i := 1; i < len(all); i++ {
		if !less(all[i-1], all[i]) {
			return false
		}
	}
	return true
}

// defersBelow reports whether some byte below a position is not in the file yet.
func (w *writeBuffer) defersBelow(position int64) bool {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return w.written < min(w.end, position)
}

// hasCancelled reports whether all writes of a log are cancelled.
func (j *diskJournal) hasCancelled(l *Log) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return l.entries.cancelled
}
