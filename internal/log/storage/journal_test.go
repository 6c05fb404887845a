package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/pacing"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

var journalDir = filepath.Join(testDir, journal.Dir)

func inJournal(op vfs.Op) bool { return strings.HasPrefix(op.Name, journalDir) }

// newJournaled returns a fixture with the journal, whose log has a durable name and one record.
func newJournaled(t tester, fs vfs.FS) *fixture {
	b := newFixture(t, fs, bigSegments())
	b.disk.EnableJournal()
	b.append(1)
	b.sync()
	return b
}

// newJournaledSet is newJournaled for many logs.
func newJournaledSet(t testing.TB, fs vfs.FS, dir string, n int) *logSet {
	m := newLogSet(t, fs, dir, n)
	m.disk.recoveryPointInterval = testInterval
	m.disk.EnableJournal()
	m.appendAll(t)
	m.disk.commit.drain((*Log).commit)
	return m
}

func TestManyLogsBecomeDurableWithOneWriteAndOneSync(t *testing.T) {
	mem := vfs.NewMem()
	require.NoError(t, vfs.MkdirAllSynced(mem, testDir))
	var ops []vfs.OpKind
	m := newJournaledSet(t, vfs.NewFaulty(mem, func(op vfs.Op) error { ops = append(ops, op.Kind); return nil }), testDir, 300)
	for range 2 { // the first commit creates the file
		m.appendAll(t)
		ops = nil
		if grown := m.disk.commitJournal(nil); len(grown) != len(m.logs) || m.disk.commit.len() > 0 {
			t.Fatalf("%d logs have become durable, and %d wait for a sync", len(grown), m.disk.commit.len())
		}
	}
	if !slices.Equal(ops, []vfs.OpKind{vfs.OpWrite, vfs.OpSyncData}) {
		t.Errorf("the commit took %v", ops)
	}
	crashed := mem.Crash()
	require.NoError(t, newQuietDisk(crashed, testDir).ReplayJournal(nil))
	for _, l := range newLogSet(t, crashed.Crash(), testDir, len(m.logs)).logs {
		if l.EndOffset() != 6 {
			t.Fatalf("%s ends at %d after a power loss", l.tp, l.EndOffset())
		}
	}
}

func TestWhatBypassesTheJournal(t *testing.T) {
	small := func(b *fixture) { b.append(1) }
	// written has the log take so many bytes some time ago, on a disk that gets a remedy.
	written := func(bytes int, ago model.Timestamp, remedy pacing.Remedy) func(*fixture) {
		return func(b *fixture) {
			b.log.activeEnd.recentBytes = recentCount{}
			b.log.activeEnd.choosePath(bytes, testNow-ago)
			b.disk.limit.current.Store(int32(remedy))
		}
	}
	// behind has so many commits of the journal find 128 KiB of the log.
	behind := func(b *fixture, commits int) {
		for range commits {
			b.log.journaledBytes = 2 * worthwhileSyncBytes
			b.log.noteJournalCommitLocked()
		}
	}
	for name, c := range map[string]struct {
		before, append func(*fixture)
		journaled      bool
		overflows      int64
	}{
		"nothing":               {func(*fixture) {}, small, true, 0},
		"a large append":        {func(*fixture) {}, func(b *fixture) { b.append(journalAppendBytesMax / 10) }, false, 0},
		"a busy log":            {written(busyBytes, 0, 0), small, false, 0},
		"a less busy one":       {written(busyBytes/2, 0, 0), small, true, 0},
		"too few operations":    {written(busyBytes, 0, pacing.Spacing), small, true, 0},
		"too little bandwidth":  {written(busyBytes/2, 0, pacing.Bypassing), small, false, 0},
		"and a quiet log":       {written(busyBytes/16, 0, pacing.Bypassing), small, true, 0},
		"a calmed log":          {written(busyBytes, 2*recentWindow, 0), small, true, 0},
		"a large sync":          {func(b *fixture) { b.append(journalAppendBytesMax / 10); b.sync(); written(0, 0, 0)(b) }, small, false, 0},
		"a small sync":          {func(b *fixture) { b.log.syncBytes = worthwhileSyncBytes; small(b); b.sync() }, small, true, 0},
		"a disk that is behind": {func(b *fixture) { behind(b, 20) }, small, false, 0},
		"one slow commit":       {func(b *fixture) { behind(b, 1) }, small, true, 0},
		"a full disk":           {func(b *fixture) { b.disk.MarkFull(testDir) }, small, false, 0},
		"a new segment":         {func(b *fixture) { b.must(b.log.activeEnd.roll(b.log.end)) }, small, false, 0},
		"no room":               {func(b *fixture) { b.disk.journal.bytes = 2 * journalFileBytesMax }, small, false, 1},
		"the metadata":          {func(b *fixture) { b.log.name = MetadataLogDir }, small, false, 0},
		"flush.ms":              {func(b *fixture) { c := bigSegments(); c.FlushInterval = time.Hour; b.log.SetConfig(c) }, small, false, 0},
	} {
		b := newJournaled(t, vfs.NewMem())
		c.before(b)
		c.append(b)
		b.sync()
		stats := b.disk.CommitStats()
		if stats.JournalBytes > 0 != c.journaled || stats.JournalOverflows != c.overflows || b.durable != b.log.EndOffset() {
			t.Errorf("%s: %d bytes in the journal, %d overflows, durable to %d of %d", name, stats.JournalBytes, stats.JournalOverflows,
				b.durable, b.log.EndOffset())
		}
		b.must(b.log.Close())
	}
}

