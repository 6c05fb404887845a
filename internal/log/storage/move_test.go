package storage

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const otherDir = "other"

func noPace(context.Context, int) error { return nil }

// mover is a fixture with a second log directory.
type mover struct {
	*fixture
	other *Disk
}

func newMover(t *testing.T, fs vfs.FS, c Config) *mover {
	t.Helper()
	require.NoError(t, fs.MkdirAll(otherDir))
	c.ProducerIDExpiration = 1 << 62 // by the wall clock, where the test has its own
	b := newFixture(t, fs, c)
	b.must(fs.SyncDir("."))
	b.must(WriteTopicID(fs, testDir+"/"+testPartition.String(), model.UUID{1}))
	return &mover{b, newQuietDisk(fs, otherDir)}
}

// move moves the log to the other directory and calls do before each step.
func (m *mover) move(do func(*mover)) error {
	future, err := m.other.NewFuture(testPartition, model.UUID{1})
	if err != nil {
		return err
	}
	copied, err := m.log.StartMove(future, noPace)
	if err != nil {
		return err
	}
	for range 3 {
		do(m)
		if _, err := copied.Copy(context.Background()); err != nil {
			return err
		}
	}
	do(m)
	defer copied.HoldCleaner()()
	if err := copied.Finish(m.noteDurable, func(l *Log) { m.log = l }); err != nil {
		return err
	}
	return copied.Retire()
}

// content describes everything that a move must preserve.
func (m *mover) content() string {
	m.t.Helper()
	var epochs []string
	for o := m.log.StartOffset(); o < m.log.EndOffset(); o++ {
		e, ok := m.log.EpochAt(o)
		epochs = append(epochs, fmt.Sprint(e, ok))
	}
	last, ok := m.log.LatestEpoch()
	states := m.log.Producers()
	slices.SortFunc(states, func(a, b producers.State) int { return int(a.ProducerID - b.ProducerID) })
	return fmt.Sprint(m.log.StartOffset(), m.log.EndOffset(), m.log.Size(), m.all(), epochs, last, ok, states, m.log.compactor.cleanedTo)
}

// fill writes segments, epochs and producers, and moves the start into a segment.
func (m *mover) fill() {
	m.t.Helper()
	for epoch := range model.LeaderEpoch(3) {
		m.must(m.log.StartEpoch(epoch))
		for i := range 9 {
			if m.log.config().Compact {
				m.mustAppend(values(3, fmt.Sprint(epoch, i)), Append{LeaderEpoch: epoch, Now: testNow})
				continue
			}
			_, err := m.log.Append(produced(model.ProducerID(i%3), 0, model.Sequence(int(epoch)*9+i/3*3), 3),
				Append{LeaderEpoch: epoch, Now: testNow})
			m.must(err)
		}
	}
	m.must(m.log.StartEpoch(7))
	m.must(m.log.AdvanceStart(5))
}

func TestMovedLogIsTheSameInEverything(t *testing.T) {
	fs := vfs.NewMem()
	m := newMover(t, fs, smallSegments())
	m.fill()
	before := m.content()
	require.NoError(t, m.move(func(*mover) {}))
	if after := m.content(); after != before {
		t.Errorf("moved:\n%s\nbefore:\n%s", after, before)
	}
	if m.log.dir != otherDir+"/"+testPartition.String() || m.log.DurableEnd() != m.log.EndOffset() {
		t.Errorf("in %s, durable up to %d", m.log.dir, m.log.DurableEnd())
	}
	if took, err := TookOver(fs, m.log.dir); took || err != nil {
		t.Errorf("the move has not ended: %v", err)
	}
	// It goes on: appends, truncation, a restart.
	m.mustAppend(values(3, "w"), Append{LeaderEpoch: 8, Now: testNow})
	m.must(m.log.TruncateTo(20))
	m.must(m.log.Close())
	m.must(m.other.AdvanceRecoveryPoints())
	again := m.reopened(fs, false)
	if m.log.EndOffset() != again.log.EndOffset() || len(again.all()) == 0 || again.log.StartOffset() != 5 {
		t.Errorf("opened again: [%d, %d)", again.log.StartOffset(), again.log.EndOffset())
	}
}

// reopened opens the log in the other directory.
func (m *mover) reopened(fs vfs.FS, clean bool) *mover {
	m.t.Helper()
	other := newQuietDisk(fs, otherDir)
	log, _, err := Open(Options{
		FS: fs, Disk: other, Dir: otherDir + "/" + testPartition.String(), TopicPartition: testPartition,
		Config: *m.log.config(), Logger: quiet(), CleanShutdown: clean,
	})
	m.must(err)
	return &mover{&fixture{t: m.t, fs: fs, disk: other, log: log}, other}
}

