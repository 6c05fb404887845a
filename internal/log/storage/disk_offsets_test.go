package storage

import (
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// The saved offsets of a deleted partition must not apply to a new one of the same name: it
// would be refused as damaged, or start at the old one's offset.
func TestADeletedPartitionsSavedOffsetsAreNotThoseOfTheNextOfItsName(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		m := vfs.NewMem()
		b := newFixture(t, m, smallSegments())
		for range 10 {
			b.append(1)
		}
		b.sync()
		b.must(b.log.AdvanceStart(5))
		b.must(b.disk.AdvanceRecoveryPoints())
		dir, c := b.log.dir, *b.log.config()
		b.must(b.disk.Delete(b.log))
		disk := b.disk
		if restarted {
			m = m.Crash()
			disk = newQuietDisk(m, testDir)
		}
		b.must(disk.Forget(testPartition))
		l, _, err := Open(Options{FS: m, Disk: disk, Dir: dir, TopicPartition: testPartition, Config: c, Logger: quiet()})
		b.must(err)
		next := &fixture{t: t, fs: m, disk: disk, log: l}
		if a := next.append(3); a.BaseOffset != 0 {
			t.Errorf("restarted %t: the first record has offset %d", restarted, a.BaseOffset)
		}
		next.sync()
		after := newFixture(t, m.Crash(), c)
		same(t, after.all(), []string{"0=v-0", "1=v-1", "2=v-2"})
	}
}

// A log starts over when it is opened if its start was moved to an end that a crash took. A
// second crash in the middle of that is no damage: the recovery point has to go down first.
func TestACrashWhileOpeningStartsOverIsNoDamage(t *testing.T) {
	m := vfs.NewMem()
	b := newFixture(t, m, smallSegments())
	for range 40 {
		b.append(1)
		b.sync()
	}
	b.must(b.disk.AdvanceRecoveryPoints())
	b.append(3)
	start := b.log.EndOffset()
	b.must(b.log.AdvanceStart(start))
	m = m.Crash()
	rng := rand.New(rand.NewPCG(1, 1))
	checked := 0
	fs := vfs.NewFaulty(m, func(op vfs.Op) error {
		for range 5 {
			clone := m.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5, DataLoss: 0.5})
			after, err := openFixture(t, clone, smallSegments(), false)
			if err != nil {
				t.Fatalf("after a crash before %s %s: %v", op.Kind, op.Name, err)
			}
			checked++
			if got := after.log.StartOffset(); got != start || after.log.EndOffset() != start {
				t.Fatalf("after a crash before %s %s the log is [%d, %d), want it empty at %d",
					op.Kind, op.Name, got, after.log.EndOffset(), start)
			}
		}
		return nil
	})
	opened := newFixture(t, fs, smallSegments())
	if got := opened.log.StartOffset(); got != start || checked == 0 {
		t.Errorf("the log starts at %d, want %d; %d crashes", got, start, checked)
	}
}

// A returning node truncates many logs in turn. If they are small enough to recover quickly, the recovery point
// file is written once for all of them, and each truncation is still durable.
func TestTruncationsOfManySmallLogsWriteTheRecoveryPointsOnce(t *testing.T) {
	const count = 20
	m, writes := vfs.NewMem(), 0
	files := vfs.NewFaulty(m, func(op vfs.Op) error {
		if op.Kind == vfs.OpCreate && strings.Contains(op.Name, RecoveryPointFile) {
			writes++
		}
		return nil
	})
	open := func(on vfs.FS, disk *Disk) []*fixture {
		var all []*fixture
		for i := range count {
			b := &fixture{t: t, fs: on, disk: disk}
			tp := model.TopicPartition{Topic: "many", Partition: model.Partition(i)}
			dir := filepath.Join(testDir, tp.String())
			b.must(vfs.MkdirAllSynced(on, dir))
			var err error
			b.log, b.found, err = Open(Options{FS: on, Disk: disk, Dir: dir, TopicPartition: tp, Config: smallSegments(), Logger: quiet()})
			b.must(err)
			all = append(all, b)
		}
		return all
	}
	logs := open(files, newQuietDisk(files, testDir))
	for _, b := range logs {
		b.append(1)
		b.append(1)
	}
	logs[0].sync()
	logs[0].must(logs[0].disk.AdvanceRecoveryPoints())
	writes = 0
	for i, b := range logs {
		b.must(b.log.TruncateTo(1))
		crashed := m.Crash()
		for _, after := range open(crashed, newQuietDisk(crashed, testDir))[:i+1] {
			if end := after.log.EndOffset(); end != 1 {
				t.Fatalf("a log that was cut to 1 ends at %d after a power loss", end)
			}
		}
	}
	if writes != 1 {
		t.Errorf("the recovery points were written %d times", writes)
	}
}
