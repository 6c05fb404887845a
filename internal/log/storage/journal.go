package storage

import (
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
)

const (
	// journalFileBytesMax is the size at which a journal's file is full. With larger files the segments are synced less often,
	// and a start after a crash takes longer. On a small volume a file takes at most a journalVolumeShare-th.
	journalFileBytesMax = 128 << 20
	journalVolumeShare  = 64
	// journalCommitBytesMax limits what waits in memory for the journal's next commit.
	journalCommitBytesMax = 8 << 20
	// allSegments as the bound of a cancellation voids all writes of a log.
	allSegments = model.Offset(math.MaxInt64)
)

// diskJournal is the redo log that the logs of a disk share (ADR 33); the top of commit.go says which appends use it. An entry
// is no more than "these bytes belong at this position of this segment". So readers, indexes and recovery need not know the
// journal: after a crash its entries are written to the segments again, before any log is opened (journal_replay.go).
//
// Appends gather in memory, in the next commit. A commit becomes one frame in the journal's file. The frames of one file are a
// generation. When the file is full, a new generation begins in the other file, the segments that the old one covers are synced,
// and it is retired, which means that it is never replayed. That is a rotation of the journal (journal_rotation.go). Advancing a
// recovery point does the like for one log: it syncs what recovery would otherwise have to check and rebuild.
//
// Invariants:
//
//   - What a log has reported as durable is in its synced files, or in a synced frame of a generation that is not retired. This
//     ends when the log is deleted.
//   - Replaying a write that was not cancelled changes nothing that matters: its segment still has the same name, and these
//     bytes at this position, or the file is gone. So whoever truncates, replaces or renames segments, or closes the log, first
//     cancels its writes durably (Log.leaveJournal). Otherwise a follower that truncates to offset 110 and gets other records
//     would find the old ones written over them after a crash.
//
// An append never waits for room in the journal, but bypasses it. So a rotation that lags costs speed, and stops nobody.
type diskJournal struct {
	enabled atomic.Bool
	// wake has capacity 1: the next commit has entries. used has capacity 1: a generation has got its first entry. filled has
	// capacity 1: the generation or the disk is full.
	wake, used, filled chan struct{}

	rotating jobLock // is held during a rotation; taken before Log.syncing

	// writing is held during a commit, until its logs know what is durable. Order: Log.syncing, writing, Log.mu, mu.
	writing sync.Mutex
	writer  *journal.Writer
	spare   journalCommit // the memory of the last commit, for the one after the next

	mu sync.Mutex // guards the rest, and each log's journalEntries
	// next is the commit that appends join, and commits its number.
	next    journalCommit
	commits uint64
	// generation is the number of the generation that next belongs to, and oldest that of the oldest one that is not retired.
	generation, oldest uint64
	logs               []*Log // those with writes in the generation
	bytes, bytesMax    int64  // of the generation
}

// journalCommit is what one sync of the journal makes durable.
type journalCommit struct {
	entries []byte
	ends    []logEnd // where each log's appends end
	cancels bool     // there is a cancellation among the entries
	commitSize
}

// journalEntries says where a log has writes in the journal. diskJournal.mu guards it.
type journalEntries struct {
	generation uint64 // the last one with a write
	cancelled  bool   // all writes are cancelled
	commit     uint64 // the last one with a write
	index      int    // in that commit's ends
}

func (j *diskJournal) init(d *Disk) {
	j.wake, j.used, j.filled = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
	j.rotating.scheduler = &d.scheduler
	j.writer = journal.NewWriter(d.fs, d.dir)
	j.commits, j.generation, j.oldest, j.bytesMax = 1, 1, 1, journalFileBytesMax
}

// EnableJournal lets appends use the journal from now on. ReplayJournal has to come first.
func (d *Disk) EnableJournal() {
	j := &d.journal
	if j.enabled.Load() {
		return
	}
	if usage, err := d.fs.Usage(d.dir); err == nil && usage.TotalBytes > 0 {
		j.mu.Lock()
		j.bytesMax = min(j.bytesMax, int64(usage.TotalBytes/journalVolumeShare))
		j.mu.Unlock()
	}
	j.enabled.Store(true)
}

// add copies an append that ends at an offset to the next commit, and reports whether there was room. The caller holds the
// log's mu, and wakes the journal afterwards.
func (j *diskJournal) add(l *Log, w journal.Write, end model.Offset) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	// A full generation cannot end while the one before is not retired, since there are only two files. Otherwise it is about to
	// end, and may grow by an eighth meanwhile.
	if j.bytes >= j.bytesMax && (j.oldest < j.generation || j.bytes >= j.bytesMax+j.bytesMax/8) ||
		len(j.next.entries) >= journalCommitBytesMax {
		return false
	}
	c, e := &j.next, &l.entries
	j.setEntriesLocked(journal.AppendWrite(c.entries, w))
	if c.appends == 0 {
		c.since = time.Now()
	}
	c.appends++
	c.bytes += int64(len(w.Batches))
	if e.commit != j.commits { // the log's first append in this commit; only the end of its last one is reported
		e.commit, e.index = j.commits, len(c.ends)
		c.ends = append(c.ends, logEnd{log: l})
	}
	c.ends[e.index].end = end
	if e.generation != j.generation { // the log has to be synced before this generation is retired
		j.logs = append(j.logs, l)
	}
	e.generation, e.cancelled = j.generation, false
	return true
}

