package storage

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// An append goes to the journal while the segment is being synced for an earlier one, and the journal's sync ends first.
func TestAJournaledAppendWaitsForAnEarlierOneThatBypassedTheJournal(t *testing.T) {
	b := newJournaled(t, vfs.NewMem())
	l, before := b.log, b.durable
	b.disk.journal.enabled.Store(false)
	b.append(1)
	b.disk.journal.enabled.Store(true)
	l.syncing.Lock()
	u, some := l.beginCommit()

	b.append(1)
	report(b.disk.commitJournal(nil))
	if bytes := b.disk.CommitStats().JournalBytes; bytes == 0 || b.durable != before {
		t.Errorf("with %d bytes in the journal the log is durable to %d, want %d", bytes, b.durable, before)
	}

	b.must(u.sync(l.fs, l.dir))
	l.endCommit(u, some)
	if b.durable != l.EndOffset() {
		t.Errorf("after both syncs the log is durable to %d of %d", b.durable, l.EndOffset())
	}
}

// The example at the top of commit.go, and its sequel at the top of recover.go.
func TestTheExampleOfFourAppends(t *testing.T) {
	mem := vfs.NewMem()
	b := newFixture(t, mem, bigSegments())
	l := b.log
	b.append(100)
	b.must(l.saved.advanceRecoveryPoint())
	b.sync()
	appendTen := func(toJournal bool) {
		b.disk.journal.enabled.Store(toJournal)
		b.append(10)
	}
	after := func(step int, end, synced, durable model.Offset) {
		t.Helper()
		if l.EndOffset() != end || l.SyncedEnd() != synced || b.durable != durable {
			t.Fatalf("after step %d: reported %d, %+v", step, b.durable, l.offsets)
		}
	}
	appendTen(true)
	after(1, 110, 100, 100)
	appendTen(true)
	after(2, 120, 100, 100)
	report(b.disk.commitJournal(nil))
	after(3, 120, 100, 120)
	appendTen(false)
	l.syncing.Lock()
	u, some := l.beginCommit()
	after(4, 130, 100, 120)
	appendTen(true)
	report(b.disk.commitJournal(nil))
	after(5, 140, 100, 120)

	crashed := newFixture(t, mem.Crash(), bigSegments())
	_, err := crashed.fs.Stat(segmentPath(l.dir, 120) + tornSuffix)
	if end := crashed.log.EndOffset(); end != 120 || err != nil {
		t.Errorf("after a power loss the log ends at %d; D is set aside: %v", end, err)
	}
	if end := newFixture(t, mem.Clone(), bigSegments()).log.EndOffset(); end != 140 {
		t.Errorf("if C has reached the disk, the log ends at %d", end)
	}

	b.must(u.sync(l.fs, l.dir))
	l.endCommit(u, some)
	after(6, 140, 130, 140)
	b.must(b.disk.rotateJournal(true, nil))
	after(7, 140, 140, 140)
}
