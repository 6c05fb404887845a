package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// withTransactions returns a saved log of several segments. Transactions of three producers span them; half are aborted.
func withTransactions(t *testing.T, fs vfs.FS) *fixture {
	b := newFixture(t, fs, txnConfig())
	var sequences [3]model.Sequence
	for i := range 60 {
		id := model.ProducerID(i % 3)
		if i%12 >= 9 {
			kind := []record.ControlType{record.ControlAbort, record.ControlCommit}[(i/12+i)%2]
			b.mustAppend(markerBatch(id, 0, kind), Append{Now: testNow, Origin: producers.FromCoordinator})
			continue
		}
		b.mustAppend(keyed(&record.Producer{ID: id, BaseSequence: sequences[id]}, true, "k", "v"), Append{Now: testNow, SkipVerification: true})
		sequences[id]++
	}
	b.sync()
	b.must(b.log.saved.advanceRecoveryPoint())
	return b
}

// keepingDamage opens the log of a file system as a partition does.
func keepingDamage(t *testing.T, fs vfs.FS) (*fixture, error) {
	b := &fixture{t: t, fs: fs, disk: newQuietDisk(fs, testDir)}
	b.must(b.disk.ReplayJournal(func() error { return errors.New("the journal is damaged") }))
	return b, b.openKeepingDamage()
}

func (b *fixture) openKeepingDamage() (err error) {
	b.log, _, err = Open(Options{
		FS: b.fs, Disk: b.disk, Dir: testDir + "/" + testPartition.String(), TopicPartition: testPartition, Config: txnConfig(), KeepDamaged: true,
	})
	return err
}

// repairFrom repairs the segment at base. It gives up what other, which may be nil, lacks too.
func (b *fixture) repairFrom(base model.Offset, other *fixture) error {
	r, err := b.log.BeginRepair(base)
	b.must(err)
	for want := r.Remaining(); want.From < want.To && err == nil; want = r.Remaining() {
		piece, readErr := b.log.ReadPiece(want, 200)
		b.must(readErr)
		if piece.Lacks && other != nil {
			piece, readErr = other.log.ReadPiece(want, 0)
		}
		b.must(readErr)
		if piece.Lacks {
			err = r.GiveUp(piece.Next)
			continue
		}
		b.must(r.Check(&piece))
		err = r.Add(&piece)
	}
	if err != nil {
		return errors.Join(err, r.Discard())
	}
	_, err = r.Commit()
	return err
}

func (b *fixture) flipIn(s *logSegment, position int64) {
	data, err := readFile(b.fs, s.logPath)
	b.must(err)
	f, err := b.fs.OpenReadWrite(s.logPath)
	b.must(err)
	_, err = f.WriteAt([]byte{data[position] ^ 1}, position)
	b.must(errors.Join(err, f.Sync(), f.Close()))
}

func (b *fixture) wantCommitted(want []model.Offset, when string) {
	b.t.Helper()
	if got := committed(b, 0, b.log.EndOffset()); !slices.Equal(got, want) {
		b.t.Fatalf("%s: read_committed gets %v, want %v", when, got, want)
	}
}

// The power fails before each operation of a repair. What is left opens, and can be repaired or needs no repair.
func TestARepairSurvivesEveryCrash(t *testing.T) {
	whole := withTransactions(t, vfs.NewMem())
	want, rng := committed(whole, 0, 60), rand.New(rand.NewPCG(1, 2))
	for _, missing := range []bool{false, true} {
		mem, watching := vfs.NewMem(), false
		var crashes []*vfs.Mem
		b := withTransactions(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
			if watching && op.Kind.Changes() {
				crashes = append(crashes, mem.Clone(), mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5, DataLoss: 0.5}))
			}
			return nil
		}))
		s := b.log.segments[2]
		b.flipIn(s, 150)
		if missing {
			b.must(errors.Join(mem.Remove(s.logPath), mem.Remove(s.aborted.path), mem.SyncDir(b.log.dir)))
		}
		watching = true
		b.must(b.repairFrom(s.base, whole))
		watching = false
		for i, crashed := range append(crashes, mem.Crash()) {
			after, err := keepingDamage(t, crashed)
			b.must(err)
			after.log.NoteDamage(new(Scrubber).Check(after.log, 0, func(ScrubStep) error { return nil }))
			if len(after.log.Damage()) > 0 {
				if i == len(crashes) {
					t.Fatalf("after the repair: %v", after.log.Damage()[0].Cause)
				}
				after.must(after.repairFrom(s.base, whole))
			}
			after.wantCommitted(want, fmt.Sprintf("missing %t, crash %d", missing, i))
		}
	}
}