func TestAFailureOfTheJournalIsFinal(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpOpenReadWrite, vfs.OpSyncDir, vfs.OpWrite, vfs.OpSyncData} {
		failures := 0
		b := newJournaled(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
			if op.Kind != kind || !inJournal(op) {
				return nil
			}
			failures++
			return syscall.EIO
		}))
		b.append(1)
		b.sync()
		_, err := b.log.Append(values(1, "v"), Append{Now: testNow})
		if err := errors.Join(err, b.disk.AdvanceRecoveryPoints()); !errors.Is(err, ErrFenced) || b.durable != 1 || failures != 1 {
			t.Errorf("%s has failed %d times: durable to %d, and then %v", kind, failures, b.durable, err)
		}
	}
}

// The journal is the only durable copy then, and the next start needs it.
func TestTheJournalStaysIfASegmentCannotBeSynced(t *testing.T) {
	mem, failing := vfs.NewMem(), false
	b := newJournaled(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if failing && op.Kind == vfs.OpSyncData && !inJournal(op) {
			return syscall.EIO
		}
		return nil
	}))
	b.append(2)
	b.sync()
	failing = true
	if err := b.disk.emptyJournal(); !errors.Is(err, ErrFenced) {
		t.Errorf("advancing the recovery points: %v", err)
	}
	if end := newFixture(t, mem.Crash(), bigSegments()).log.EndOffset(); end != 3 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestAReplayOnAFullDiskTakesTheBallastOrLosesNothing(t *testing.T) {
	mem := vfs.NewMem()
	b := newJournaled(t, mem)
	b.append(2)
	b.sync()
	crashed, full := mem.Crash(), true
	d := newQuietDisk(vfs.NewFaulty(crashed, func(op vfs.Op) error {
		if _, err := crashed.Stat(op.Name); op.Kind == vfs.OpRemove && err == nil {
			full = false
		}
		if full && op.Kind == vfs.OpWrite {
			return syscall.ENOSPC
		}
		return nil
	}), testDir)
	if err := d.ReplayJournal(nil); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "free some space") {
		t.Fatalf("without space: %v", err)
	}
	d.makeBallast(reserveBytesMin)
	require.NoError(t, d.ReplayJournal(nil))
	if end := newFixture(t, crashed.Crash(), bigSegments()).log.EndOffset(); end != 3 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestADamagedJournalIsSetAsideOnceTheLossIsRecorded(t *testing.T) {
	mem := vfs.NewMem()
	b := newJournaled(t, mem)
	for range 2 {
		b.append(1)
		b.sync()
	}
	crashed := mem.Crash()
	f, err := crashed.OpenReadWrite(journalDir + "/0")
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("rot"), 100)
	require.NoError(t, err)
	d, losses := newQuietDisk(crashed, testDir), 0
	if err := d.ReplayJournal(func() error { return syscall.EIO }); !errors.Is(err, syscall.EIO) {
		t.Fatalf("the loss was not recorded, and the replay says %v", err)
	}
	for range 2 {
		require.NoError(t, d.ReplayJournal(func() error { losses++; return nil }))
	}
	if end := newFixture(t, crashed, bigSegments()).log.EndOffset(); losses != 1 || end != 1 {
		t.Errorf("%d losses, and the log ends at %d", losses, end)
	}
}

// Goal: under load the journal keeps its size, and afterwards it goes away, with the records in it, and nothing more is done.
func TestTheJournalIsRecycledUnderLoadAndRemovedWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		var ops, removals atomic.Int64
		m := newJournaledSet(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
			ops.Add(1)
			if op.Kind == vfs.OpRemove && inJournal(op) {
				removals.Add(1)
			}
			return nil
		}), testDir, 20)
		const fileBytes = 32 << 10
		m.disk.journal.bytesMax = fileBytes
		m.run()
		defer m.stop()
		for range 200 {
			m.appendAll(t)
			<-time.After(10 * time.Millisecond)
		}
		files, err := mem.ReadDir(journalDir)
		require.NoError(t, err)
		stats := m.disk.CommitStats()
		if len(files) != 2 || max(files[0].Size, files[1].Size) > 3*fileBytes || removals.Load() > 0 ||
			stats.JournalBytes < 10*fileBytes || stats.JournalOverflows > 0 {
			t.Errorf("after %d bytes and %d overflows: %v, %d removed", stats.JournalBytes, stats.JournalOverflows, files, removals.Load())
		}
		<-time.After(3 * testInterval)
		before := ops.Load()
		<-time.After(10 * testInterval)
		if files, _ := mem.ReadDir(journalDir); len(files) > 0 || ops.Load() != before {
			t.Errorf("when idle: %v, and %d file operations", files, ops.Load()-before)
		}
	})
}

