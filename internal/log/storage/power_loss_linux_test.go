package storage

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// ext4Image is a real ext4 file system in a file of its own, which can lose power.
type ext4Image struct {
	t         *testing.T
	file, dir string
}

func newExt4Image(t *testing.T, in string) *ext4Image {
	e := &ext4Image{t, filepath.Join(in, "image"), t.TempDir()}
	out, err := exec.CommandContext(t.Context(), "mkfs.ext4", "-q", "-b", "4096", "-m", "0", e.file, "48m").CombinedOutput()
	if err == nil {
		out, err = e.mount()
	}
	if err != nil {
		t.Skipf("ext4 cannot be mounted here: %v: %s", err, out)
	}
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(e.dir, syscall.MNT_DETACH)) })
	return e
}

func (e *ext4Image) mount() ([]byte, error) {
	return exec.CommandContext(e.t.Context(), "mount", "-o", "loop", e.file, e.dir).CombinedOutput()
}

// cutPower stops the file system without writing its page cache or its own journal. Every later operation on it fails.
func (e *ext4Image) cutPower() error {
	const shutdown, noLogFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	if !vfs.IsMountPoint(vfs.OS(), e.dir) {    // it would stop the machine's file system
		return errors.New("the image is not mounted")
	}
	dir, err := os.Open(e.dir)
	if err != nil {
		return err
	}
	return errors.Join(unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noLogFlush), dir.Close())
}

// restart mounts what the power loss has left. No file may be open.
//
// It mounts a copy of the image. A mount namespace that any process has created meanwhile keeps the stopped file system alive, and
// mounting the same file would return that one.
func (e *ext4Image) restart() {
	require.NoError(e.t, syscall.Unmount(e.dir, 0))
	require.NoError(e.t, exec.CommandContext(e.t.Context(), "cp", e.file, e.file+".left").Run())
	e.file += ".left"
	if out, err := e.mount(); err != nil {
		e.t.Fatalf("%v: %s", err, out)
	}
}

// fill gives all free space to another file.
func (e *ext4Image) fill() error {
	f, err := os.Create(filepath.Join(e.dir, "others"))
	if err != nil {
		return err
	}
	defer f.Close()
	for size, at := int64(32<<20), int64(0); size >= vfs.BlockBytes; {
		if unix.Fallocate(int(f.Fd()), 0, at, size) == nil {
			at += size
		} else {
			size /= 2
		}
	}
	return nil
}

// Goal: on a real file system, what was acknowledged from the write buffers and the journal survives a power loss after each step that relies
// on a flush, and within the closing of many logs.
func TestAcknowledgedRecordsSurviveAPowerLossOnExt4(t *testing.T) {
	require.NotShort(t)
	each := func(do func(*Log) error) func(*ext4Image, *logSet) error {
		return func(_ *ext4Image, m *logSet) (err error) {
			for _, l := range m.logs[:3] {
				err = errors.Join(err, do(l))
			}
			return errors.Join(err, m.disk.rotateJournal(true, nil))
		}
	}
	closeAll := func(_ *ext4Image, m *logSet) error {
		return errors.Join(CloseLogs(m.logs), m.disk.AdvanceRecoveryPoints())
	}
	for name, c := range map[string]struct {
		do func(*ext4Image, *logSet) error
		// cutAtSync, if not 0, cuts the power before that sync of the file system.
		cutAtSync int32
	}{
		"in the journal alone": {do: func(*ext4Image, *logSet) error { return nil }},
		"a roll":               {do: each(func(l *Log) error { return l.activeEnd.roll(l.end) })},
		"a recovery point":     {do: each(func(l *Log) error { return l.saved.advanceRecoveryPoint() })},
		"a truncation": {do: each(func(l *Log) error {
			appended, err := l.Append(values(1, "truncated"), Append{Now: testNow})
			l.disk.commitJournal(nil)
			return errors.Join(err, l.TruncateTo(appended.BaseOffset))
		})},
		"the journal retired after a sync of the file system": {do: func(_ *ext4Image, m *logSet) error {
			old, _ := m.disk.endGeneration(true)
			return errors.Join(syncedVolume(m.disk), old.Recycle())
		}},
		"a disk that another file has filled": {do: func(e *ext4Image, m *logSet) error {
			return errors.Join(e.fill(), m.disk.writeBuffers.flush(), os.Remove(filepath.Join(e.dir, "others")), m.disk.rotateJournal(true, nil))
		}},
		"closing, step 1": {closeAll, 1}, "closing, step 2": {closeAll, 2}, "closing, step 3": {closeAll, 3}, "a clean stop": {do: closeAll},
	} {
		t.Run(name, func(t *testing.T) {
			image, syncs := newExt4Image(t, t.TempDir()), new(atomic.Int32)
			m := newJournaledSet(t, vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
				if op.Kind == vfs.OpSyncVolume && syncs.Add(1) == c.cutAtSync {
					return errors.Join(image.cutPower(), syscall.EIO)
				}
				return nil
			}), image.dir, volumeSyncLogsMin)
			m.disk.openVolumes()
			m.appendAll(t)
			m.disk.commitJournal(nil)
			want := (&fixture{t: t, log: m.logs[0]}).all()
			if info, err := os.Stat(m.logs[0].active().logPath); err != nil || info.Size() == m.logs[0].Size() {
				t.Fatalf("nothing is deferred: %v", err)
			}
			if err := c.do(image, m); (err != nil) != (c.cutAtSync > 0) {
				t.Fatalf("the step returns %v", err)
			}
			if c.cutAtSync == 0 {
				require.NoError(t, image.cutPower())
			}
			abandon(m.disk)
			image.restart()

			d := newQuietDisk(vfs.OS(), image.dir)
			defer abandon(d)
			require.NoError(t, d.ReplayJournal(func() error { return errors.New("the journal is damaged") }))
			for _, was := range m.logs {
				l, _, err := Open(Options{FS: d.fs, Disk: d, Dir: was.dir, TopicPartition: was.tp})
				require.NoError(t, err)
				if got := (&fixture{t: t, log: l}).all(); !slices.Equal(got, want) {
					t.Fatalf("%s has %q, want %q", l.tp, got, want)
				}
			}
		})
	}
}