// Changes of the log while it is copied reach the copy.
func TestLogChangesWhileItMoves(t *testing.T) {
	for seed := range uint64(60) {
		fs := vfs.NewMem()
		c := smallSegments()
		c.Compact = seed%2 == 0
		m := newMover(t, fs, c)
		m.fill()
		rng := rand.New(rand.NewPCG(seed, 0))
		want := ""
		err := m.move(func(m *mover) {
			m.sync()
			switch rng.IntN(6) {
			case 0:
				m.mustAppend(values(1+rng.IntN(40), fmt.Sprint(seed)), Append{LeaderEpoch: 9, Now: testNow})
			case 1:
				m.must(m.log.TruncateTo(m.log.StartOffset() + model.Offset(rng.Int64N(int64(m.log.EndOffset()-m.log.StartOffset())))))
				m.mustAppend(values(1+rng.IntN(40), "after"), Append{LeaderEpoch: 9, Now: testNow})
			case 2:
				m.must(m.log.AdvanceStart(m.log.StartOffset() + 3))
				_, err := m.log.Retain(testNow, m.log.EndOffset())
				m.must(err)
			case 3:
				_, err := m.log.Compactor().Clean(CleanOptions{Now: time.UnixMilli(int64(testNow)).Add(time.Hour), EndOffset: m.log.EndOffset()})
				m.must(err)
			case 4:
				m.must(m.disk.AdvanceRecoveryPoints())
			case 5:
				m.must(m.log.TruncateFullyAndStartAt(m.log.EndOffset()))
				m.mustAppend(values(20, "anew"), Append{LeaderEpoch: 9, Now: testNow})
			}
			want = m.content()
		})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if got := m.content(); got != want {
			t.Fatalf("seed %d: moved:\n%s\nbefore:\n%s", seed, got, want)
		}
	}
}

// A crash before any operation of a move leaves the whole log in one of the directories, and it
// is clear in which.
func TestMoveSurvivesACrashAnywhere(t *testing.T) {
	require.NotShort(t)
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		mem := vfs.NewMem()
		var m *mover
		want, checking, crashes := "", true, 0
		fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
			if checking || !op.Kind.Changes() {
				return nil
			}
			checking = true
			crashes++
			loss := vfs.CrashOptions{NameLoss: []float64{0, 0.3, 1}[rng.IntN(3)], DataLoss: []float64{0, 0.3, 1}[rng.IntN(3)]}
			clone := mem.CrashClone(rng, loss)
			if got := afterCrash(t, clone, *m.log.config()); got != want {
				t.Fatalf("seed %d, after a crash before %s %s:\n%s\nwant\n%s", seed, op.Kind, op.Name, got, want)
			}
			checking = false
			return nil
		})
		m = newMover(t, fs, smallSegments())
		m.fill()
		m.sync()
		m.must(m.disk.AdvanceRecoveryPoints())
		want = m.content()
		checking = false
		require.NoError(t, m.move(func(*mover) {}))
		checking = true
		if crashes < 100 {
			t.Fatalf("looked at %d crashes", crashes)
		}
	}
}

// afterCrash does at a start what package partition does, and opens the log.
func afterCrash(t *testing.T, fs vfs.FS, c Config) string {
	t.Helper()
	name := testPartition.String()
	at := ""
	for _, dir := range []string{testDir, otherDir} {
		if _, err := fs.Stat(dir + "/" + name); err != nil {
			continue
		}
		if took, err := TookOver(fs, dir+"/"+name); err != nil {
			t.Fatal(err)
		} else if took || at == "" {
			at = dir
		} else {
			t.Fatal("the log is in two directories, and neither has taken over")
		}
	}
	if at == "" {
		t.Fatal("the log is gone")
	}
	disk := newQuietDisk(fs, at)
	log, _, err := Open(Options{FS: fs, Disk: disk, Dir: at + "/" + name, TopicPartition: testPartition, Config: c, Logger: quiet()})
	require.NoError(t, err)
	m := &mover{&fixture{t: t, fs: fs, disk: disk, log: log}, nil}
	return m.content()
}

func FuzzParseFutureDir(f *testing.F) {
	f.Add("t-0.d41d8cd98f00b204e9800998ecf8427e-future")
	f.Fuzz(func(t *testing.T, name string) {
		tp, known, ok := ParseFutureDir(name)
		if known && !ok || known && tp.Partition < 0 {
			t.Fatalf("%q: %v %t %t", name, tp, known, ok)
		}
		if tp, ok := ParsePartitionDir(name); ok && tp.String() != name {
			t.Fatalf("%q is %v", name, tp)
		}
	})
}