// setEntriesLocked replaces the next commit's entries by longer ones, and asks for a rotation if one is due.
func (j *diskJournal) setEntriesLocked(entries []byte) {
	before := j.bytes
	if len(j.next.entries) == 0 {
		j.bytes += journal.FrameHeaderBytes
	}
	j.bytes += int64(len(entries) - len(j.next.entries))
	j.next.entries = entries
	if before == 0 {
		signal(j.used)
	}
	if before < j.bytesMax && j.bytes >= j.bytesMax {
		signal(j.filled)
	}
}

// hasWritesLocked reports whether a replay might write to a log's segments.
func (j *diskJournal) hasWritesLocked(l *Log) bool {
	return l.entries.generation >= j.oldest && !l.entries.cancelled
}

func (j *diskJournal) hasWrites(l *Log) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.hasWritesLocked(l)
}

// takeLocked returns the next commit, and begins another in the memory of the last, so that a busy journal allocates nothing.
// The caller also holds writing, so the last one is no longer in use.
func (j *diskJournal) takeLocked() journalCommit {
	c := j.next
	j.next, j.spare = journalCommit{entries: j.spare.entries[:0], ends: j.spare.ends[:0]}, c
	j.commits++
	select {
	case <-j.wake: // it was for these entries; an empty commit must not take the turn of another (diskLimit)
	default:
	}
	return c
}

// serveJournal commits the journal whenever it has entries, until done is closed, and then once more for those that are left.
func (d *Disk) serveJournal(done <-chan struct{}) {
	var grown []logEnd
	for stopping := false; !stopping; {
		select {
		case <-d.journal.wake:
			d.limit.awaitCommit()
		case <-done:
			stopping = true
		}
		grown = d.commitJournal(grown[:0])
		report(grown)
		clear(grown)
		runtime.Gosched() // the responses go out before the next commit can hold this processor (docs/adr/0025)
		d.maybeCheckSpace()
	}
}

// commitJournal makes all entries durable that were added before, unless the disk is fenced. It adds the logs whose durable
// end has grown to grown, for the caller to report.
func (d *Disk) commitJournal(grown []logEnd) []logEnd {
	j := &d.journal
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	c := j.takeLocked()
	j.mu.Unlock()
	return d.writeJournal(&c, grown)
}

// writeJournal writes and syncs a commit, and tells its logs. The caller holds writing until they all know. So they learn of
// commits in order, and a truncation, which commits a cancellation first, is not followed by news of the records that it removes.
func (d *Disk) writeJournal(c *journalCommit, grown []logEnd) []logEnd {
	defer clear(c.ends)
	if len(c.entries) == 0 || d.Err() != nil {
		return grown
	}
	d.scheduler.beginCommit()
	began := d.progress.begin()
	err := d.journal.writer.Commit(c.entries)
	if err == nil && c.cancels {
		// Segments are about to change. A copy of the journal without this frame has to be recognized as incomplete, or its
		// replay would write the cancelled bytes.
		err = d.journal.writer.Pin()
	}
	took := d.progress.end(began)
	d.scheduler.endCommit(c.since)
	if err != nil {
		_ = d.fail("commit the journal", err) // waiters get the error of the fence
		return grown
	}
	d.commits.observe(c.commitSize, took)
	d.limit.committed(took, c.bytes)
	d.commits.journalBytes.Add(int64(journal.FrameHeaderBytes + len(c.entries)))
	for _, e := range c.ends {
		l := e.log
		l.mu.Lock()
		l.noteJournalCommitLocked()
		if !l.closed && l.offsets.Journaled(e.end) { // a log that was deleted meanwhile acknowledges nothing
			grown = append(grown, logEnd{l, l.offsets.DurableEnd()})
		}
		l.mu.Unlock()
	}
	return grown
}

// cancelJournalWrites durably voids the logs' writes to segments whose base is less than below. Those segments have to be
// synced or deleted, and must get no appends meanwhile. It costs nothing if the journal has no writes of the logs.
func (d *Disk) cancelJournalWrites(below model.Offset, logs ...*Log) error {
	j, some := &d.journal, false
	j.mu.Lock()
	for _, l := range logs {
		if j.hasWritesLocked(l) {
			j.setEntriesLocked(journal.AppendCancel(j.next.entries, l.name, below))
			l.entries.cancelled, j.next.cancels, some = below == allSegments, true, true
		}
	}
	j.mu.Unlock()
	if !some {
		return nil
	}
	reportLater(d.commitJournal(nil)) // the caller may hold locks that Options.Durable needs
	return d.Err()
}

// leaveJournal syncs a log that has writes in the journal, and cancels them. Afterwards no commit of the journal that is under
// way concerns the log. The caller holds write and syncing.
func (l *Log) leaveJournal() error {
	if !l.disk.journal.hasWrites(l) {
		return nil
	}
	if err := l.syncAll(); err != nil {
		return err
	}
	return l.disk.cancelJournalWrites(allSegments, l)
}
