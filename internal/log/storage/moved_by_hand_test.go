package storage

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const secondDir = "second"

// withJournalOnly returns a fixture with three records, of which only the journal durably has the last two.
func withJournalOnly(t *testing.T, fs vfs.FS) *fixture {
	require.NoError(t, vfs.MkdirAllSynced(fs, secondDir))
	b := newJournaled(t, fs)
	b.must(b.disk.AdvanceRecoveryPoints())
	b.append(2)
	b.sync()
	return b
}

func moveByHand(t *testing.T, fs vfs.FS) {
	name := "/" + testPartition.String()
	require.NoError(t, errors.Join(fs.Rename(testDir+name, secondDir+name), fs.SyncDir(testDir), fs.SyncDir(secondDir)))
}

// startTwoDisks does what a node's start does before it opens logs.
func startTwoDisks(fs vfs.FS) (first, second *Disk, err error) {
	disks := []*Disk{newQuietDisk(fs, testDir), newQuietDisk(fs, secondDir)}
	for _, d := range disks {
		if err := d.ReplayJournal(func() error { return errors.New("the journal is damaged") }, disks...); err != nil {
			return nil, nil, err
		}
	}
	_, err = FollowMovedLogs(disks)
	return disks[0], disks[1], err
}

func openOn(t *testing.T, d *Disk) *fixture {
	t.Helper()
	l, _, err := Open(Options{FS: d.fs, Disk: d, Dir: d.dir + "/" + testPartition.String(), TopicPartition: testPartition, Config: bigSegments()})
	require.NoError(t, err)
	return &fixture{t: t, fs: d.fs, disk: d, log: l}
}

func wantOnSecond(t *testing.T, fs vfs.FS, end model.Offset) {
	t.Helper()
	first, second, err := startTwoDisks(fs)
	require.NoError(t, err)
	if got := openOn(t, second).log.EndOffset(); got != end || len(first.Asides()) > 0 {
		t.Fatalf("the log ends at %d, want %d; set aside: %+v", got, end, first.Asides())
	}
}

func TestAMovedLogGetsItsWritesWhereverTheStartCrashes(t *testing.T) {
	mem := vfs.NewMem()
	withJournalOnly(t, mem)
	mem = mem.Crash()
	moveByHand(t, mem)
	var crashes []*vfs.Mem
	_, _, err := startTwoDisks(vfs.NewFaulty(mem, func(vfs.Op) error { crashes = append(crashes, mem.Crash()); return nil }))
	require.NoError(t, err)
	for _, crashed := range append(crashes, mem.Crash()) {
		wantOnSecond(t, crashed, 3)
	}
}

func TestTheWritesOfADeletedLogAreNotSetAside(t *testing.T) {
	mem, deleting := vfs.NewMem(), false
	b := withJournalOnly(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if deleting && inJournal(op) {
			return syscall.EIO
		}
		return nil
	}))
	deleting = true
	if err := b.disk.Delete(b.log); err == nil {
		t.Fatal("the writes were cancelled")
	}
	first, _, err := startTwoDisks(mem.Crash())
	if err != nil || len(first.Asides()) > 0 {
		t.Fatalf("set aside: %+v, %v", first.Asides(), err)
	}
}

func TestALaterLogOfTheSameNameIsNotTakenForAMovedOne(t *testing.T) {
	mem := vfs.NewMem()
	b := withJournalOnly(t, mem)
	b.must(errors.Join(b.disk.AdvanceRecoveryPoints(), b.disk.Delete(b.log))) // the offset files still have it
	openOn(t, newQuietDisk(mem, secondDir))
	wantOnSecond(t, mem.Clone(), 0)
}

func TestAnOldJournalDoesNotReachALogThatHasGoneOnElsewhere(t *testing.T) {
	mem := vfs.NewMem()
	withJournalOnly(t, mem)
	mem = mem.Crash()
	moveByHand(t, mem)
	b := openOn(t, newQuietDisk(mem, secondDir)) // without the first disk
	b.mustAppend(values(5, "later"), Append{Now: testNow})
	b.must(errors.Join(b.log.Close(), b.disk.AdvanceRecoveryPoints()))

	first, second, err := startTwoDisks(mem)
	require.NoError(t, err)
	if end := openOn(t, second).log.EndOffset(); end != 6 || len(first.Asides()) != 1 {
		t.Fatalf("the log ends at %d; set aside: %+v", end, first.Asides())
	}
}

// A new manifest is not synced, so each power loss may tear it. The first disk's record cannot follow the log then.
func TestALogWithATornManifestIsFollowedThereAndBack(t *testing.T) {
	mem, name := vfs.NewMem(), "/"+testPartition.String()
	withJournalOnly(t, mem)
	mem = mem.Crash()
	moveByHand(t, mem)
	require.NoError(t, vfs.WriteFile(mem, secondDir+name+"/"+ManifestFile, nil))
	_, second, err := startTwoDisks(mem)
	require.NoError(t, err)
	openOn(t, second)

	require.NoError(t, vfs.WriteFile(mem, secondDir+name+"/"+ManifestFile, nil))
	require.NoError(t, mem.Rename(secondDir+name, testDir+name))
	if arrived, err := newQuietDisk(mem, testDir).hasArrived(testPartition, newQuietDisk(mem, secondDir)); !arrived || err != nil {
		t.Errorf("the second disk's journal would not follow the log: %v", err)
	}
}

// The clock stands still, so the first start notes the replay and makes the new manifest at the same time.
func TestALogThatHasLostItsManifestIsFollowedBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, name := vfs.NewMem(), "/"+testPartition.String()
		withJournalOnly(t, mem)
		mem = mem.Crash()
		moveByHand(t, mem)
		require.NoError(t, mem.Remove(secondDir+name+"/"+ManifestFile))
		time.Sleep(time.Second)
		_, second, err := startTwoDisks(mem)
		require.NoError(t, err)
		openOn(t, second)

		require.NoError(t, mem.Rename(secondDir+name, testDir+name))
		if arrived, err := newQuietDisk(mem, testDir).hasArrived(testPartition, second); !arrived || err != nil {
			t.Errorf("the second disk's journal would not follow the log: %v", err)
		}
	})
}
