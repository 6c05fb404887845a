package storage

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// runningDisk is a fixture whose disk is running. It counts the changes made to files.
type runningDisk struct {
	*fixture
	mem     *vfs.Mem
	changes atomic.Int64
	stop    func()
}

const testInterval = time.Minute

// newRunningDisk must be called inside synctest.Test.
func newRunningDisk(t *testing.T, c Config) *runningDisk {
	s := &runningDisk{mem: vfs.NewMem()}
	s.fixture = newFixture(t, vfs.NewFaulty(s.mem, func(op vfs.Op) error {
		if op.Kind.Changes() {
			s.changes.Add(1)
		}
		return nil
	}), c)
	s.disk.recoveryPointInterval = testInterval
	stop := runDisk(s.disk)
	s.stop = func() { s.must(stop()) }
	return s
}

// write appends about so many bytes, which are synced when it returns.
func (s *runningDisk) write(bytes int64) {
	s.t.Helper()
	for end := s.log.Size() + bytes; s.log.Size() < end; {
		s.append(20)
	}
	synctest.Wait()
}

func bigSegments() Config {
	c := smallSegments()
	c.SegmentBytes, c.IndexIntervalBytes, c.IndexBytes = 1<<30, 4096, 1<<20
	return c
}

// Goal: a crash after a recovery point costs no more than what was written after it.
// Method: crash before and after the interval has passed, and ask recovery how
// much it read.
func TestACrashAfterTheIntervalChecksWhatCameAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRunningDisk(t, bigSegments())
		defer s.stop()
		checked := func() int64 {
			t.Helper()
			after := newFixture(t, s.mem.Crash(), bigSegments())
			same(t, after.all(), s.all())
			return after.found.BytesChecked
		}
		s.write(3 * uncheckedBytesMax)
		time.Sleep(testInterval - time.Second)
		if got, all := checked(), s.log.Size(); got < all {
			t.Errorf("before the interval: %d bytes checked, of %d", got, all)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		point, before := s.log.RecoveryPoint(), s.log.Size()
		if point != s.log.EndOffset() {
			t.Errorf("after the interval: the recovery point is %d, the log ends at %d", point, s.log.EndOffset())
		}
		s.write(1000)
		// From the last entry of the index on, and one batch of room.
		if got, most := checked(), s.log.Size()-before+2*4096; got > most || got == 0 {
			t.Errorf("after the interval: %d bytes checked, want at most %d", got, most)
		}
	})
}

// A log keeps its recovery point if it has little above it, or if nothing was written
// since the last one.
func TestNoRecoveryPointAdvancesWithoutNeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRunningDisk(t, bigSegments())
		defer s.stop()
		idle := func(when string) {
			t.Helper()
			before := s.changes.Load()
			time.Sleep(100 * testInterval)
			synctest.Wait()
			if got := s.changes.Load() - before; got != 0 {
				t.Errorf("%s: %d changes of files", when, got)
			}
		}
		s.write(uncheckedBytesMax / 2)
		idle("little was written")
		s.write(uncheckedBytesMax)
		time.Sleep(testInterval)
		synctest.Wait()
		if s.log.RecoveryPoint() == 0 {
			t.Error("the recovery point has not moved")
		}
		idle("after a recovery point")
	})
}

// Records that recovery has checked after one crash need not be checked after the next.
func TestRecoveryIsFollowedByANewRecoveryPoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRunningDisk(t, bigSegments())
		s.write(2 * uncheckedBytesMax)
		crashed := s.mem.Crash()
		s.stop()
		after := newFixture(t, crashed, bigSegments())
		s.must(after.disk.advanceWaiting(t.Context(), 0))
		again := newFixture(t, crashed.Crash(), bigSegments())
		if got := again.found.BytesChecked; got > 2*4096 {
			t.Errorf("%d bytes checked after the second crash, %d after the first", got, after.found.BytesChecked)
		}
	})
}

// A crash does not lose how far the cleaner has come.
func TestTheCleanersProgressIsSaved(t *testing.T) {
	c := smallSegments()
	c.Compact, c.Delete = true, false
	m := vfs.NewMem()
	b := newFixture(t, m, c)
	for range 40 {
		b.append(3)
		b.sync()
	}
	if _, err := b.log.Compactor().Clean(CleanOptions{Now: testNow.Time(), EndOffset: b.log.EndOffset()}); err != nil {
		t.Fatal(err)
	}
	b.must(b.disk.advanceWaiting(t.Context(), 0))
	after := newFixture(t, m.Crash(), c)
	if got, want := after.log.compactor.cleanedTo, b.log.compactor.cleanedTo; got != want || want == model.Offset(0) {
		t.Errorf("cleaned up to %d, want %d", got, want)
	}
}

// However fast logs are written, a recovery has a bounded amount to check.
func TestADiskWithMuchToCheckAdvancesRecoveryPointsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 100 << 10
		s := newRunningDisk(t, bigSegments())
		defer s.stop()
		synctest.Wait()
		s.disk.diskUncheckedBytesMax = limit
		for range 20 {
			s.write(limit / 3)
			if got := newFixture(t, s.mem.Clone(), bigSegments()).found.BytesChecked; got > limit+2*4096 {
				t.Fatalf("%d bytes checked after a crash", got)
			}
		}
	})
}

// Goal: the loss of a sealed segment is not taken for a torn end after a crash, although the interval has not passed.
func TestASealedSegmentIsRecordedSoonAfterTheRoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRunningDisk(t, smallSegments())
		defer s.stop()
		s.write(4 * smallSegments().SegmentBytes)
		time.Sleep(2 * rolledAdvanceDelay)
		synctest.Wait()
		crashed, missing := s.mem.Crash(), s.log.segments[1]
		s.must(crashed.Remove(missing.logPath))
		found, err := NewDisk(DiskOptions{FS: crashed, Dir: testDir, Logger: quiet()}).Expected(s.log.tp)
		s.must(err)
		if len(found.Faulty) != 1 || found.Faulty[0].Base != missing.base {
			t.Errorf("expected %+v, without the segment at %d", found, missing.base)
		}
	})
}

// Linux reports a failed write-back to one sync only, and may drop the pages. An advance that has begun before the failure
// must not take the success of its own sync for proof that the records are on the disk.
func TestAdvancingARecoveryPointDoesNotRepeatAFailedSync(t *testing.T) {
	var b *fixture
	armed, failing := false, false
	b = newFixture(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		switch {
		case armed && op.Kind == vfs.OpWrite: // of an index: the advance has begun, and does not hold syncing yet
			armed, failing = false, true
			b.log.commit()
		case failing && op.Kind == vfs.OpSyncData:
			failing = false
			return syscall.EIO
		}
		return nil
	}), smallSegments())
	for range 4 {
		b.append(1)
	}
	armed = true
	err := b.log.saved.advanceRecoveryPoint()
	if l := b.log; !errors.Is(err, ErrFenced) || l.SyncedEnd() != 0 || l.DurableEnd() != 0 || l.RecoveryPoint() != 0 {
		t.Errorf("the advance: %v; synced to %d, durable to %d, recovery point %d", err, l.SyncedEnd(), l.DurableEnd(), l.RecoveryPoint())
	}
}
