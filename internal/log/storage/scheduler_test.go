package storage

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/log/pacing"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// keepCommitting has a disk's scheduler see commits until stop is called. They take no time, so the budget stays at its lowest,
// 16 MiB/s. It needs synctest.
func keepCommitting(d *Disk) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for err := error(nil); err == nil; err = retry.Sleep(ctx, quietAfter/2) {
			d.scheduler.beginCommit()
			d.scheduler.endCommit(time.Now())
		}
	}()
	synctest.Wait()
	return cancel
}

// stepTimes notes when the operations of a job happen.
type stepTimes struct {
	mu    sync.Mutex
	times []time.Time
}

func (s *stepTimes) watch(fs vfs.FS, isStep func(vfs.Op) bool) vfs.FS {
	return vfs.NewFaulty(fs, func(op vfs.Op) error {
		if isStep(op) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.times = append(s.times, time.Now())
		}
		return nil
	})
}

// take returns how many steps there were since the last call, and the time from the first to the last.
func (s *stepTimes) take() (steps int, span time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if steps = len(s.times); steps > 0 {
		span = s.times[steps-1].Sub(s.times[0])
	}
	s.times = nil
	return steps, span
}

func TestJobsAreSpreadUntilTheyAreDueUnlessNobodyGains(t *testing.T) {
	const logs = 40
	type job struct {
		isStep func(vfs.Op) bool
		within time.Duration
		run    func(t *testing.T, m *logSet)
	}
	jobs := map[string]job{
		"journal": {
			func(op vfs.Op) bool { return op.Kind == vfs.OpSyncData && strings.HasSuffix(op.Name, logSuffix) }, testInterval / journalRotationShare,
			func(t *testing.T, m *logSet) { require.NoError(t, m.disk.rotateJournal(true, t.Context().Done())) },
		},
		"logs": {
			func(op vfs.Op) bool { return op.Kind == vfs.OpCreate && strings.Contains(op.Name, ManifestFile) }, testInterval,
			func(t *testing.T, m *logSet) {
				for _, l := range m.logs {
					l.saved.queueAdvance()
				}
				require.NoError(t, m.disk.advanceWaiting(t.Context(), testInterval))
			},
		},
		"removals": {
			func(op vfs.Op) bool { return op.Kind == vfs.OpRemoveAll && strings.HasSuffix(op.Name, logSuffix) }, DeletionsWithin,
			func(t *testing.T, m *logSet) {
				dir := filepath.Join(testDir, "gone")
				require.NoError(t, m.disk.fs.MkdirAll(dir))
				for i := range logs {
					require.NoError(t, vfs.WriteFile(m.disk.fs, filepath.Join(dir, fmt.Sprint(i, logSuffix)), []byte("x")))
				}
				m.disk.remover.schedule(dir, 0)
				m.disk.remover.removeDue(m.disk, m.disk.scheduler.spread(nil, DeletionsWithin))
			},
		},
	}
	for name, j := range jobs {
		for _, disk := range []string{"busy", "quiet", "low on space"} {
			synctest.Test(t, func(t *testing.T) {
				var steps stepTimes
				m := newJournaledSet(t, steps.watch(vfs.NewMem(), j.isStep), testDir, logs)
				m.appendAll(t)
				m.disk.commitJournal(nil)
				time.Sleep(quietAfter)
				steps.take()
				least, most := time.Duration(0), time.Duration(0)
				if disk != "quiet" {
					defer keepCommitting(m.disk)()
				}
				m.disk.scheduler.lowOnSpace.Store(disk == "low on space")
				if disk == "busy" {
					least, most = j.within/2, j.within*9/10
				}
				j.run(t, m)
				if n, span := steps.take(); n != logs || span < least || span > most {
					t.Errorf("%s on a disk that is %s: %d steps in %s, want %d in %s to %s", name, disk, n, span, logs, least, most)
				}
			})
		}
	}
}

// The budget would let 200 steps take 12 s.
func TestAJobYieldsToTheBudgetUntilItWouldBeLate(t *testing.T) {
	for within, want := range map[time.Duration]time.Duration{time.Second: 800 * time.Millisecond, 17 * time.Second: 12500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			d := newQuietDisk(vfs.NewMem(), testDir)
			defer keepCommitting(d)()
			job := d.scheduler.spread(nil, within)
			for i := range 200 {
				job.await(i, 200, 1<<20)
			}
			if took := time.Since(job.plan.Began); (took-want).Abs() > want/50 || d.BackgroundStats().Yielded == 0 {
				t.Errorf("a job that is due in %s took %s, want %s; %+v", within, took, want, d.BackgroundStats())
			}
		})
	}
}

func TestAJobThatIsNeverDueGetsTheBudgetOrItsFloor(t *testing.T) {
	for growth, want := range map[float64]float64{0: 16, 50 << 20: 100} {
		synctest.Test(t, func(t *testing.T) {
			d := newQuietDisk(vfs.NewMem(), testDir)
			defer keepCommitting(d)()
			var floor pacing.Floor
			began := time.Now()
			for range 2000 {
				d.Yield(t.Context(), &floor, 1<<20, growth)
			}
			if got := 2000 / time.Since(began).Seconds(); got < 0.98*want || got > 1.2*want {
				t.Errorf("%.0f MiB/s, want %.0f", got, want)
			}
		})
	}
}

