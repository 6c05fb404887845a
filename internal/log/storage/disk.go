package storage

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// DiskOptions has the options of a Disk.
type DiskOptions struct {
	FS     vfs.FS
	Dir    string // the data directory, which holds the partitions' directories
	Logger *slog.Logger
	Failed func(error) // called once when the directory is fenced; may be nil; must not block
	// RecoveryPointInterval is how long a log with more than uncheckedBytesMax above its recovery point waits for a
	// new one (log.flush.offset.checkpoint.interval.ms).
	RecoveryPointInterval time.Duration
	// FollowerCacheBytes is how much page cache the logs of follower replicas may use together; 0 leaves that to the
	// kernel.
	FollowerCacheBytes int64
	// WriteBufferBytes is how much memory the newest bytes of the logs may take together (write_buffer.go); 0 is 16 MiB.
	WriteBufferBytes int64
	// ReadFilesMax is how many files for reading are kept open; 0 is 256.
	ReadFilesMax int
	// SendFilesMax is how many FileRecords may be in use at a time; 0 is 1,024.
	SendFilesMax int
	// WriteFiles bounds the files that are open for writing, together with other Disks; nil is no limit.
	WriteFiles *WriteFiles
	// SmallSegmentsMax is how many small segments the logs may have before each is held to an even share (small_segments.go); 0 is
	// no limit.
	SmallSegmentsMax int64
	// Reserve is how much of the volume is kept free (log.dir.reserve.bytes); -1 depends on its
	// size.
	Reserve int64
	// OnFull is called whenever free space drops below the reserve. It may be nil, and must not block.
	OnFull func()
	// OnLowSpace is called repeatedly while free space is so low that soft-deleted logs should be purged. It may be nil,
	// and must not block.
	OnLowSpace func()
	// CleanShutdown is set if the directory had the mark of a clean shutdown.
	CleanShutdown bool
	// CheckDataDir is for a log directory beside the data directory, without which its logs cannot be used again. It is called before
	// appends, at most once a millisecond, and an error fences the disk. It may be nil.
	CheckDataDir func() error
	// CountWith, if not nil, is the Disk of another directory, whose CommitStats include this
	// one's.
	CountWith *Disk
	// Producers bounds the producer states of all the node's logs. It may be nil.
	Producers *producers.Budget
}

// syncsAtOnce is how many logs are synced concurrently. A disk handles several syncs at once, and a log's appends
// should not wait for those of forty others: compared with one goroutine, throughput is 2.9 times as high with 12
// partitions and 3.2 times with 50 (docs/adr/0009).
const syncsAtOnce = 8