// Each segment in turn is lost on all replicas. A new follower then serves the same committed records as the leader.
func TestFillersKeepTheOutcomeOfTransactions(t *testing.T) {
	for i := range len(withTransactions(t, vfs.NewMem()).log.segments) - 1 {
		b := withTransactions(t, vfs.NewMem())
		gone := Range{b.log.segments[i].base, b.log.segments[i+1].base}
		want := slices.DeleteFunc(committed(b, 0, 60), func(o model.Offset) bool { return gone.From <= o && o < gone.To })
		b.must(b.fs.Remove(b.log.segments[i].logPath))
		b.must(b.repairFrom(gone.From, nil))
		read, err := b.log.Read(Read{To: 60, MaxBytes: 1 << 20, Verify: true})
		b.must(err)
		follower := newFixture(t, vfs.NewMem(), Config{RetentionBytes: -1, RetentionAge: -1})
		_, err = follower.log.AppendFollower(read.Batches)
		b.must(err)
		for name, replica := range map[string]*fixture{"leader": b.reopen(true), "follower": follower} {
			replica.wantCommitted(want, fmt.Sprintf("the %s without segment %d", name, i))
			_, open := replica.log.FirstUnstableOffset()
			if lost := replica.log.Lost(); open || !slices.Equal(lost, []Range{gone}) || len(replica.disk.DamagedLogs()) != 1 {
				t.Errorf("the %s has lost %v, want %v; a transaction is open: %t", name, lost, gone, open)
			}
			b.must(replica.log.AdvanceStart(gone.To))
			if len(replica.disk.DamagedLogs()) > 0 {
				t.Errorf("the %s still reports deleted offsets", name)
			}
		}
	}
}

func TestOffsetsAreNotGivenUpIfAnOutcomeIsUnknown(t *testing.T) {
	b := withTransactions(t, vfs.NewMem())
	s := b.log.segments[1]
	b.must(errors.Join(b.fs.Remove(s.logPath), b.fs.Remove(s.aborted.path)))
	if err := b.repairFrom(s.base, nil); !errors.Is(err, ErrNoFillers) {
		t.Errorf("got %v", err)
	}
}

// A shortened or missing segment must fail a read, not look like a gap, and must be found at every start until it is repaired.
func TestALogOpensWithADamagedSealedSegment(t *testing.T) {
	for _, size := range []int64{-1, 0, 100} {
		b := withTransactions(t, vfs.NewMem())
		s, next := b.log.segments[1], b.log.segments[2].base
		b.must(errors.Join(b.log.Close(), setFileSize(b.fs, s.logPath, max(size, 0), true)))
		if size < 0 {
			b.must(b.fs.Remove(s.logPath))
		}
		for range 2 {
			b.must(b.openKeepingDamage())
			_, inside := b.log.Read(Read{From: s.base + 1, To: 60, MaxBytes: 1 << 20})
			_, after := b.log.Read(Read{From: next, To: 60, MaxBytes: 1 << 20})
			before, err := b.log.Read(Read{To: 60, MaxBytes: 1 << 20})
			if damage := b.log.Damage(); len(damage) != 1 || damage[0].Range != (Range{s.base, next}) || !isCorrupt(inside) || before.NextOffset != s.base {
				t.Fatalf("size %d: damage %v, a read inside gets %v, and one before ends at %d", size, damage, inside, before.NextOffset)
			}
			b.append(1)
			b.must(errors.Join(err, after, b.log.Close()))
		}
	}
}

