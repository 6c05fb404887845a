package storage

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/log/pacing"
)

// # Background work
//
// Whatever else a disk does delays the commits that producers wait for, and a burst delays them for as long as it lasts. So all other
// work is done in small steps, and before each step the job asks the disk's scheduler (docs/adr/0021):
//
//	job                              a step                 is due
//	rotation of the journal          syncs a log            when the other file is full, or after a third of the recovery point interval
//	recovery points of logs          is that of one log     after the interval; a second after a roll; at diskUncheckedBytesMax
//	write-behind, write buffers      writes up to 1 MiB     after a second
//	retention, removal of files      is a log, or a file    after DeletionsWithin
//	compaction                       reads or writes 1 MiB  after a tenth of max.compaction.lag.ms; until then it has a floor
//	moves, the background check      copies or reads        never, but has a floor
//	cold reads, also for uploads     reads or sends         never, but has a floor (cold_reads.go)
//
// A job that is due at some time is spread evenly until then (pacing.Spread). All steps are charged to one budget, which shrinks when
// commits slow down (pacing.Controller). A step that the budget holds back begins all the same when its job would be late otherwise, or
// slower than its floor (pacing.Floor). So no job starves.
//
// No job pauses while the disk has no commits, while it is low on space, or while somebody waits for it (jobLock).

// The costs of steps, in bytes of the budget. Disks limit operations as well as bytes.
const (
	accessCost        = 32 << 10
	syncCost          = 128 << 10
	recoveryPointCost = 8 * syncCost // also of other changes to a log's list of segments
)

const (
	// quietAfter is how long after the last commit a disk counts as having none.
	quietAfter = time.Second
	// A pause of less than pauseMin is left out, to save wake-ups. Plans and the budget make up for it later. After pauseMax a job looks
	// at its plan again, since its room may fill faster now.
	pauseMin, pauseMax = 2 * time.Millisecond, 50 * time.Millisecond
)

// scheduler paces the background work of one disk. The zero value is ready for use.
type scheduler struct {
	committing atomic.Int64 // how many commits wait for the disk
	appended   appendRate   // of all logs
	lowOnSpace atomic.Bool
	yielded    atomic.Int64 // BackgroundStats.Yielded
	coldBytes  atomic.Int64 // BackgroundStats.ColdBytes
	coldPaused atomic.Int64 // BackgroundStats.ColdPaused

	mu struct {
		sync.Mutex // a leaf
		controller pacing.Controller
		committed  time.Time     // when a commit last ended
		woken      chan struct{} // closed to end the present pauses; nil if there were none since
	}
}

// BackgroundStats counts the background work of a disk. Times are sums over all jobs or readers.
type BackgroundStats struct {
	// Yielded is how long jobs have waited for the budget, beyond their plans.
	Yielded time.Duration
	// CommitSpacing is how far apart the journal's commits begin now, because the disk limits its operations; otherwise 0.
	CommitSpacing time.Duration
	// ColdBytes counts records that were read and not in the page cache, and ColdPaused the pauses of their readers.
	ColdBytes  int64
	ColdPaused time.Duration
}

// BackgroundStats returns the counts since NewDisk.
func (d *Disk) BackgroundStats() BackgroundStats {
	s := &d.scheduler
	return BackgroundStats{
		Yielded: time.Duration(s.yielded.Load()), CommitSpacing: d.limit.spacing(),
		ColdBytes: s.coldBytes.Load(), ColdPaused: time.Duration(s.coldPaused.Load()),
	}
}

func (s *scheduler) beginCommit() { s.committing.Add(1) }

// endCommit ends a commit for which an append has waited since the given time, which is zero if none has.
func (s *scheduler) endCommit(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.committing.Add(-1)
	if !since.IsZero() {
		s.mu.committed = time.Now()
		s.mu.controller.Committed(s.mu.committed, s.mu.committed.Sub(since))
	}
}

// await waits until a step with this cost may begin, or stop is closed. It calls window again and again, with no lock held.
func (s *scheduler) await(stop <-chan struct{}, cost int, window func(now time.Time) pacing.Window) {
	var admitted time.Time // by the budget; zero until that was asked
	for woken := s.pauses(); woken != nil; woken = s.pauses() {
		now := time.Now()
		w := window(now)
		pause := w.Earliest.Sub(now)
		if pause < pauseMin {
			if admitted.IsZero() {
				s.mu.Lock()
				admitted = s.mu.controller.Admit(now, cost, w.Latest)
				s.mu.Unlock()
				s.yielded.Add(int64(admitted.Sub(now)))
			}
			if pause = min(admitted.Sub(now), w.Latest.Sub(now)); pause < pauseMin {
				return
			}
		}
		select {
		case <-time.After(min(pause, pauseMax)):
		case <-woken:
		case <-stop:
			return
		}
	}
}

