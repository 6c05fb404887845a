package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/vfs"
)

// DiskOptions has the options of a Disk.
type DiskOptions struct {
	FS     vfs.FS
	Dir    string // the data directory, which holds the partitions' directories
	Logger *slog.Logger
	Failed func(error) // called once when the directory is fenced; may be nil; must not block
	// CheckpointInterval is how long records may stay above their log's recovery
	// point, once there are enough of them to matter
	// (log.flush.offset.checkpoint.interval.ms).
	CheckpointInterval time.Duration
	// FollowedBytes is how much of all logs that follow a leader stays in the page cache; 0
	// leaves that to the system.
	FollowedBytes int64
	// ReadFilesMax is how many files for reading are kept open; 0 is 256.
	ReadFilesMax int
	// Reserve is how much of the volume is kept free (log.dir.reserve.bytes); -1 depends on its
	// size.
	Reserve int64
	// Filled is called each time that only the disk's reserve is left. It may be nil, and must
	// not block.
	Filled func()
	// Short is called again and again while the disk needs the space of kept logs. It may be nil,
	// and must not block.
	Short func()
	// CountWith, if not nil, is the Disk of another directory, whose CommitStats include this
	// one's.
	CountWith *Disk
}

// syncsAtOnce is how many logs are synced at a time. A disk takes several syncs at once, and a
// log's appends need not wait for those of forty others: 12 partitions take 2.9 times and 50 take
// 3.2 times the records a second that they take with a single goroutine (docs/adr/0009).
const syncsAtOnce = 8

// Disk has what the logs of one data directory share: the group commit, the checkpoint files, the
// files opened for reading, and the fence.
//
// Group commit: logs with unsynced bytes wait in a queue. A few committers take one log each,
// sync its files, call its Options.Durable, and take the next. There is no timer: a single append
// is synced at once. Under load, appends gather for the next sync while the log is being synced
// and waits for a committer.
//
// The fence: after a failed write or sync nobody knows what is on the disk. Linux may drop the
// dirty pages and report success the next time (Rebello et al., "Can Applications Recover from
// fsync Failures?", ATC 2020). So the first failure is final for the directory: every later
// operation of every log on it returns ErrFenced, nothing is tried again, and recovery at the
// next start reads what is really there.
type Disk struct {
	fs     vfs.FS
	dir    string
	logger *slog.Logger
	failed func(error)
	filled func() // DiskOptions.Filled

	fence   atomic.Pointer[error]
	fenced  chan struct{} // closed with the fence
	volume  vfs.Volume    // nil if it cannot be synced as a whole; set by Run
	alone   atomic.Int64  // until when logs are synced by themselves; Unix nanoseconds
	handles handleCache
	remover remover
	points  checkpoints
	room    room
	zeros   []byte // what logs write ahead of their end; never changed

	commits commits
	cold    coldReads
	lent    atomic.Int64 // number of Lent that are not released

	commit        queue // logs to sync
	report        queue // logs whose Durable has to be called without a commit
	checkpointing queue // logs that need a checkpoint

	checkpointInterval time.Duration
	followedBytes      int64
	// uncheckedBytesMax is the constant of that name, except in tests.
	uncheckedBytesMax int64
}

// NewDisk makes a Disk; it starts nothing.
func NewDisk(o DiskOptions) *Disk {
	d := &Disk{
		fs: o.FS, dir: o.Dir, logger: o.Logger, failed: o.Failed, filled: o.Filled,
		fenced: make(chan struct{}), commits: newCommits(),
		commit: newQueue(), report: newQueue(), checkpointing: newQueue(),
		checkpointInterval: o.CheckpointInterval, followedBytes: o.FollowedBytes, uncheckedBytesMax: uncheckedBytesMax,
		zeros: make([]byte, aheadBytesMax+aheadBlock),
	}
	if o.CountWith != nil {
		d.commits = o.CountWith.commits
	}
	d.handles.fs, d.handles.max = o.FS, cmp.Or(o.ReadFilesMax, readFilesMax)
	d.room.setting, d.room.filled = o.Reserve, make(chan struct{}, 1)
	d.room.tellShort = o.Short
	d.remover.wake = make(chan struct{}, 1)
	d.points.open = make(map[model.TopicPartition]*Log)
	d.points.deleted = make(map[model.TopicPartition]uint64)
	return d
}