func TestAReadErrorIsDamageUntilItPasses(t *testing.T) {
	var failure error
	var path string
	b := withTransactions(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Name == path {
			return failure
		}
		return nil
	}))
	s := b.log.segments[1]
	want := Range{s.base, b.log.segments[2].base}
	path, failure = s.logPath, syscall.ENOMEM
	if _, err := b.log.ReadPiece(want, 100); err == nil || len(b.log.Damage()) > 0 {
		t.Fatalf("a shortage of memory gives %v, and the damage %v", err, b.log.Damage())
	}
	failure = syscall.EIO
	piece, err := b.log.ReadPiece(want, 100)
	recheck := func() error { return new(Scrubber).Recheck(b.log, s.base, func(ScrubStep) error { return nil }) }
	b.must(err)
	if !piece.Lacks || !piece.ReadFailed || piece.Next != want.To || recheck() == nil || len(b.log.Damage()) != 1 {
		t.Fatalf("got %+v, and the damage %v", piece, b.log.Damage())
	}
	failure = nil
	b.must(recheck())
	if len(b.log.Damage()) > 0 {
		t.Error("the damage stays")
	}
}

func TestALogThatLacksItsEndKeepsTheSegmentsBefore(t *testing.T) {
	b := withTransactions(t, vfs.NewMem())
	last, want := b.log.active(), b.all()
	b.must(errors.Join(b.log.Close(), b.disk.AdvanceRecoveryPoints(), setFileSize(b.fs, last.logPath, 10, true)))
	aside, ok, err := b.disk.SetDamagedEndAside(testPartition, b.openKeepingDamage())
	b.must(err)
	if !ok {
		t.Fatal("the whole log would be set aside")
	}
	_, err = b.fs.Stat(segmentPath(aside, last.base) + logSuffix)
	b.must(err)
	restarted, err := keepingDamage(t, b.fs.(*vfs.Mem).Crash())
	b.must(errors.Join(err, b.openKeepingDamage()))
	for _, after := range []*fixture{b, restarted} {
		if got := after.all(); after.log.EndOffset() != last.base || !slices.Equal(got, want[:len(got)]) {
			t.Errorf("the log ends at %d, not %d, and has %v", after.log.EndOffset(), last.base, got)
		}
	}
}

// The other replica has not compacted yet, so a replaced value comes back. It must not outlive the tombstone that hides it.
func TestARepairedSegmentIsCompactedAgain(t *testing.T) {
	var replicas [2]*fixture
	for i := range replicas {
		b := newFixture(t, vfs.NewMem(), compacted())
		for n := range 40 {
			pair := map[int][]string{0: {"erased", "secret"}, 25: {"erased", ""}}[n]
			if pair == nil {
				pair = []string{fmt.Sprint(n), "v"}
			}
			b.mustAppend(keyed(nil, false, pair...), Append{Now: testNow})
		}
		replicas[i] = b
	}
	b, want := replicas[0], table(t, replicas[0])
	b.clean(testNow.Time(), 0)
	b.must(b.fs.Remove(b.log.segments[0].logPath))
	b.must(b.repairFrom(0, replicas[1]))
	b = b.reopen(true)
	for range 20 {
		b.mustAppend(keyed(nil, false, "1", "v"), Append{Now: testNow})
	}
	b.clean(testNow.Time().AddDate(0, 0, 1), 0)
	wantTable(t, b, want, "after the tombstone has gone")
}

func TestSetAsideSegmentsGoOnlyBelowWhatIsCopied(t *testing.T) {
	b := withTransactions(t, vfs.NewMem())
	segments := b.log.segments
	b.must(b.log.Close())
	aside := b.disk.NewAside(testPartition, AsideDamaged)
	b.must(b.fs.Rename(b.log.dir, aside.Path))
	for _, step := range []struct{ end, first model.Offset }{{segments[2].base - 1, segments[1].base}, {1000, b.log.active().base}} {
		_, err := aside.RemoveSegmentsBelow(step.end)
		var left dirListing
		b.must(errors.Join(err, left.list(b.fs, aside.Path)))
		if left.segments[0] != step.first {
			t.Errorf("below %d: %v are left, want those from %d on", step.end, left.segments, step.first)
		}
	}
}
