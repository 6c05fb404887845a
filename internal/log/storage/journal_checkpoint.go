package storage

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/log/journal"
)

// A checkpoint of the journal syncs journalSyncsAtOnce logs at a time, and then pauses, so that commits keep most of the disk
// and of its allowance of writes.
const (
	journalSyncsAtOnce = 4
	journalSyncPause   = 8 * time.Millisecond
)

// serveJournalCheckpoints retires a generation of the journal when it is full, and after the checkpoint interval, until ctx
// ends. Under load the files are recycled. Otherwise they are removed, so that records which retention or compaction have erased
// do not linger there; on a full disk at once. It sleeps while there is no file.
func (d *Disk) serveJournalCheckpoints(ctx context.Context) {
	j := &d.journal
	timer := time.NewTimer(d.checkpointInterval)
	defer timer.Stop()
	for files := 0; ; { // how many removals it takes until both files are gone
		if files == 0 {
			select {
			case <-j.used:
				files = 1
			case <-ctx.Done():
				return
			}
		}
		timer.Reset(d.checkpointInterval)
		recycle := false
		if d.Full() == nil {
			select {
			case <-j.filled:
				recycle = d.Full() == nil
			case <-timer.C:
			case <-ctx.Done():
				return
			}
		}
		if d.checkpointJournal(recycle, ctx.Done()) != nil {
			return // the disk is fenced: nothing more will be written
		}
		files--
		if recycle {
			files = 2
		}
	}
}

// checkpointJournal begins a new generation, syncs the logs that have writes in the old one, and retires that. Appends go on
// meanwhile. It makes no pauses once hurry is closed, or if hurry is nil.
//
// Crash points: until the old generation is retired, both are replayed, which writes the same bytes once more.
func (d *Disk) checkpointJournal(recycle bool, hurry <-chan struct{}) error {
	j := &d.journal
	j.checkpointing <- struct{}{}
	defer func() { <-j.checkpointing }()
	old, logs := d.rotateJournal(recycle)
	if err := d.syncJournaled(logs, hurry); err != nil {
		return err
	}
	// Only one of two syncs of a file gets its error. The other one has held the log's syncing until it had fenced the disk.
	if err := d.Err(); err != nil {
		return err
	}
	retire := old.Remove
	if recycle {
		retire = old.Recycle
	}
	if err := retire(); err != nil {
		return d.fail("retire a file of the journal", err)
	}
	j.mu.Lock()
	j.oldest = j.generation
	j.mu.Unlock()
	if len(logs) == 0 || j.emptying.Load() || d.Full() != nil {
		return nil
	}
	return d.writeLedger() // the journal no longer shows how far the logs reach
}

// rotateJournal ends the generation with a last commit, and returns it with the logs that have writes in it. The buffers are
// released unless the journal is busy.
func (d *Disk) rotateJournal(busy bool) (journal.Generation, []*Log) {
	j := &d.journal
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	if !busy {
		j.spare = journalCommit{}
	}
	last, logs := j.takeLocked(), j.logs
	j.generation++
	j.logs, j.bytes = nil, 0
	for _, about := range []chan struct{}{j.used, j.filled} { // the old generation
		select {
		case <-about:
		default:
		}
	}
	j.mu.Unlock()
	reportLater(d.writeJournal(&last, nil))
	if !busy {
		j.spare = journalCommit{}
		defer j.writer.ReleaseBuffer()
	}
	return j.writer.Rotate(), logs
}

// syncJournaled syncs the segments of logs. It aims to be done when the next generation is half full, and pauses while it is
// ahead of that. If it falls so far behind that the journal would overflow, it syncs the whole file system.
func (d *Disk) syncJournaled(logs []*Log, hurry <-chan struct{}) error {
	j := &d.journal
	for rest := logs; len(rest) > 0; {
		j.mu.Lock()
		filled := float64(j.bytes) / float64(j.bytesMax)
		j.mu.Unlock()
		done, atOnce := 1-float64(len(rest))/float64(len(logs)), journalSyncsAtOnce
		switch {
		case hurry == nil:
		case done < filled && filled > 0.25:
			if d.syncsVolume.Load() && len(rest) >= volumeSyncLogsMin {
				return d.syncVolume(len(rest))
			}
			atOnce = sealedSyncsAtOnce
		case done > 2*filled && d.Full() == nil && !j.emptying.Load():
			select {
			case <-time.After(journalSyncPause):
			case <-hurry:
			}
		}
		atOnce = min(atOnce, len(rest))
		group := d.syncGroup(atOnce)
		for _, l := range rest[:atOnce] {
			group.Go(l.syncUnlessClosed)
		}
		if err := group.Wait(); err != nil {
			return err
		}
		rest = rest[atOnce:]
	}
	return nil
}

// syncGroup returns a group for at most limit syncs at a time.
func (d *Disk) syncGroup(limit int) *errgroup.Group {
	if d.points.inOrder {
		limit = 1
	}
	var group errgroup.Group
	group.SetLimit(limit)
	return &group
}

// syncUnlessClosed syncs a log's segments. Those of a closed log are synced or deleted already.
func (l *Log) syncUnlessClosed() error {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.mu.RLock()
	closed := l.closed
	l.mu.RUnlock()
	if closed {
		return l.disk.Err()
	}
	return l.syncAll()
}

// emptyJournal retires both generations, and removes their files.
func (d *Disk) emptyJournal() error {
	if !d.journal.enabled.Load() {
		return nil
	}
	d.journal.emptying.Store(true)
	defer d.journal.emptying.Store(false)
	for range 2 {
		if err := d.checkpointJournal(false, nil); err != nil {
			return err
		}
	}
	return nil
}
