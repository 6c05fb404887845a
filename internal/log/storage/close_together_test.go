package storage

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// closable returns enough logs to be closed together. Each has four records, of which only the journal has made the last two durable.
func closable(t *testing.T, mem *vfs.Mem, before func(vfs.Op) error) *logSet {
	var closing atomic.Bool
	require.NoError(t, vfs.MkdirAllSynced(mem, testDir))
	m := newJournaledSet(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if !closing.Load() {
			return nil
		}
		return before(op)
	}), testDir, volumeSyncLogsMin)
	m.disk.points.inOrder = true
	m.appendAll(t)
	m.disk.commitJournal(nil)
	m.disk.openVolumes()
	closing.Store(true)
	return m
}

// wantAllRecords opens the logs of closable on what a stop or a crash has left.
func wantAllRecords(t *testing.T, m *logSet, fs vfs.FS, clean bool, when string) {
	t.Helper()
	d := NewDisk(DiskOptions{FS: fs, Dir: testDir, Logger: quiet(), CleanShutdown: clean})
	require.NoError(t, d.ReplayJournal(func() error { return fmt.Errorf("%s: the journal is damaged", when) }))
	for _, was := range m.logs {
		l, found, err := Open(Options{FS: fs, Disk: d, Dir: was.dir, TopicPartition: was.tp, CleanShutdown: clean})
		if err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		if n := len((&fixture{t: t, log: l}).all()); n != 4 || found.Clean != clean || found.IndexesRebuilt > 0 && clean {
			t.Fatalf("%s: %s has %d records, and was opened with %+v", when, l.tp, n, found)
		}
		if l.RecoveryPoint() == 4 && len(l.write.snapshots) == 0 {
			t.Fatalf("%s: the manifest of %s is durable before its snapshot", when, l.tp)
		}
	}
}

func TestManyLogsAreClosedWithAFewSyncs(t *testing.T) {
	mem, syncs := vfs.NewMem(), make(map[vfs.OpKind]int)
	m := closable(t, mem, func(op vfs.Op) error { syncs[op.Kind]++; return nil })
	require.NoError(t, CloseLogs(m.logs))
	if syncs[vfs.OpSyncVolume] != 3 || syncs[vfs.OpSync]+syncs[vfs.OpSyncDir]+syncs[vfs.OpSyncData] > 2 || m.disk.Logs() > 0 {
		t.Errorf("closing took %v, and %d logs are open", syncs, m.disk.Logs())
	}
	require.NoError(t, m.disk.AdvanceRecoveryPoints())
	wantAllRecords(t, m, mem.Crash(), true, "after the stop")
}

func TestLogsThatAreClosedTogetherSurviveACrashAtAnyStep(t *testing.T) {
	mem, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 2))
	var m *logSet
	m = closable(t, mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncVolume || inJournal(op) || op.Kind.Changes() && rng.IntN(100) == 0 {
			when := fmt.Sprint("before ", op.Kind, " ", op.Name)
			wantAllRecords(t, m, mem.Clone(), false, "killed "+when)
			wantAllRecords(t, m, mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5, DataLoss: 0.5}), false, "power lost "+when)
		}
		return nil
	})
	require.NoError(t, CloseLogs(m.logs))
	wantAllRecords(t, m, mem.Crash(), false, "before the journal is retired")
}

func TestAFailedSyncOfClosingLogsKeepsTheJournal(t *testing.T) {
	mem := vfs.NewMem()
	m := closable(t, mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncVolume {
			return syscall.EIO
		}
		return nil
	})
	if CloseLogs(m.logs) == nil || m.disk.AdvanceRecoveryPoints() == nil || m.disk.Logs() > 0 {
		t.Errorf("the failure is not reported, or %d logs are open", m.disk.Logs())
	}
	wantAllRecords(t, m, mem.Crash(), false, "after the failure")
}

func TestALogThatWasRemovedDoesNotKeepOthersFromClosing(t *testing.T) {
	mem := vfs.NewMem()
	m := closable(t, mem, func(vfs.Op) error { return nil })
	removed := model.TopicPartition{Topic: "t"}
	require.NoError(t, mem.Remove(filepath.Join(testDir, removed.String(), baseName(0)+logSuffix)))
	if err := CloseLogs(m.logs); !isCorrupt(err) {
		t.Errorf("closing returns %v", err)
	}
	require.NoError(t, m.disk.AdvanceRecoveryPoints())
	m.logs = m.logs[1:]
	wantAllRecords(t, m, mem.Crash(), true, "after the stop")
}
