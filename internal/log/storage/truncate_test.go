package storage

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A leader that has written nothing leaves an epoch that starts at its log's end. A cut there
// removes the epoch, also after a restart: else the replica and a leader that does not know
// the epoch would ask each other for ever.
func TestATruncationAtTheEndForgetsAnEpochWithoutRecords(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), smallSegments())
	b.mustAppend(values(3, "v"), Append{LeaderEpoch: 1, Now: testNow})
	b.sync()
	b.must(b.log.StartEpoch(7))
	b.must(b.log.TruncateTo(b.log.EndOffset() + 1))
	latest := func(want model.LeaderEpoch) {
		t.Helper()
		if got, ok := b.log.LatestEpoch(); !ok || got != want {
			t.Errorf("latest epoch %d, %t, want %d", got, ok, want)
		}
	}
	latest(7) // beyond the end nothing is cut
	b.must(b.log.TruncateTo(b.log.EndOffset()))
	latest(1)
	if end := b.log.EndOffset(); end != 3 {
		t.Errorf("ends at %d", end)
	}
	b = b.reopen(false)
	latest(1)
}

// severalSegments is a log of one producer's records, 0 to 29, with its snapshots.
func severalSegments(t *testing.T, fs vfs.FS) *fixture {
	t.Helper()
	b := newFixture(t, fs, smallSegments())
	for n := range 30 {
		b.mustAppend(produced(1, 0, model.Sequence(n), 1), Append{Now: testNow})
	}
	b.sync()
	if n := len(b.log.segments); n < 3 {
		t.Fatalf("%d segments", n)
	}
	return b
}

// A truncated log ends below its saved recovery point, which must not count as damage.
func TestATruncatedLogIsOpenedAfterACrash(t *testing.T) {
	m := vfs.NewMem()
	b := severalSegments(t, m)
	b.must(b.disk.AdvanceRecoveryPoints())
	want := b.all()[:5]
	b.must(b.log.TruncateTo(5))
	crashed := m.Crash()
	// Recovery would trust whatever is appended below a point that stayed, although it was never synced.
	points, err := ReadOffsetFile(crashed, testDir, RecoveryPointFile)
	b.must(err)
	if point, ok := points[b.log.tp]; !ok || point > 5 {
		t.Errorf("the recovery points are %v, and the log ends at 5", points)
	}
	after := newFixture(t, crashed, smallSegments())
	same(t, after.all(), want)
}

// A batch that was truncated away is appended, not deduplicated, when its producer sends it again.
func TestATruncationForgetsWhatProducersSentBehindIt(t *testing.T) {
	b := severalSegments(t, vfs.NewMem())
	b.must(b.log.TruncateTo(5))
	b.mustAppend(produced(1, 0, 5, 1), Append{Now: testNow})
	if end := b.log.EndOffset(); end != 6 {
		t.Errorf("the log ends at %d, want 6", end)
	}
}
