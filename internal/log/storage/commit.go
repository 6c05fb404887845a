package storage

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/durability"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// commitState tracks how much of a log is durable, and what waits for a sync. "Commit" in this package means a group
// commit to the disk, not a replicated record. Log.mu guards everything but the atomics.
//
// Invariant: savedState.recoveryPoint ≤ synced ≤ stable ≤ end, where stable is what a power loss leaves (stableEndLocked). Without
// relaxation (Config.Relaxed) durableEnd follows stable; with it, end.
type commitState struct {
	// syncing is held while the log's files are synced, so that truncating and
	// closing wait for a sync under way. Order: write, syncing, mu.
	syncing sync.Mutex

	offsets durability.Offsets

	queued          bool       // the log is in Disk.commit's queue, or will be after the current commit
	committing      bool       // a commit is under way
	inReportQueue   bool       // the log is in Disk.report's queue
	unreported      bool       // the durable end has grown, and Options.Durable was not called yet
	sealedDirty     []*handle  // sealed segments that are not synced yet, oldest first
	dirDirty        bool       // a segment's name is not durable, and no sync under way includes it
	dirSyncing      bool       // a sync under way includes it
	removalUnsynced bool       // segments before the first may come back after a crash
	unsyncedCount   int64      // records since the last sync, for flush.messages
	nextCommit      commitSize // what the next commit makes durable
	syncBytes       int64      // the most that a recent sync had of appends that bypassed the journal
	journaledBytes  int64      // what has gone to the journal since the last sync
	flushTimer      *time.Timer
	syncEnded       chan struct{} // closed when a sync ends; nil if nobody waits

	eviction evictionState
	appended appendRate

	transactional atomic.Bool  // there may be transactions
	committedTo   atomic.Int64 // a high watermark that LastStableOffset was asked with
	syncs         atomic.Int64 // syncs of appends that have bypassed the journal
}

// DurableEnd returns the end (exclusive) of what counts as durable: what is synced, or what is
// written if flush.messages or flush.ms relax that.
func (l *Log) DurableEnd() model.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.offsets.DurableEnd()
}

// publish makes written records readable, and has them synced: by the journal if they suit it and it has room, otherwise in
// their segment.
func (l *Log) publish(s *logSegment, r batchRun, forJournal bool) {
	bytes, end := int64(len(r.batches)), r.last+1
	l.mu.Lock()
	// The settings are read under the lock: after a change SetConfig takes it, to sync what was
	// written under relaxed settings.
	c := l.config()
	added := forJournal && !c.Relaxed() && l.tryJournalLocked(s, r.batches, end)
	if !added {
		l.noteBypassLocked(bytes, end, c)
	}
	l.noteAppended(bytes)
	due := l.saved.addUncheckedLocked(bytes)
	s.size.Add(bytes)
	l.end = end
	l.offsets.Appended(end, added)
	commit, tell := !added || l.journaledBytes >= writeBehindBytes, false
	if c.Relaxed() {
		tell = !l.inReportQueue
		l.inReportQueue = true
		commit = c.FlushMessages > 1 && c.FlushMessages != never && l.unsyncedCount >= c.FlushMessages
		l.flushLaterLocked(c)
	}
	commit = commit && l.queueLocked()
	l.mu.Unlock()
	if commit {
		l.disk.commit.add(l)
	}
	if added {
		signal(l.disk.journal.wake)
	}
	if tell {
		l.disk.report.add(l)
	}
	if due {
		l.disk.checkpointing.add(l)
	}
}

// noteBypassLocked counts an append that only a sync of its segment makes durable.
func (l *Log) noteBypassLocked(bytes int64, end model.Offset, c *Config) {
	l.unsyncedCount += int64(end - l.end)
	if l.nextCommit.since.IsZero() && !c.Relaxed() {
		l.nextCommit.since = time.Now()
	}
	l.nextCommit.appends++
	l.nextCommit.bytes += bytes
}

// flushLaterLocked starts the timer for flush.ms, unless it runs.
func (l *Log) flushLaterLocked(c *Config) {
	if c.FlushInterval <= 0 || c.FlushInterval == never || l.flushTimer != nil {
		return
	}
	l.flushTimer = time.AfterFunc(c.FlushInterval, l.requestSync)
}

// queueLocked requests a commit, and reports whether the caller has to queue the log. During a commit the log is not
// queued, because another committer would take it and block; endCommit queues it.
func (l *Log) queueLocked() bool {
	if l.queued || l.closed {
		return false
	}
	l.queued = true
	return !l.committing
}

// requestSync queues the log for a sync.
func (l *Log) requestSync() {
	l.mu.Lock()
	if l.flushTimer != nil {
		l.flushTimer.Stop()
		l.flushTimer = nil
	}
	add := l.queueLocked()
	l.mu.Unlock()
	if add {
		l.disk.commit.add(l)
	}
}

// unsynced lists the files that one commit has to sync.
type unsynced struct {
	sealed []*handle
	active *handle
	base   model.Offset // of active's segment
	size   int64        // of its batches
	dir    bool
	end    model.Offset
	commitSize
}

