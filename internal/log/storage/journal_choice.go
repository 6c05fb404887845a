package storage

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/pacing"
)

// The journal spares an append the sync of its segment, and writes its bytes twice. A sync costs a disk about as much as a
// hundred kilobytes do. So large appends bypass the journal, and so do those of a log that gathers nearly as much between two
// syncs: because it is busy, or because the disk is behind, which then has no bandwidth to spare (ADR 33). What counts as busy
// depends on the limit that the disk has met (disk_limit.go).
const (
	journalAppendBytesMax = 128 << 10
	// A log bypasses the journal while its syncs have worthwhileSyncBytes, or would have.
	worthwhileSyncBytes = 64 << 10
	// A log is busy while it takes more than busyBytes in a recentWindow: 8 MB/s. On a disk that lacks bandwidth, 1 MB/s is enough.
	busyBytes                                 = 1 << 20
	busyBytesWithoutBandwidth                 = busyBytes / 8
	recentWindow              model.Timestamp = 128
)

// recentCount counts something in the current window of time and in the one before.
type recentCount struct {
	window           model.Timestamp
	current, earlier int
}

// add adds to the count, and returns the greater one of the two windows.
func (r *recentCount) add(n int, now model.Timestamp) int {
	switch window := now / recentWindow; window {
	case r.window, r.window - 1: // concurrent appends have read the clock in any order
	case r.window + 1:
		*r = recentCount{window: window, earlier: r.current}
	default:
		*r = recentCount{window: window}
	}
	r.current += n
	return max(r.current, r.earlier)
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
	if !l.disk.journal.enabled.Load() || l.config().Relaxed() || l.name == MetadataLogDir {
		return bypassing
	}
	recent := ae.recentBytes.add(bytes, now)
	remedy := l.disk.limit.remedy()
	busy := remedy == pacing.NoRemedy && recent > busyBytes || remedy == pacing.Bypassing && recent > busyBytesWithoutBandwidth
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

// noteJournalCommitLocked follows how much a sync of its own would have had for the log. That grows when the disk falls behind. It is
// an average, so that one slow commit does not take the log out of the journal: its first sync has to write all its dirty pages.
func (l *Log) noteJournalCommitLocked() {
	l.syncBytes += (l.journaledBytes - l.syncBytes) / 8
	l.journaledBytes = 0
}