// newThinImage returns an image whose free blocks have no storage yet, as on a thin-provisioned volume. While its pool is exhausted, the first
// write to a block fails, and the file system itself stays healthy.
func newThinImage(t *testing.T) (e *ext4Image, setExhausted func(bool)) {
	pool := t.TempDir()
	if err := unix.Mount("none", pool, "tmpfs", 0, ""); err != nil {
		t.Skipf("tmpfs cannot be mounted here: %v", err)
	}
	t.Cleanup(func() { require.NoError(t, unix.Unmount(pool, unix.MNT_DETACH)) })
	e = newExt4Image(t, pool)
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", `fallocate -l 48m "$0" && fstrim "$1"`, e.file, e.dir).CombinedOutput(); err != nil {
		t.Skipf("the image cannot be thinned here: %v: %s", err, out)
	}
	return e, func(exhausted bool) {
		size := uint64(256 << 20)
		if exhausted {
			usage, err := vfs.OS().Usage(pool)
			require.NoError(t, err)
			size = usage.TotalBytes - usage.FreeBytes
		}
		require.NoError(t, unix.Mount("none", pool, "tmpfs", unix.MS_REMOUNT, fmt.Sprint("size=", size)))
	}
}

// Goal: the real kernel behaves after a failed write as vfs.Mem does, and writing the bytes again is enough.
func TestWhatAStartAcceptsAfterAFailedSyncSurvivesAPowerLossOnExt4(t *testing.T) {
	require.NotShort(t)
	image, setExhausted := newThinImage(t)
	start := func() *Log { return newLogSet(t, vfs.OS(), image.dir, 1).logs[0] }
	appendSynced := func(l *Log, records int) error {
		_, err := l.Append(values(records, "v"), Append{Now: testNow})
		l.commit()
		return errors.Join(err, l.disk.Err())
	}
	l := start()
	require.NoError(t, errors.Join(appendSynced(l, 1), l.fs.SyncDir(image.dir)))
	setExhausted(true)
	if err := appendSynced(l, 50_000); !errors.Is(err, ErrFenced) {
		t.Fatalf("the disk has taken the write: %v", err)
	}
	abandon(l.disk)
	setExhausted(false)

	l = start()
	require.NoError(t, appendSynced(l, 1))
	want := (&fixture{t: t, log: l}).all()
	require.NoError(t, image.cutPower())
	abandon(l.disk)
	image.restart()
	l = start()
	defer abandon(l.disk)
	if got := (&fixture{t: t, log: l}).all(); !slices.Equal(got, want) {
		t.Errorf("%d of %d records have survived", len(got), len(want))
	}
}

// abandon closes all files of a disk, and writes nothing.
func abandon(d *Disk) {
	for _, l := range d.openLogs() {
		l.markClosed(false)
	}
	d.journal.writer.Close()
	d.CloseReadFiles()
	_ = d.closeVolumes() // the file system may be stopped
}