// takeUnsyncedLocked returns everything written until now. Later appends belong to the next
// commit.
func (l *Log) takeUnsyncedLocked() unsynced {
	u := unsynced{sealed: l.sealedDirty, dir: l.dirDirty, end: l.end, commitSize: l.nextCommit}
	if l.offsets.SyncedEnd() < l.end {
		s := l.active()
		u.active, u.base, u.size = s.file.acquire(), s.base, s.size.Load()
	}
	if u.appends > 0 {
		l.syncs.Add(1)
		l.syncBytes = max(u.bytes, l.syncBytes-l.syncBytes/8)
	}
	l.sealedDirty, l.dirDirty, l.unsyncedCount, l.nextCommit, l.journaledBytes = nil, false, 0, commitSize{}, 0
	l.dirSyncing = u.dir
	return u
}

// sync syncs the files, and then the directory with their names. A segment counts only when its
// name is durable too.
func (u *unsynced) sync(fs vfs.FS, dir string) error {
	for _, h := range u.sealed {
		if err := h.Sync(); err != nil { // not SyncData, since sealing may have made the file shorter
			return fmt.Errorf("sync sealed segment: %w", err)
		}
	}
	if u.active != nil {
		if err := u.active.SyncData(); err != nil {
			return fmt.Errorf("sync segment: %w", err)
		}
	}
	if u.dir {
		if err := fs.SyncDir(dir); err != nil {
			return fmt.Errorf("sync directory: %w", err)
		}
	}
	return nil
}

func (u *unsynced) release() {
	for _, h := range u.sealed {
		h.release()
	}
	if u.active != nil {
		u.active.release()
	}
}

// commit makes everything durable that was appended before it began.
func (l *Log) commit() {
	l.syncing.Lock()
	u, some := l.beginCommit()
	if some {
		began := l.disk.progress.begin()
		err := u.sync(l.fs, l.dir)
		if took := l.disk.progress.end(began); err != nil {
			_ = l.disk.fail("sync "+l.tp.String(), err) // waiters get the error of the fence
			some = false
		} else {
			l.disk.commits.observe(u.commitSize, took)
		}
	}
	l.endCommit(u, some)
}

// beginCommit returns what has to be synced; some is false if there is nothing. The caller holds
// syncing, and calls endCommit.
func (l *Log) beginCommit() (u unsynced, some bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disk.cold.beginCommit()
	l.queued, l.committing = false, true
	if l.closed || l.disk.Err() != nil {
		return unsynced{}, false
	}
	return l.takeUnsyncedLocked(), true
}

// endCommit reports what has been synced, releases syncing, and queues the log again if more has
// been appended.
func (l *Log) endCommit(u unsynced, synced bool) {
	grown, end := false, model.NoOffset
	if synced {
		l.mu.Lock()
		grown = l.noteSyncedLocked(u.end)
		end = l.offsets.DurableEnd()
		l.mu.Unlock()
		l.evictFollowerPages(&u)
	}
	u.release()
	l.disk.cold.endCommit(u.since)
	l.syncing.Unlock()
	if grown {
		report([]logEnd{{l, end}})
	}
	l.mu.Lock()
	l.committing = false
	again := l.queued
	l.mu.Unlock()
	if again {
		l.disk.commit.add(l)
	}
}

// noteSyncedLocked takes note of a sync that has succeeded, and reports whether the durable end has grown. The caller has held
// syncing since takeUnsyncedLocked, so no truncation has given end another meaning.
func (l *Log) noteSyncedLocked(end model.Offset) (grown bool) {
	l.dirSyncing = false
	if l.syncEnded != nil {
		close(l.syncEnded)
		l.syncEnded = nil
	}
	return l.offsets.Synced(end)
}

// Flush waits until everything appended so far is synced in the segments.
func (l *Log) Flush(ctx context.Context) error {
	l.mu.RLock()
	want := l.end
	l.mu.RUnlock()
	for {
		l.mu.Lock()
		if l.closed {
			l.mu.Unlock()
			return fmt.Errorf("flush %s: %w", l.tp, ErrClosed)
		}
		if l.offsets.SyncedEnd() >= min(want, l.end) { // l.end is less after a truncation
			l.mu.Unlock()
			return l.disk.Err()
		}
		if l.syncEnded == nil {
			l.syncEnded = make(chan struct{})
		}
		changed := l.syncEnded
		l.mu.Unlock()
		l.requestSync()
		select {
		case <-changed:
		case <-l.disk.fenced:
			return fmt.Errorf("flush %s: %w", l.tp, l.disk.Err())
		case <-ctx.Done():
			return fmt.Errorf("flush %s: %w", l.tp, ctx.Err())
		}
	}
}

// syncAll makes everything durable at once, for operations other than appends. The caller holds
// syncing.
func (l *Log) syncAll() error {
	// A sync may have failed while the caller waited for syncing. Linux reports that once, so this one would succeed
	// although the records are not on the disk.
	if err := l.disk.Err(); err != nil {
		return err
	}
	l.mu.Lock()
	u := l.takeUnsyncedLocked()
	l.mu.Unlock()
	defer u.release()
	if err := u.sync(l.fs, l.dir); err != nil {
		return l.disk.fail("sync "+l.tp.String(), err)
	}
	l.mu.Lock()
	grown := l.noteSyncedLocked(u.end)
	l.mu.Unlock()
	if grown {
		l.reportLater()
	}
	l.evictFollowerPages(&u)
	return nil
}