// Disk owns what the logs of one data directory share: the group commit, the offset files, the files opened for
// reading, and the fence.
//
// The top of commit.go explains the group commit.
//
// The fence: after a failed write or sync nobody knows what is on the disk. Linux may drop the
// dirty pages and report success the next time (Rebello et al., "Can Applications Recover from
// fsync Failures?", ATC 2020). So the first failure is final for the directory: every later
// operation of every log on it returns ErrFenced, nothing is tried again, and the next start
// writes again whatever it accepts and does not know to be on the disk (recover_rewrite.go).
type Disk struct {
	fs     vfs.FS
	dir    string
	logger *slog.Logger
	failed func(error)

	tooLargeLogged atomic.Int64 // the minute in which a refused compressed batch was last logged
	largeSearch    sync.Mutex   // see segment.Log
	onFull         func()       // DiskOptions.OnFull

	fence              atomic.Pointer[error]
	fenced             chan struct{}   // closed with the fence
	volumes            chan vfs.Volume // those not in use
	syncsVolume        atomic.Bool     // the file system can be synced as a whole; set while Run runs
	separateSyncsUntil atomic.Int64    // until then logs are synced one by one, not by volume; Unix nanoseconds
	cleanShutdown      bool            // DiskOptions.CleanShutdown
	syncedAtStart      bool            // ReplayJournal has synced the whole file system
	indexBytesRead     atomic.Int64    // see startIndexBytes
	handles            handleCache
	writeFiles         *WriteFiles
	remover            remover
	damaged            *damagedLogs
	asides             asideRegister
	points             offsetFiles
	space              freeSpace
	zeros              []byte // what logs write ahead of their end; never changed

	producers *producers.Budget

	reserving sync.Mutex // held by ReserveDir

	journal      diskJournal
	writeBuffers writeBuffers
	placeChecks  placeChecks
	commits      commitHistograms
	progress     commitProgress
	limit        diskLimit
	scheduler    scheduler
	fileRecords  atomic.Int64 // number of FileRecords that are not released

	fileRecordsMax   int64
	smallSegments    atomic.Int64 // of all open logs
	smallSegmentsMax int64

	commit    queue // logs to sync
	report    queue // logs whose Durable has to be called without a commit
	advancing queue // logs that need a new recovery point
	rolled    queue // logs that need one soon, since they have a new segment
	dirty     queue // logs with pages for writeBehind

	recoveryPointInterval time.Duration
	followerCacheBytes    int64
	// uncheckedBytesMax and diskUncheckedBytesMax are the constants of those names, except in tests.
	uncheckedBytesMax, diskUncheckedBytesMax int64
	uncheckedBytes                           atomic.Int64  // of all open logs
	muchUnchecked                            chan struct{} // capacity 1: uncheckedBytes is near its limit
	forgotten                                chan struct{} // capacity 1: ForgetSoon has dropped a record that the offset files have
	ledgerStepBytes                          int64         // the constant of that name, except in tests
	ledgerBehind                             queue         // has no logs; woken when uncheckedBytes has grown by another step
}

// NewDisk makes a Disk; it starts nothing.
func NewDisk(o DiskOptions) *Disk {
	d := &Disk{
		fs: o.FS, dir: o.Dir, logger: o.Logger, failed: o.Failed, onFull: o.OnFull, cleanShutdown: o.CleanShutdown,
		fenced: make(chan struct{}), commits: newCommits(),
		volumes: make(chan vfs.Volume, syncsAtOnce+1), // and one for the journal's rotations
		commit:  newQueue(), report: newQueue(), advancing: newQueue(), rolled: newQueue(), dirty: newQueue(),
		recoveryPointInterval: o.RecoveryPointInterval, followerCacheBytes: o.FollowerCacheBytes, uncheckedBytesMax: uncheckedBytesMax,
		diskUncheckedBytesMax: diskUncheckedBytesMax, muchUnchecked: make(chan struct{}, 1), forgotten: make(chan struct{}, 1),
		ledgerStepBytes: ledgerStepBytes, ledgerBehind: newQueue(),
		zeros: make([]byte, aheadBytesMax+aheadBlock), writeFiles: cmp.Or(o.WriteFiles, NewWriteFiles(nil)),
		fileRecordsMax: int64(cmp.Or(o.SendFilesMax, fileRecordsMax)), smallSegmentsMax: o.SmallSegmentsMax,
	}
	if o.CountWith != nil {
		d.commits = o.CountWith.commits
	}
	d.producers, d.damaged = o.Producers, newDamagedLogs()
	d.placeChecks.dataDir = o.CheckDataDir
	d.journal.init(d)
	d.writeBuffers.init(d, cmp.Or(o.WriteBufferBytes, writeBuffersBytesDefault))
	d.handles.fs, d.handles.max = o.FS, cmp.Or(o.ReadFilesMax, readFilesMax)
	d.space.setting, d.space.filled = o.Reserve, make(chan struct{}, 1)
	d.space.onLowSpace = o.OnLowSpace
	d.remover.wake, d.remover.removing.scheduler = make(chan struct{}, 1), &d.scheduler
	d.points.open = make(map[model.TopicPartition]*Log)
	d.points.records = make(map[model.TopicPartition]*logRecord)
	d.points.deleted = make(map[model.TopicPartition]uint64)
	return d
}

