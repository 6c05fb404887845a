package storage

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
)

// The journal spares an append the sync of its segment, and writes its bytes twice. A sync costs a disk about as much as a
// hundred kilobytes do. So large appends bypass the journal, and so do those of a log that gathers nearly as much between two
// syncs: because it is busy, or because the disk is behind, which then has no bandwidth to spare (ADR 33).
const (
	journalAppendBytesMax = 128 << 10
	// A log that has bypassed the journal goes on doing so while its syncs have worthwhileSyncBytes.
	worthwhileSyncBytes = 64 << 10
	// A log is busy while it takes more than busyBytes in a recentWindow: 8 MB/s. If no more than fewLogs are written, their own
	// syncs run side by side, and are faster than the journal from an eighth of that on.
	busyBytes                    = 1 << 20
	fewLogs                      = 4
	recentWindow model.Timestamp = 128
	// writeBehindBytes is how much a log may have in the journal alone before its segment is synced in the background. Commits
	// of the journal would wait for the disk while a checkpoint writes many megabytes at once.
	writeBehindBytes = 1 << 20
)

// recentCount counts something in the current window of time and in the one before.
type recentCount struct {
	window           model.Timestamp
	current, earlier int
}

// add adds to the count, and returns the greater one of the two windows. first is set if a window has begun.
func (r *recentCount) add(n int, now model.Timestamp) (count int, first bool) {
	switch window := now / recentWindow; window {
	case r.window, r.window - 1: // concurrent appends have read the clock in any order
	case r.window + 1:
		*r, first = recentCount{window: window, earlier: r.current}, true
	default:
		*r, first = recentCount{window: window}, true
	}
	r.current += n
	return max(r.current, r.earlier), first
}

// writePath says how an append reaches the disk.
type writePath int

const (
	bypassing writePath = iota // it is written to its segment, which is synced
	journaled                  // it is written to its segment, and copied to the journal
	deferred                   // it is copied to the journal, and waits in the write buffer for more appends
)

// choosePath returns the path that suits an append. The caller holds write.
//
// The metadata log never uses the journal: that has secrets, in a directory of their own, and is needed to learn whether the journal may be
// used.
func (ae *activeEnd) choosePath(bytes int, now model.Timestamp) writePath {
	l := ae.log
	j := &l.disk.journal
	if !j.enabled.Load() || l.config().Relaxed() || l.name == MetadataLogDir {
		return bypassing
	}
	recent, first := ae.recentBytes.add(bytes, now)
	if first {
		j.mu.Lock()
		logs, _ := j.recentLogs.add(1, now)
		j.manyLogs.Store(logs > fewLogs)
		j.mu.Unlock()
	}
	busy := recent > busyBytes || recent > busyBytes/8 && !j.manyLogs.Load()
	switch {
	case busy || bytes >= journalAppendBytesMax || l.disk.space.full.Load() != nil:
		return bypassing
	case recent == bytes || bytes > bufferAppendBytesMax: // few appends would share its write
		return journaled
	}
	return deferred
}

// tryJournalLocked adds an append that suits the journal to it, and reports whether it has. It does not while the segment's name
// is not durable, since a replay creates no files; nor if an earlier append waits for a sync that will include this one anyway; nor
// while the log's own syncs are worthwhile.
func (l *Log) tryJournalLocked(s *logSegment, batches []byte, end model.Offset) bool {
	if l.dirDirty || l.dirSyncing || l.queued && l.nextCommit.appends > 0 || l.syncBytes >= worthwhileSyncBytes {
		return false
	}
	w := journal.Write{Log: l.name, Segment: s.base, Position: s.size.Load(), Batches: batches, Tentative: l.offsets.WaitsForSync()}
	if !l.disk.journal.add(l, w, end) {
		l.disk.commits.lastOverflow.Store(time.Now().UnixNano())
		l.disk.commits.journalOverflows.Add(1)
		return false
	}
	l.journaledBytes += int64(len(batches))
	return true
}
