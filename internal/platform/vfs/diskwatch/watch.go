// Package diskwatch notices disks that are slow or hang (docs/adr/0040). It wraps a file system, counts the operations that
// are under way in each of a node's directories, and passes samples of that to package health, which decides.
//
// An operation changes a few atomic counters, and neither reads the clock nor allocates. Watch.Run owns one goroutine that
// takes the samples, and one for each directory that probes it. They sleep while the disks are idle and fine. The only
// lock is a leaf.
package diskwatch

import (
	"context"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

// comparedFor is how long Compare keeps the reports fresh.
const comparedFor = time.Second

// Watch follows the disks of some directories. Its methods may be called concurrently.
type Watch struct {
	fs      vfs.FS
	disks   []*disk
	samples atomic.Uint32 // how many have been taken
	changes atomic.Uint64 // see Changes
	awake   atomic.Bool   // samples are being taken
	wake    chan struct{} // capacity 1
	changed chan struct{} // capacity 1

	mu            sync.Mutex // guards comparedUntil, and each disk's meter
	comparedUntil time.Time
}

// disk is one directory.
type disk struct {
	watch *Watch
	dir   string
	meter health.Meter
	probe chan struct{} // unbuffered: the prober receives when it is ready

	// readOverdue is the number of consecutive samples in which the same read was under way.
	readOverdue atomic.Int32
	volumeSyncs atomic.Int32 // under way

	timed, chores, reads inFlight
	written, syncing     atomic.Int64
	synced, quick        atomic.Bool
}

// inFlight counts operations in two generations, which shows whether one is overdue without a list of them.
type inFlight struct {
	generation atomic.Uint32
	open       [2]atomic.Int32
}

// sample reports whether an operation of the older generation is still under way. If not, the newer one takes its place.
func (f *inFlight) sample() (overdue bool) {
	if f.open[(f.generation.Load()+1)%2].Load() > 0 {
		return true
	}
	f.generation.Add(1)
	return false
}

func (f *inFlight) any() bool { return f.open[0].Load() > 0 || f.open[1].Load() > 0 }

// begin counts an operation. The caller subtracts 1 from the result when it ends.
func (d *disk) begin(f *inFlight) *atomic.Int32 {
	open := &f.open[f.generation.Load()%2]
	open.Add(1)
	if !d.watch.awake.Load() {
		signal(d.watch.wake)
	}
	return open
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// New returns a Watch of directories of a file system. It sees only what is done through FS. One that is named twice counts once.
func New(fs vfs.FS, dirs []string) *Watch {
	w := &Watch{wake: make(chan struct{}, 1), changed: make(chan struct{}, 1)}
	w.fs = &watchedFS{fs, w}
	for _, dir := range dirs {
		dir = filepath.Clean(dir)
		if known := w.diskOf(dir); known == nil || known.dir != dir {
			w.disks = append(w.disks, &disk{watch: w, dir: dir, probe: make(chan struct{})})
		}
	}
	return w
}

// FS returns the file system that is watched.
func (w *Watch) FS() vfs.FS { return w.fs }

// diskOf returns the innermost directory that contains a path, or nil.
func (w *Watch) diskOf(path string) (found *disk) {
	path = filepath.Clean(path)
	for _, d := range w.disks {
		if vfs.Within(d.dir, path) && (found == nil || strings.HasPrefix(d.dir, found.dir)) {
			found = d
		}
	}
	return found
}

// Run watches until ctx ends. The directories must exist.
func (w *Watch) Run(ctx context.Context) error {
	var probers sync.WaitGroup
	defer probers.Wait()
	for _, d := range w.disks {
		probers.Go(func() { d.serveProbes(ctx) })
	}
	next := time.NewTimer(health.Interval) // not a ticker: after a late sample, the next one must not be early
	defer next.Stop()
	for {
		w.awake.Store(true)
		select {
		case <-next.C:
		case <-ctx.Done():
			return nil
		}
		if !w.sample(time.Now()) && !w.sleep(ctx) {
			return nil
		}
		next.Reset(health.Interval)
	}
}

// sleep waits for the next operation, and returns false if ctx ends first.
func (w *Watch) sleep(ctx context.Context) bool {
	w.awake.Store(false)
	for _, d := range w.disks {
		if d.timed.any() || d.chores.any() || d.reads.any() { // it has begun too early to wake anybody
			return true
		}
	}
	select {
	case <-w.wake:
		return true
	case <-ctx.Done():
		return false
	}
}

// sample takes a sample of each disk, and starts the probes that are due. It reports whether another sample is needed.
func (w *Watch) sample(now time.Time) (again bool) {
	w.samples.Add(1)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, d := range w.disks {
		s := health.Sample{
			Overdue: d.timed.sample(), Pending: d.timed.any(), Chore: d.chores.sample(),
			Synced: d.synced.Swap(false), Quick: d.quick.Swap(false), Written: d.written.Swap(0), Syncing: d.syncing.Load(),
		}
		before := d.meter.Report(now)
		d.meter.Observe(now, s)
		if after := d.meter.Report(now); after.State != before.State || after.Lasting != before.Lasting {
			signal(w.changed)
		}
		wanted := d.meter.Suspect() || now.Before(w.comparedUntil)
		if wanted && !s.Pending && !s.Synced {
			signal(d.probe)
		}
		w.changes.Add(uint64(d.volumeSyncs.Load()))
		reading := d.sampleReads()
		again = again || wanted || reading || s != health.Sample{}
	}
	if !again {
		for _, d := range w.disks {
			d.meter.Rest()
		}
	}
	return again
}

// readHangsAfter is the number of samples, for three seconds, after which a read hangs. Reads that are merely slow are not judged:
// how long they take depends on the consumers.
const readHangsAfter = int32(3 * time.Second / health.Interval)

// sampleReads reports whether a read is under way.
func (d *disk) sampleReads() bool {
	if !d.reads.sample() {
		d.readOverdue.Store(0)
	} else if d.readOverdue.Add(1) == readHangsAfter {
		signal(d.watch.changed)
	}
	return d.reads.any()
}

// HungReads returns the directories in which a read hangs.
func (w *Watch) HungReads() (dirs []string) {
	for _, d := range w.disks {
		if d.readOverdue.Load() >= readHangsAfter && d.reads.any() {
			dirs = append(dirs, d.dir)
		}
	}
	return dirs
}

// Compare probes the idle disks for a while, so that the reports can be compared with that of a node in trouble.
func (w *Watch) Compare() {
	w.mu.Lock()
	w.comparedUntil = time.Now().Add(comparedFor)
	w.mu.Unlock()
	signal(w.wake)
}

// Changes returns how many files and directories have been created, opened for writing, renamed or removed, other than by probes.
// The sync of a whole volume, which may take long on a healthy disk, counts once for each sample.
func (w *Watch) Changes() uint64 { return w.changes.Load() }

// noteChange counts an operation on a path for Changes, if it has succeeded.
func (w *Watch) noteChange(path string, err error) {
	if err == nil && filepath.Base(path) != ProbeFile {
		w.changes.Add(1)
	}
}

// Changed receives after a disk's State or Lasting has changed, or a read has begun to hang. It is for one receiver.
func (w *Watch) Changed() <-chan struct{} { return w.changed }

// Disks yields each directory with its health.
func (w *Watch) Disks(yield func(dir string, r health.Report) bool) {
	for _, d := range w.disks {
		w.mu.Lock()
		r := d.meter.Report(time.Now())
		w.mu.Unlock()
		if !yield(d.dir, r) {
			return
		}
	}
}

// Report returns the health of the node, which is that of its worst disk.
func (w *Watch) Report() health.Report {
	worst := health.Report{Fresh: true}
	for _, r := range w.Disks {
		worst = worst.Worst(r)
	}
	return worst
}