// Run syncs what the logs append, calls their Durable, moves their recovery points and removes
// deleted files, until ctx ends. What is queued by then is still synced.
func (d *Disk) Run(ctx context.Context) error {
	d.openVolumes()
	d.initSpace()
	var g sync.WaitGroup
	serveCommits := func() { d.commit.serve(ctx, func(l *Log) { d.commitNext(l); d.maybeCheckSpace() }) }
	for range syncsAtOnce {
		g.Go(serveCommits)
	}
	g.Go(func() { d.report.serve(ctx, func(l *Log) { d.reportQueued(l); d.maybeCheckSpace() }) })
	g.Go(func() { d.serveJournal(ctx.Done()) })
	g.Go(func() { d.serveJournalRotations(ctx) })
	g.Go(func() { d.writeBuffers.serve(ctx) })
	g.Go(func() { d.pollWhileFull(ctx) })
	g.Go(func() { d.serveRecoveryPoints(ctx) })
	g.Go(func() {
		d.dirty.rounds(ctx, writeBehindInterval, func() error { return d.writeBehind(ctx, writeBehindInterval) })
	})
	g.Go(func() { d.remover.serve(ctx, d) })
	g.Wait()
	d.handles.closeAll()
	if d.Err() != nil { // otherwise AdvanceRecoveryPoints closes it
		d.journal.writing.Lock()
		d.journal.writer.Close()
		d.journal.writing.Unlock()
	}
	return d.closeVolumes()
}

// CloseReadFiles closes the cached read-only files that are not in use, to free file descriptors.
func (d *Disk) CloseReadFiles() { d.handles.closeAll() }

// WriteFiles returns what bounds the files that the logs write to.
func (d *Disk) WriteFiles() *WriteFiles { return d.writeFiles }

// Logs returns the number of open logs.
func (d *Disk) Logs() int { return int(d.points.opened.Load()) }

// Err returns ErrFenced, wrapped around its cause, after a write or sync has failed.
func (d *Disk) Err() error {
	if err := d.fence.Load(); err != nil {
		return *err
	}
	return nil
}

// fail fences the directory and returns the error for the caller. Only the first failure is logged, since the others
// follow from it.
func (d *Disk) fail(operation string, cause error) error {
	err := fmt.Errorf("%w: %s: %w", ErrFenced, operation, cause)
	if !d.fence.CompareAndSwap(nil, &err) {
		return d.Err()
	}
	close(d.fenced)
	if vfs.ShortageOf(cause) == vfs.NoShortage {
		d.logger.Error("data directory fenced: check the disk, then start the broker again",
			"dir", d.dir, "operation", operation, "err", cause)
	} else { // the retrying file system gives up when the node is stopping
		d.logger.Error("a write failed for lack of file descriptors, memory or disk space; the next start recovers the logs",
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
	signal(q.wake)
}

// signal wakes the receiver of a channel of capacity 1, without blocking. Signals coalesce.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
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
	if rest <= q.mu.next { // compacting only when half is free keeps the cost amortized constant
		copy(q.mu.waiting, q.mu.waiting[q.mu.next:])
		clear(q.mu.waiting[rest:])
		q.mu.waiting, q.mu.next = q.mu.waiting[:rest], 0
	}
	if rest > 0 {
		signal(q.wake)
	}
	return l
}

// takeUpTo returns the n logs that have waited for longest, or all if there are fewer. Only one goroutine may serve the queue.
func (q queue) takeUpTo(n int) []*Log {
	logs := make([]*Log, min(q.len(), n))
	for i := range logs {
		logs[i] = q.take()
	}
	return logs
}

// len returns how many logs wait.
func (q queue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.mu.waiting) - q.mu.next
}
