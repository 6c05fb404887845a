package storage

import (
	"testing"

	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A segment that ends right at the recovery point may have been sealed after the point was
// written. What sealing did to its files may be lost, so recovery has to check them.
func TestASegmentSealedAtTheRecoveryPointIsNotTrusted(t *testing.T) {
	m := vfs.NewMem()
	b := trickled(t, m)
	b.must(b.disk.AdvanceRecoveryPoints())
	old := b.log.active()
	b.log.write.Lock()
	b.must(b.log.activeEnd.roll(b.log.end))
	b.log.write.Unlock()
	b.append(1)
	b.sync()
	want, newest, batches := b.all(), old.newest, old.size.Load()
	if times := old.times.count(); times == 0 || b.log.RecoveryPoint() != b.log.segments[1].base {
		t.Fatalf("%d entries in the time index, recovery point %d", times, b.log.RecoveryPoint())
	}

	lose := map[string]func(f vfs.File) error{
		old.logPath: func(f vfs.File) error { return f.Truncate(batches + 1000) }, // zeros that were cut off
		old.times.path: func(f vfs.File) error { // the final entry has its length only
			_, err := f.WriteAt(make([]byte, segment.TimeEntrySize), int64(old.times.count()-1)*segment.TimeEntrySize)
			return err
		},
	}
	for path, do := range lose {
		clone := m.Clone()
		f, err := clone.OpenReadWrite(path)
		b.must(err)
		b.must(do(f))
		after := newFixture(t, clone, *b.log.config())
		same(t, after.all(), want)
		s := after.log.segments[0]
		s.newest = segment.NoTimeEntry(s.base) // so that it is read
		if got, err := s.largestTimestamp(&after.disk.handles); err != nil || got.Timestamp != newest.Timestamp {
			t.Errorf("%s: newest timestamp %d, want %d (%v)", path, got.Timestamp, newest.Timestamp, err)
		}
		if after.found.BytesCut != 0 || s.size.Load() != batches {
			t.Errorf("%s: %d bytes cut off, %d left, want 0, %d", path, after.found.BytesCut, s.size.Load(), batches)
		}
	}
}