// The last append fills a file, which is recycled. It has to go all the same: its records may have been erased from the log.
func TestAJournalThatHasJustBeenRecycledIsRemovedToo(t *testing.T) {
	for name, wait := range map[string]func(*Disk){
		"idle":      func(*Disk) { time.Sleep(2*testInterval + time.Second); synctest.Wait() },
		"full disk": func(d *Disk) { d.MarkFull(testDir); synctest.Wait() },
	} {
		synctest.Test(t, func(t *testing.T) {
			mem := vfs.NewMem()
			m := newJournaledSet(t, mem, testDir, 1)
			m.disk.journal.bytesMax = 10
			m.run()
			defer m.stop()
			m.appendAll(t)
			synctest.Wait()
			before, _ := mem.ReadDir(journalDir)
			wait(m.disk)
			if after, _ := mem.ReadDir(journalDir); len(before) != 1 || len(after) > 0 {
				t.Errorf("%s: the journal had %v, and has %v", name, before, after)
			}
		})
	}
}

func TestStoppingDoesNotWaitForThePausesOfARotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newJournaledSet(t, vfs.NewMem(), testDir, 20*journalSyncsAtOnce)
		m.run()
		defer m.stop()
		m.appendAll(t)
		defer keepCommitting(m.disk)()
		<-time.After(testInterval + time.Second + pauseMax/2)
		if !m.disk.journal.hasWrites(m.logs[0]) {
			t.Fatal("the rotation is over already")
		}
		began := time.Now()
		require.NoError(t, m.disk.AdvanceRecoveryPoints())
		if took := time.Since(began); took > 0 { // simulated time
			t.Errorf("it has waited for %s", took)
		}
	})
}

// Appends and truncations race with the disk's own goroutines. Each log waits for what it has appended.
func TestEveryAppendBecomesDurableWhateverElseHappens(t *testing.T) {
	mem := vfs.NewMem()
	require.NoError(t, vfs.MkdirAllSynced(mem, testDir))
	d := newQuietDisk(mem, testDir)
	d.EnableJournal()
	d.journal.bytesMax, d.recoveryPointInterval, d.diskUncheckedBytesMax = 8<<10, time.Millisecond, 20<<10
	stop := runDisk(d)
	want := make([][]string, 8)
	var writers sync.WaitGroup
	for i := range want {
		tp, durable := model.TopicPartition{Topic: "t", Partition: model.Partition(i)}, make(chan struct{}, 1)
		l, _, err := Open(Options{
			FS: mem, Disk: d, Dir: filepath.Join(testDir, tp.String()), TopicPartition: tp, Config: journalConfig(),
			Reported: func() { signal(durable) },
		})
		require.NoError(t, err)
		writers.Go(func() {
			for n := range 300 {
				value := fmt.Sprint(i, "/", n)
				want[i] = append(want[i], fmt.Sprintf("%d=%s-0", len(want[i]), value))
				_, err := l.Append(values(1, value), Append{Now: testNow})
				if n%40 == 20 {
					want[i] = want[i][:len(want[i])-3]
					err = errors.Join(err, l.TruncateTo(model.Offset(len(want[i]))))
				}
				if err != nil {
					t.Error(err)
					return
				}
				for n%3 == 2 && l.DurableEnd() < l.EndOffset() {
					<-durable
				}
			}
		})
	}
	writers.Wait()
	crashed := mem.Crash()
	require.NoError(t, errors.Join(stop(), newQuietDisk(crashed, testDir).ReplayJournal(nil)))
	for i, l := range newLogSet(t, crashed, testDir, len(want)).logs {
		if got := (&fixture{t: t, log: l}).all(); !slices.Equal(got, want[i]) {
			t.Errorf("%s has %v, want %v", l.tp, got, want[i])
		}
	}
}

// BenchmarkAppendToJournal is a small batch for each of 288 logs, and the commit that they share.
func BenchmarkAppendToJournal(b *testing.B) {
	m := newJournaledSet(b, vfs.OS(), b.TempDir(), 288)
	m.disk.journal.bytesMax = 1 << 40 // nothing retires its files
	batch := produced(-1, -1, -1, 8)
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		clear(batch[:8]) // the base offset, which Append has set
		if _, err := m.logs[n%len(m.logs)].Append(batch, Append{}); err != nil {
			b.Fatal(err)
		}
		if n%len(m.logs) == 0 {
			m.disk.commitJournal(nil)
		}
	}
	require.NoError(b, errors.Join(m.disk.Delete(m.logs...), m.disk.AdvanceRecoveryPoints()))
}

func TestALargeMachineReportsEachLogOfACommitOnce(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(8))
	grown := make([]logEnd, 5*reportsPerGoroutineMin+1)
	steps := make([]string, len(grown))
	for i := range grown {
		durable := func(end model.Offset) { steps[i] += fmt.Sprint(end) }
		grown[i] = logEnd{&Log{durable: durable, reported: func() { steps[i] += " reported" }}, 7}
	}
	report(grown)
	if got := slices.Compact(steps); !slices.Equal(got, []string{"7 reported"}) {
		t.Errorf("the logs were told %q", got)
	}
}
