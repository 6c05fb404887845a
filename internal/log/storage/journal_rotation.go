package storage

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/pacing"
)

const (
	// journalRotationShare is the part of the recovery point interval after which a rotation of the journal is due, unless the other file
	// is full before.
	journalRotationShare = 3
	// journalSyncsAtOnce is how many logs a rotation syncs at a time if it is late or must not pause. Otherwise it syncs one.
	journalSyncsAtOnce = 4
)

// serveJournalRotations retires a generation of the journal when it is full, and after the recovery point interval, until ctx
// ends. Under load the files are recycled. Otherwise they are removed, so that records which retention or compaction have erased
// do not linger there; on a full disk at once. It sleeps while there is no file.
func (d *Disk) serveJournalRotations(ctx context.Context) {
	j := &d.journal
	timer := time.NewTimer(d.recoveryPointInterval)
	defer timer.Stop()
	for files := 0; ; { // how many removals it takes until both files are gone
		if files == 0 {
			select {
			case <-j.used:
				files = 1
				timer.Reset(d.recoveryPointInterval)
			case <-ctx.Done():
				return
			}
		}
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
		timer.Reset(d.recoveryPointInterval)
		if d.rotateJournal(recycle, ctx.Done()) != nil {
			return // the disk is fenced: nothing more will be written
		}
		files--
		if recycle {
			files = 2
		}
	}
}

// rotateJournal begins a new generation, syncs the logs that have writes in the old one, and retires that. Appends go on
// meanwhile. It makes no pauses once stop is closed, or if stop is nil: then the caller waits for it.
//
// Crash points: until the old generation is retired, both are replayed, which writes the same bytes once more.
func (d *Disk) rotateJournal(recycle bool, stop <-chan struct{}) error {
	j := &d.journal
	j.rotating.Lock()
	defer j.rotating.Unlock()
	old, logs := d.endGeneration(recycle)
	if err := d.syncJournaled(logs, stop); err != nil {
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
	if len(logs) == 0 || stop == nil || d.Full() != nil {
		return nil
	}
	return d.writeLedger() // the journal no longer shows how far the logs reach
}

// endGeneration ends the generation with a last commit, and returns it with the logs that have writes in it. The buffers are
// released unless the journal is busy.
func (d *Disk) endGeneration(busy bool) (journal.Generation, []*Log) {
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

// syncJournaled syncs the segments of logs, spread over the time until the next generation is full. If it falls so far behind that the
// journal would overflow, it syncs the whole file system.
func (d *Disk) syncJournaled(logs []*Log, stop <-chan struct{}) error {
	job := d.scheduler.spread(stop, 0)
	if stop != nil {
		job.plan.Within, job.lock, job.filled = d.recoveryPointInterval/journalRotationShare, &d.journal.rotating, d.journal.filledShare
	}
	for done := 0; done < len(logs); {
		job.await(done, len(logs), syncCost)
		rest, atOnce, now := logs[done:], 1, time.Now()
		switch {
		case stop != nil && pacing.Behind(float64(done)/float64(len(logs)), d.journal.filledShare()):
			if d.syncsVolume.Load() && len(rest) >= volumeSyncLogsMin && d.syncVolume() {
				return nil
			}
			atOnce = sealedSyncsAtOnce
		case !now.Before(job.window(now, done, len(logs)).Latest):
			atOnce = journalSyncsAtOnce
		}
		atOnce = min(atOnce, len(rest))
		group := d.syncGroup(atOnce)
		for _, l := range rest[:atOnce] {
			group.Go(l.syncUnlessClosed)
		}
		if err := group.Wait(); err != nil {
			return err
		}
		done += atOnce
	}
	return nil
}

// filledShare returns how much of the current generation's file is used.
func (j *diskJournal) filledShare() float64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return float64(j.bytes) / float64(j.bytesMax)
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
	for range 2 {
		if err := d.rotateJournal(false, nil); err != nil {
			return err
		}
	}
	return nil
}