// Logs that grow faster than the budget admits their recovery points still have a bounded amount to check.
func TestTheBoundOnRecoveryHoldsWhateverTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 200 << 10
		m := newJournaledSet(t, vfs.NewMem(), testDir, 50)
		m.disk.diskUncheckedBytesMax = limit
		m.run()
		defer m.stop()
		for range 500 {
			m.appendAll(t)
			time.Sleep(5 * time.Millisecond)
			if got := m.disk.uncheckedBytes.Load(); got > limit {
				t.Fatalf("%d bytes are above the recovery points", got)
			}
		}
	})
}

func TestCompactionYieldsUntilItIsDueOrWaitedFor(t *testing.T) {
	f := func(what string, due time.Duration, meanwhile func(*fixture), least, most time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			c := smallSegments()
			c.Compact, c.Delete = true, false
			b := newFixture(t, vfs.NewMem(), c)
			for range 400 {
				b.append(3)
			}
			b.sync()
			defer keepCommitting(b.disk)()
			var other sync.WaitGroup
			defer other.Wait()
			other.Go(func() { time.Sleep(100 * time.Millisecond); meanwhile(b) })
			began := time.Now()
			_, err := b.log.Compactor().Clean(CleanOptions{Now: testNow.Time(), EndOffset: b.log.EndOffset(), Due: began.Add(due)})
			if took := time.Since(began); took < least || took > most || (err != nil) != (what == "closed") {
				t.Errorf("%s: the pass took %s, want %s to %s; %v", what, took, least, most, err)
			}
		})
	}
	const ms = time.Millisecond
	f("never due", time.Hour, func(*fixture) {}, 1000*ms, time.Minute)
	f("due", 300*ms, func(*fixture) {}, 300*ms, 400*ms)
	f("waited for", time.Hour, func(b *fixture) { b.log.Compactor().CleanedTo() }, 100*ms, 100*ms)
	f("closed", time.Hour, func(b *fixture) { b.must(b.log.Close()) }, 100*ms, 100*ms)
}

func TestARemovalDoesNotFollowALink(t *testing.T) {
	dir, elsewhere := t.TempDir(), t.TempDir()
	link, kept := filepath.Join(dir, "t-0.1"+deletedDirSuffix), filepath.Join(elsewhere, "0.log")
	require.NoError(t, os.WriteFile(kept, nil, 0o600))
	if err := os.Symlink(elsewhere, link); err != nil {
		t.Skip("this user cannot make links:", err)
	}
	d := newQuietDisk(vfs.OS(), dir)
	d.remover.schedule(link, 0)
	d.RemoveDeleted()
	_, linkErr := os.Lstat(link)
	if _, err := os.Stat(kept); err != nil || !isNotExist(linkErr) {
		t.Errorf("the file behind the link: %v; the link: %v", err, linkErr)
	}
}

// writeBackRecorder is a file that notes how far its pages were handed to the disk.
type writeBackRecorder struct {
	vfs.File
	to, largest, holes int64
}

func (f *writeBackRecorder) WriteBack(off, length int64) {
	if size, _ := f.Size(); off != f.to || off+length > size {
		f.holes++
	}
	f.to, f.largest = off+length, max(f.largest, length)
}

func TestDirtyPagesAreWrittenBehindInPieces(t *testing.T) {
	relaxed := bigSegments()
	relaxed.FlushInterval = time.Hour
	f := func(what string, c Config, bytes int64, written bool) {
		b := newJournaled(t, vfs.NewMem())
		b.log.SetConfig(c)
		buffer := b.log.active().file.File.(*writeBuffer)
		file := &writeBackRecorder{File: buffer.File, to: b.log.Size()}
		buffer.File = file
		want := file.to
		for end := want + bytes; b.log.Size() < end; {
			b.append(100)
		}
		b.must(b.disk.writeBehind(t.Context(), 0))
		if written {
			want = b.log.Size()
		}
		if file.to != want || file.holes > 0 || file.largest > writeBehindBytesMax {
			t.Errorf("%s: %+v, want up to %d", what, file, want)
		}
		b.must(b.log.Close())
	}
	f("journaled", bigSegments(), 3*writeBehindBytesMin/2, true)
	f("with flush.ms", relaxed, 5*writeBehindBytesMax/2, true)
	f("a quiet log", bigSegments(), writeBehindBytesMin/2, false)
}

// A sender that waits for each append meets a disk that does 100 syncs in each tenth of a second.
func TestCommitsOnALimitedDiskKeepADistance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slice = 100 * time.Millisecond
		var mu sync.Mutex
		used := make(map[time.Time]int)
		b := newJournaled(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
			if op.Kind == vfs.OpSyncData {
				begins := time.Now()
				mu.Lock()
				if used[begins.Truncate(slice)] == 100 {
					begins = begins.Truncate(slice).Add(slice)
				}
				used[begins.Truncate(slice)]++
				mu.Unlock()
				time.Sleep(time.Until(begins) + 300*time.Microsecond)
			}
			return nil
		}))
		b.disk.recoveryPointInterval = testInterval
		stop := runDisk(b.disk)
		defer func() { b.must(stop()) }()
		longest := func(length time.Duration) (wait time.Duration) {
			for end := time.Now().Add(length); time.Now().Before(end); {
				began := time.Now()
				for b.append(1); b.log.DurableEnd() < b.log.EndOffset(); synctest.Wait() {
					time.Sleep(100 * time.Microsecond)
				}
				wait = max(wait, time.Since(began))
			}
			return wait
		}
		before, after := longest(4*time.Second), longest(3*time.Second)
		if spacing := b.disk.BackgroundStats().CommitSpacing; before < 50*time.Millisecond || after > 15*time.Millisecond || spacing == 0 {
			t.Errorf("the longest wait was %s at first, and then %s, with a spacing of %s", before, after, spacing)
		}
	})
}
