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

// # How an append becomes durable
//
// An append has two moments. When Append returns, its records have offsets and can be read, so followers copy them while this
// disk still works. When Options.Durable reports their end, they survive a power loss, and only then does this replica count
// towards acknowledging them. In between lies one fsync, which many appends share. "Commit" in this package means such a shared
// fsync (a group commit), not that a record is replicated. A topic can waive the fsync; see the exceptions at the end.
//
// There are three write paths (journal_choice.go chooses):
//
//	path       is for                     Append puts the bytes in     durable after an fsync of
//	bypassing  large appends, busy logs   the segment's file           the segment
//	journaled  small appends              the file and the journal     the journal
//	deferred   small, frequent appends    the write buffer and         the journal
//	                                      the journal
//
// Bypassing is the plain way. It costs an fsync for each log, which is made cheaper by zeros that were written ahead, so that
// the file need not grow (zeros_ahead.go). Still, with hundreds of logs that get a few records each, the disk would do nothing
// else. So the logs of a disk share a journal (journal.go): one write and one fsync make all their small appends durable, and
// their segments are synced much later. The price is that the bytes are written twice, which is why large appends bypass it.
//
// Deferring also saves the system call that writes the segment: the write buffer gathers about 64 KiB in memory first, and
// serves readers meanwhile. Even a kill of the process loses that memory. It does no harm, since the next start writes the
// journal to the segments again.
//
// The journal may refuse an append, for example when it is full (tryJournalLocked). That append then bypasses it, wherever its
// bytes are: a sync of a segment empties the write buffer first.
//
// So a log has two sources of durability, which finish in any order. Recovery ends a log at its first hole, so
//
//	a record is durable when it, and every record before it, is synced in its segment or in the journal.
//
// durability.Offsets applies that rule. Here is a log that is synced up to offset 100, and gets four appends of ten records:
//
//	                                                        end  synced  journaled  durable
//	1. A is journaled                                       110    100      100       100
//	2. B follows at once, and is deferred                   120    100      100       100
//	3. the journal commits A, B and other logs' appends     120    100      120       120
//	4. C bypasses the journal; a sync of the segment begins 130    100      120       120
//	5. D goes to the journal, which commits it              140    100      140       120
//	6. the sync of step 4 ends                              140    130      140       140
//	7. the journal's file is full: the segment is synced    140    140      140       140
//
// After step 3, A and B are acknowledged, although the segment on the disk may have neither. After step 5, D is safe but not
// durable: a power loss could tear C, and recovery would then cut off D too (recover.go goes on from there). The sync in step 6
// counts only up to 130, where the log ended when it began. Step 7 acknowledges nothing. It lets the journal forget.
//
// Who does the work:
//
//   - The appending goroutine writes, and then asks for a commit (publish). It does not wait for it.
//   - One goroutine of the disk commits the journal (Disk.serveJournal).
//   - syncsAtOnce goroutines each take the log that has waited longest, and sync it (Log.commit): sealed segments that are not
//     synced yet, the active one, and the directory if a segment is new. If very many logs wait, one sync of the file system
//     serves them all (commit_volume.go).
//
// No timer gathers appends, since it would delay a lone producer every time. A commit begins at once, and what arrives during
// it shares the next one. So commits grow with the load by themselves. Only on a disk that has met a limit of operations do the
// journal's commits keep a distance (disk_limit.go).
//
// There are two exceptions. If flush.messages or flush.ms relax a log (Config.Relaxed), its appends bypass the journal, and
// count as durable as soon as they are written. And if a write or an fsync fails, the disk is fenced (see Disk): no commit
// begins any more, and the appends of the failed one are never reported.

// commitState tracks how much of a log is durable, and what waits for a sync. Log.mu guards everything but the atomics.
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
	syncBytes       int64      // how much recent commits had of the log's appends
	journaledBytes  int64      // what has gone to the journal since its last commit
	dirty           dirtyEnd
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
// their segment. The copy to the journal and the new end share one hold of mu, so the journal's commit cannot report
// records that the log does not have yet.
func (l *Log) publish(s *logSegment, r batchRun, forJournal bool, now model.Timestamp) {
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
	l.recent.Move(now, l.end)
	l.end = end
	l.offsets.Appended(end, added)
	commit, tell := !added, false
	dirty := (added || c.Relaxed()) && l.dirty.add(bytes)
	if c.Relaxed() {
		// The records count as durable now. The disk's goroutine says so, since the caller holds locks.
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
	if dirty {
		l.disk.dirty.add(l)
	}
	if tell {
		l.disk.report.add(l)
	}
	if due {
		l.disk.advancing.add(l)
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

// takeUnsyncedLocked returns everything written until now. Later appends belong to the next commit, even if they reach the
// file before the fsync does: nobody could tell which of them it has covered.
func (l *Log) takeUnsyncedLocked() unsynced {
	u := unsynced{sealed: l.sealedDirty, dir: l.dirDirty, end: l.end, commitSize: l.nextCommit}
	if l.offsets.SyncedEnd() < l.end {
		s := l.active()
		u.active, u.base, u.size = s.file.acquire(), s.base, s.size.Load()
	}
	if u.appends > 0 {
		l.syncs.Add(1)
		// The peak fades by an eighth with each sync, so one small sync does not send a busy log back to the journal.
		l.syncBytes = max(u.bytes, l.syncBytes-l.syncBytes/8)
	}
	l.sealedDirty, l.dirDirty, l.unsyncedCount, l.nextCommit, l.dirty.bytes = nil, false, 0, commitSize{}, 0
	l.dirSyncing = u.dir
	return u
}

// sync syncs the files, and then the directory with their names. A segment counts only when its name is durable too: a crash
// that loses the name loses the content, and recovery then removes the later segments.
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

// commit makes everything durable that was appended before it began. It holds neither write nor mu during the sync, so appends
// and reads go on.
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
			l.disk.limit.committed(took, u.bytes)
		}
	}
	l.endCommit(u, some)
}

// beginCommit returns what has to be synced; some is false if there is nothing. The caller holds
// syncing, and calls endCommit.
func (l *Log) beginCommit() (u unsynced, some bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disk.scheduler.beginCommit()
	l.queued, l.committing = false, true // an append from now on asks for another commit
	if l.closed || l.disk.Err() != nil { // after a failed sync, the success of another one would prove nothing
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
	l.disk.scheduler.endCommit(u.since)
	l.syncing.Unlock() // before the report: its receiver may wait for a lock whose holder is truncating this log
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

// Flush waits until everything appended so far is synced in the segments. That is more than durable: the journal does not
// count, and neither do relaxed settings.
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
