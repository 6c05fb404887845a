package storage

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// uncheckedBytesMax is how much a log may have above its recovery point before that is advanced, which costs
// about six syncs. After a crash, opening a log and checking that much takes a millisecond or two, mostly for the
// opening. Without this threshold, ten thousand partitions with few records each would keep a disk busy with
// recovery points alone.
const uncheckedBytesMax = 64 << 10

const (
	// diskUncheckedBytesMax is how much all logs of a disk may have above their recovery points.
	// It bounds the time of a recovery, whatever the load.
	diskUncheckedBytesMax = 768 << 20
	// advancesPerIntervalMax limits the recovery points that are advanced only because time has passed. Other logs wait for the next
	// interval: thousands at once would take most of a cloud disk's allowance of writes.
	advancesPerIntervalMax = 512
	// A log that has rolled gets a new recovery point after rolledAdvanceDelay, and rolledAdvancesMax logs get one in that time. Until
	// the manifest lists a sealed segment, recovery takes its loss or damage for a torn end, and cuts off all later segments.
	rolledAdvanceDelay, rolledAdvancesMax = time.Second, 8
	// The ledger is written ledgerDelay after the logs have grown by ledgerStepBytes. It says how far they are synced, and so spares a
	// start from writing all their unchecked bytes again (recover_rewrite.go).
	ledgerDelay, ledgerStepBytes = time.Second, 32 << 20
)

// serveRecoveryPoints advances recovery points until ctx ends: once an interval of the logs that have exceeded uncheckedBytesMax, of logs
// that have rolled, and if the disk nears diskUncheckedBytesMax. In between it updates the ledger. Each kind is due at another time, and so has
// its own goroutine. They sleep otherwise, so idle logs cost nothing. After an error the disk is fenced: nothing more will be written.
func (d *Disk) serveRecoveryPoints(ctx context.Context) {
	var kinds sync.WaitGroup
	defer kinds.Wait()
	kinds.Go(func() {
		d.advancing.rounds(ctx, d.recoveryPointInterval, func() error { return d.advanceWaiting(ctx, d.recoveryPointInterval) })
	})
	kinds.Go(func() { d.rolled.rounds(ctx, rolledAdvanceDelay, func() error { return d.advanceRolled(ctx) }) })
	kinds.Go(func() { d.ledgerBehind.rounds(ctx, ledgerDelay, d.writeLedger) })
	for err := error(nil); err == nil; {
		select {
		case <-d.muchUnchecked:
			err = d.advanceLargest(ctx)
		case <-d.forgotten:
			err = d.writeAll()
		case <-ctx.Done():
			return
		}
	}
}

// advanceWaiting advances the recovery points of the queued logs, spread over some time.
// Logs that are queued meanwhile wait for the next round.
func (d *Disk) advanceWaiting(ctx context.Context, within time.Duration) error {
	logs := d.advancing.takeUpTo(advancesPerIntervalMax)
	for _, l := range logs {
		l.mu.Lock()
		l.saved.advanceQueued = false
		l.mu.Unlock()
	}
	return d.advanceLogs(ctx, logs, d.scheduler.spread(ctx.Done(), within))
}

// advanceRolled advances the recovery points of the logs that have waited longest since they rolled.
func (d *Disk) advanceRolled(ctx context.Context) error {
	logs := d.rolled.takeUpTo(rolledAdvancesMax)
	for _, l := range logs {
		l.saved.rollQueued.Store(false)
	}
	return d.advanceLogs(ctx, logs, d.scheduler.spread(ctx.Done(), rolledAdvanceDelay))
}

// uncheckedBytesNear is from how many bytes on a disk nears diskUncheckedBytesMax.
func (d *Disk) uncheckedBytesNear() int64 { return d.diskUncheckedBytesMax / 4 * 3 }