// pauses returns the channel that ends a pause, or nil if no job is to pause now.
func (s *scheduler) pauses() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now(); s.lowOnSpace.Load() || now.Sub(s.mu.committed) >= quietAfter {
		s.mu.controller.Bypassed(now)
		return nil
	}
	if s.mu.woken == nil {
		s.mu.woken = make(chan struct{})
	}
	return s.mu.woken
}

// wake has all jobs that pause look at their windows again.
func (s *scheduler) wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.woken != nil {
		close(s.mu.woken)
		s.mu.woken = nil
	}
}

// jobLock is a lock that a job holds during its pauses. It makes none while somebody waits for the lock.
type jobLock struct {
	scheduler *scheduler
	mu        sync.Mutex
	waiting   atomic.Int32
}

// Lock takes the lock, and hurries the job that has it.
func (l *jobLock) Lock() {
	if l.mu.TryLock() {
		return
	}
	l.waiting.Add(1)
	l.scheduler.wake()
	l.mu.Lock()
	l.waiting.Add(-1)
}

// Unlock releases the lock.
func (l *jobLock) Unlock() { l.mu.Unlock() }

// wanted reports whether somebody waits for the lock, which may be nil.
func (l *jobLock) wanted() bool { return l != nil && l.waiting.Load() > 0 }

// spreadJob is a job that is due at some time.
type spreadJob struct {
	scheduler *scheduler
	plan      pacing.Spread
	stop      <-chan struct{} // ends the pauses, not the job
	lock      *jobLock        // that the job holds; may be nil
	filled    func() float64  // see pacing.Spread.Window; may be nil
}

// spread begins a job that is due after so long. With 0 it makes no pauses.
func (s *scheduler) spread(stop <-chan struct{}, within time.Duration) spreadJob {
	return spreadJob{scheduler: s, plan: pacing.Spread{Began: time.Now(), Within: within}, stop: stop}
}

// await waits until the step may begin that follows so many of all.
func (j *spreadJob) await(done, all, cost int) {
	j.scheduler.await(j.stop, cost, func(now time.Time) pacing.Window { return j.window(now, done, all) })
}

func (j *spreadJob) window(now time.Time, done, all int) pacing.Window {
	if j.lock.wanted() {
		return pacing.Window{}
	}
	filled := 0.0
	if j.filled != nil {
		filled = j.filled()
	}
	return j.plan.Window(now, float64(done)/float64(all), filled)
}

// yield waits after a step of a job that is never due, for as long as the budget asks and the job's floor allows. Its work grows
// by growth bytes per second. lock is one that it holds, or nil.
func (s *scheduler) yield(stop <-chan struct{}, lock *jobLock, floor *pacing.Floor, cost int, growth float64) {
	latest := floor.Latest(time.Now(), cost, growth)
	s.await(stop, cost, func(time.Time) pacing.Window {
		if lock.wanted() {
			return pacing.Window{}
		}
		return pacing.Window{Latest: latest}
	})
}

// Yield is yield for a job of another package, which has just read so many bytes, and has to read growth bytes per second.
func (d *Disk) Yield(ctx context.Context, floor *pacing.Floor, bytes int, growth float64) {
	d.scheduler.yield(ctx.Done(), nil, floor, max(bytes, accessCost), growth)
}

// AwaitRemoval is for a job that has removed segments of this log, and has now looked at so many of all logs. It waits until the job
// may remove more.
func (l *Log) AwaitRemoval(ctx context.Context, plan pacing.Spread, done, all int) {
	job := spreadJob{scheduler: &l.disk.scheduler, plan: plan, stop: ctx.Done()}
	job.await(done, all, recoveryPointCost)
}

// rounds calls round whenever the queue has logs, but at most once an interval, and at first after one. It returns when ctx ends, or
// a round fails: then the disk is fenced, and nothing more will be written. It sleeps while the queue is empty.
func (q queue) rounds(ctx context.Context, interval time.Duration, round func() error) {
	for began := (time.Time{}); ; {
		if q.len() == 0 || began.IsZero() {
			select {
			case <-q.wake:
			case <-ctx.Done():
				return
			}
			began = time.Now()
		}
		select {
		case <-time.After(time.Until(began.Add(interval))):
		case <-ctx.Done():
			return
		}
		began = time.Now()
		if round() != nil {
			return
		}
	}
}

// appendRate measures how fast logs grow.
type appendRate struct {
	bytes atomic.Int64
	mu    sync.Mutex // a leaf; guards meter
	meter pacing.Meter
}

func (r *appendRate) bytesPerSecond() float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.meter.Rate(time.Now(), r.bytes.Load())
}

// noteAppended counts bytes that were added to the log.
func (l *Log) noteAppended(n int64) {
	l.appended.bytes.Add(n)
	l.disk.scheduler.appended.bytes.Add(n)
}

// Growth returns by how many bytes per second the log has grown recently. It measures from its first call on.
func (l *Log) Growth() float64 { return l.appended.bytesPerSecond() }