// Run syncs what the logs append, calls their Durable, moves their recovery points and removes
// deleted files, until ctx ends. What is queued by then is still synced.
func (d *Disk) Run(ctx context.Context) error {
	d.openVolume()
	d.openRoom()
	var g errgroup.Group
	for range syncsAtOnce {
		g.Go(func() error { d.commit.serve(ctx, func(l *Log) { d.commitSome(l); d.lookAfter() }); return nil })
	}
	g.Go(func() error { d.report.serve(ctx, func(l *Log) { l.reportDurable(); d.lookAfter() }); return nil })
	g.Go(func() error { d.awaitRoom(ctx); return nil })
	g.Go(func() error { d.serveCheckpoints(ctx); return nil })
	g.Go(func() error { d.remover.serve(ctx, d); return nil })
	err := g.Wait()
	d.handles.closeAll()
	if d.volume != nil {
		err = errors.Join(err, d.volume.Close())
	}
	return err
}

// CloseReadFiles closes files for reading that are kept open and not in use, if file descriptors
// are needed.
func (d *Disk) CloseReadFiles() { d.handles.closeAll() }

// Logs returns the number of open logs, each with the file that it writes.
func (d *Disk) Logs() int { return int(d.points.opened.Load()) }

// Err returns ErrFenced, wrapped around its cause, after a write or sync has failed.
func (d *Disk) Err() error {
	if err := d.fence.Load(); err != nil {
		return *err
	}
	return nil
}

// fail fences the directory and returns the error to answer with. Only the
// first failure is logged: the others follow from it.
func (d *Disk) fail(operation string, cause error) error {
	err := fmt.Errorf("%w: %s: %w", ErrFenced, operation, cause)
	if !d.fence.CompareAndSwap(nil, &err) {
		return d.Err()
	}
	close(d.fenced)
	if vfs.LackOf(cause) == vfs.NoLack {
		d.logger.Error("data directory fenced: check the disk, then start the broker again",
			"dir", d.dir, "operation", operation, "err", cause)
	} else { // vfs.Patient waits for more, but not for ever where the node is to stop
		d.logger.Error("a write was given up for want of open files, memory or room; the next start checks what is there",
			"dir", d.dir, "operation", operation, "err", cause)
	}
	if d.failed != nil {
		d.failed(err)
	}
	return err
}

// queue is a queue of logs for one or more goroutines.
type queue struct {
	wake chan struct{} // capacity 1: there are logs, and a goroutine may take one
	mu   *queueState
}

type queueState struct {
	sync.Mutex
	waiting []*Log // logs before next have been taken
	next    int
}

func newQueue() queue {
	return queue{wake: make(chan struct{}, 1), mu: &queueState{}}
}

// add queues a log. The caller makes sure that none is queued twice.
func (q queue) add(l *Log) {
	q.mu.Lock()
	q.mu.waiting = append(q.mu.waiting, l)
	q.mu.Unlock()
	q.signal()
}

func (q queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// serve calls do for every queued log until ctx ends, and then for those that are left. Several
// goroutines may serve a queue; each takes one log at a time.
func (q queue) serve(ctx context.Context, do func(*Log)) {
	for ctx.Err() == nil {
		select {
		case <-q.wake:
		case <-ctx.Done():
		}
		q.drain(do)
	}
}

// drain calls do for logs until none is queued.
func (q queue) drain(do func(*Log)) {
	for l := q.take(); l != nil; l = q.take() {
		do(l)
	}
}

// take returns the log that has waited for longest, or nil. It wakes another goroutine if there
// are more.
func (q queue) take() *Log {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.next == len(q.mu.waiting) {
		return nil
	}
	l := q.mu.waiting[q.mu.next]
	q.mu.waiting[q.mu.next] = nil
	q.mu.next++
	rest := len(q.mu.waiting) - q.mu.next
	if rest <= q.mu.next { // half of the slice is free: the move is paid for by what was taken
		copy(q.mu.waiting, q.mu.waiting[q.mu.next:])
		clear(q.mu.waiting[rest:])
		q.mu.waiting, q.mu.next = q.mu.waiting[:rest], 0
	}
	if rest > 0 {
		q.signal()
	}
	return l
}

// len returns how many logs wait.
func (q queue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.mu.waiting) - q.mu.next
}