// advanceLargest advances the recovery points of the logs with the most unchecked bytes, until the others have half of the disk's limit.
// It is due when appends have used up the room that is left below the limit.
func (d *Disk) advanceLargest(ctx context.Context) error {
	all, appended := d.uncheckedBytes.Load(), d.scheduler.appended.bytes.Load()
	if all < d.uncheckedBytesNear() { // an earlier round has seen to it
		return nil
	}
	logs := d.openLogs()
	unchecked := make(map[*Log]int64, len(logs))
	for _, l := range logs {
		l.mu.RLock()
		unchecked[l] = l.saved.uncheckedBytes
		l.mu.RUnlock()
	}
	slices.SortFunc(logs, func(a, b *Log) int { return cmp.Compare(unchecked[b], unchecked[a]) })
	n := 0
	for left := all; n < len(logs) && left > d.diskUncheckedBytesMax/2; n++ {
		left -= unchecked[logs[n]]
	}
	job := d.scheduler.spread(ctx.Done(), 0)
	if room := d.diskUncheckedBytesMax - all; room > 0 {
		job.plan.Within = d.recoveryPointInterval
		job.filled = func() float64 { return float64(d.scheduler.appended.bytes.Load()-appended) / float64(room) }
	}
	return d.advanceLogs(ctx, logs[:n], job)
}

// advanceLogs advances recovery points, as the steps of a job, and writes the offset files.
func (d *Disk) advanceLogs(ctx context.Context, logs []*Log, job spreadJob) error {
	starts := d.points.startsRaised.Load()
	if len(logs) == 0 && starts == d.points.startsSaved.Load() {
		return nil
	}
	for i, l := range logs {
		job.await(i, len(logs), recoveryPointCost)
		if ctx.Err() != nil { // stopping advances all recovery points
			break
		}
		if err := l.saved.advanceRecoveryPoint(); err != nil {
			return err
		}
	}
	if err := d.writeAll(); err != nil {
		return err
	}
	d.points.startsSaved.Store(starts)
	d.logger.Debug("recovery points moved", "dir", d.dir, "logs", len(logs), "took", time.Since(job.plan.Began))
	return nil
}

// addUnchecked counts bytes above the recovery point, and queues the log if there are many.
func (st *savedState) addUnchecked(n int64) {
	l := st.log
	l.mu.Lock()
	due := st.addUncheckedLocked(n)
	l.mu.Unlock()
	if due {
		l.disk.advancing.add(l)
	}
}

// addUncheckedLocked adds n to the bytes above the recovery point, and reports whether the caller has to queue the log.
func (st *savedState) addUncheckedLocked(n int64) bool {
	l := st.log
	st.uncheckedBytes += n
	all := l.disk.uncheckedBytes.Add(n)
	if all >= l.disk.uncheckedBytesNear() {
		signal(l.disk.muchUnchecked)
	}
	if step := l.disk.ledgerStepBytes; all/step != (all-n)/step {
		signal(l.disk.ledgerBehind.wake)
	}
	if limit := l.disk.diskUncheckedBytesMax; all >= limit && all-n < limit {
		l.disk.scheduler.wake() // advanceLargest is due
	}
	return st.uncheckedBytes >= l.disk.uncheckedBytesMax && st.queueAdvanceLocked()
}

// queueAdvance has the recovery point advanced after the next interval.
func (st *savedState) queueAdvance() {
	l := st.log
	l.mu.Lock()
	due := st.queueAdvanceLocked()
	l.mu.Unlock()
	if due {
		l.disk.advancing.add(l)
	}
}

// queueAdvanceLocked marks the log as queued for a new recovery point, and reports whether the caller has to add it to the
// queue.
func (st *savedState) queueAdvanceLocked() bool {
	add := !st.advanceQueued
	st.advanceQueued = true
	return add
}

// clearUncheckedLocked stops counting the log's bytes above the recovery point.
func (st *savedState) clearUncheckedLocked() {
	st.log.disk.uncheckedBytes.Add(-st.uncheckedBytes)
	st.uncheckedBytes = 0
}
