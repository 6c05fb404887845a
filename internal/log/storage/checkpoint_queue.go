package storage

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// uncheckedBytesMax is how much a log may have above its recovery point before it gets a checkpoint, which costs
// about six syncs. After a crash, opening a log and checking that much takes a millisecond or two, mostly for the
// opening. Without this threshold, ten thousand partitions with few records each would keep a disk busy with
// checkpoints alone.
const uncheckedBytesMax = 64 << 10

const (
	// diskUncheckedBytesMax is how much all logs of a disk may have above their recovery points before checkpoints are made at
	// once. It bounds the time of a recovery, whatever the load.
	diskUncheckedBytesMax = 768 << 20
	// checkpointsPerIntervalMax limits the checkpoints that are made only because time has passed. Other logs wait for the next
	// interval: thousands at once would take most of a cloud disk's allowance of writes.
	checkpointsPerIntervalMax = 512
	// A log that has rolled gets a checkpoint after rolledCheckpointDelay, and rolledCheckpointsMax logs get one in that time. Until
	// the manifest lists a sealed segment, recovery takes its loss or damage for a torn end, and cuts off all later segments.
	rolledCheckpointDelay, rolledCheckpointsMax = time.Second, 8
)

// serveCheckpoints makes checkpoints until ctx ends: of logs that have exceeded uncheckedBytesMax, one interval later, of logs
// that have rolled, and at once if the disk exceeds diskUncheckedBytesMax. It sleeps otherwise, so idle logs cost nothing.
func (d *Disk) serveCheckpoints(ctx context.Context) {
	var due, rolledDue <-chan time.Time
	for err := error(nil); err == nil; { // after an error the disk is fenced: nothing more will be written
		queued, rolled := d.checkpointing.wake, d.rolled.wake
		if due != nil {
			queued = nil
		}
		if rolledDue != nil {
			rolled = nil
		}
		select {
		case <-queued:
			due = time.After(d.checkpointInterval)
		case <-due:
			due, err = nil, d.checkpointWaiting(ctx)
		case <-rolled:
			rolledDue = time.After(rolledCheckpointDelay)
		case <-rolledDue:
			rolledDue, err = nil, d.checkpointRolled(ctx)
		case <-d.muchUnchecked:
			err = d.checkpointLargest(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// checkpointWaiting makes checkpoints of the queued logs. Logs that are queued meanwhile wait for the next round.
func (d *Disk) checkpointWaiting(ctx context.Context) error {
	logs := make([]*Log, min(d.checkpointing.len(), checkpointsPerIntervalMax))
	for i := range logs {
		l := d.checkpointing.take()
		l.mu.Lock()
		l.saved.checkpointQueued = false
		l.mu.Unlock()
		logs[i] = l
	}
	return d.checkpointLogs(ctx, logs)
}

// checkpointRolled makes checkpoints of the logs that have waited longest since they rolled.
func (d *Disk) checkpointRolled(ctx context.Context) error {
	logs := make([]*Log, min(d.rolled.len(), rolledCheckpointsMax))
	for i := range logs {
		logs[i] = d.rolled.take()
		logs[i].saved.rollQueued.Store(false)
	}
	return d.checkpointLogs(ctx, logs)
}

// checkpointLargest makes checkpoints of the logs with the most unchecked bytes, until the disk is a quarter below its limit.
func (d *Disk) checkpointLargest(ctx context.Context) error {
	excess := d.uncheckedBytes.Load() - d.diskUncheckedBytesMax
	if excess < 0 { // an earlier round has seen to it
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
	for excess += d.diskUncheckedBytesMax / 4; n < len(logs) && excess > 0; n++ {
		excess -= unchecked[logs[n]]
	}
	return d.checkpointLogs(ctx, logs[:n])
}

// checkpointLogs makes checkpoints, one at a time so that appends keep most of the disk, and writes the checkpoint files.
func (d *Disk) checkpointLogs(ctx context.Context, logs []*Log) error {
	began := time.Now()
	starts := d.points.startsRaised.Load()
	if len(logs) == 0 && starts == d.points.startsSaved.Load() {
		return nil
	}
	for _, l := range logs {
		if ctx.Err() != nil { // stopping makes a checkpoint of everything
			break
		}
		if err := l.saved.checkpoint(); err != nil {
			return err
		}
	}
	if err := d.writeAll(); err != nil {
		return err
	}
	d.points.startsSaved.Store(starts)
	d.logger.Debug("recovery points moved", "dir", d.dir, "logs", len(logs), "took", time.Since(began))
	return nil
}

// addUnchecked counts bytes above the recovery point, and queues the log if there are many.
func (st *savedState) addUnchecked(n int64) {
	l := st.log
	l.mu.Lock()
	due := st.addUncheckedLocked(n)
	l.mu.Unlock()
	if due {
		l.disk.checkpointing.add(l)
	}
}

// addUncheckedLocked adds n to the bytes above the recovery point, and reports whether the caller has to queue the log.
func (st *savedState) addUncheckedLocked(n int64) bool {
	l := st.log
	st.uncheckedBytes += n
	if l.disk.uncheckedBytes.Add(n) >= l.disk.diskUncheckedBytesMax {
		signal(l.disk.muchUnchecked)
	}
	return st.uncheckedBytes >= l.disk.uncheckedBytesMax && st.queueCheckpointLocked()
}

// queueCheckpoint has a checkpoint made after the next interval.
func (st *savedState) queueCheckpoint() {
	l := st.log
	l.mu.Lock()
	due := st.queueCheckpointLocked()
	l.mu.Unlock()
	if due {
		l.disk.checkpointing.add(l)
	}
}

// queueCheckpointLocked marks the log as queued for a checkpoint, and reports whether the caller has to add it to the
// queue.
func (st *savedState) queueCheckpointLocked() bool {
	add := !st.checkpointQueued
	st.checkpointQueued = true
	return add
}

// clearUncheckedLocked stops counting the log's bytes above the recovery point.
func (st *savedState) clearUncheckedLocked() {
	st.log.disk.uncheckedBytes.Add(-st.uncheckedBytes)
	st.uncheckedBytes = 0
}
