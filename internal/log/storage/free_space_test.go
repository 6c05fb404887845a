package storage

import (
	"bytes"
	"errors"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestReserveOf(t *testing.T) {
	f := func(setting int64, total, want uint64) {
		t.Helper()
		if got := reserveOf(setting, total); got != want {
			t.Errorf("%d of %d MiB: %d MiB are kept, want %d", setting, total>>20, got>>20, want>>20)
		}
	}
	f(-1, 100<<20, 10<<20)
	f(-1, 1<<30, 64<<20)
	f(-1, 50<<30, 512<<20)
	f(-1, 100<<40, 1<<30)
	f(-1, 0, 0)
	f(0, 100<<30, 0)
	f(5<<20, 100<<30, 5<<20)
}

// volume is a file system that says how much of it is free.
type volume struct {
	vfs.FS
	free atomic.Uint64
}

func (v *volume) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{TotalBytes: 100 << 30, FreeBytes: v.free.Load()}, nil
}

func TestProducersResumeWhenThereIsAMarginOfSpace(t *testing.T) {
	var log bytes.Buffer
	fs := &volume{FS: vfs.NewMem()}
	require.NoError(t, fs.MkdirAll(testDir))
	d := NewDisk(DiskOptions{FS: fs, Dir: testDir, Logger: slog.New(slog.NewTextHandler(&log, nil)), Reserve: 80 << 20})
	f := func(free uint64, full bool, lines int) {
		t.Helper()
		fs.free.Store(free << 20)
		d.checkSpace()
		if got := d.Full(); (got != nil) != full || full && !errors.Is(got, ErrNoSpace) {
			t.Errorf("%d MiB are free: %v", free, got)
		}
		if got := strings.Count(log.String(), "level="); got != lines {
			t.Errorf("%d MiB are free: %d lines, want %d:\n%s", free, got, lines, &log)
		}
	}
	f(81, false, 0)
	f(79, true, 1)
	f(10, true, 1)
	f(85, true, 1)
	f(105, true, 1) // the ballast takes 16
	f(106, false, 2)
	f(81, false, 2)
	f(0, true, 3)
	for _, want := range []string{"level=WARN", "dir=" + testDir, "delete topics", "level=INFO"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %q in\n%s", want, &log)
		}
	}
}

// Soft-deleted topics are purged while space is low, and that cannot be undone.
func TestAFailedWriteCountsOnlyAsLongAsItsCause(t *testing.T) {
	const plenty = 1 << 30
	f := func(freeAtFailure uint64, stillFull bool) {
		t.Helper()
		fs := &volume{FS: vfs.NewMem()}
		require.NoError(t, fs.MkdirAll(testDir))
		d := NewDisk(DiskOptions{FS: fs, Dir: testDir, Logger: quiet(), Reserve: 80 << 20})
		fs.free.Store(freeAtFailure)
		d.MarkFull(testDir)
		fs.free.Store(plenty)
		d.checkSpace()
		if low, full := d.LowOnSpace(), d.Full() != nil; low != stillFull || full != stillFull {
			t.Errorf("a write failed with %d bytes free: later low is %t, and full %t", freeAtFailure, low, full)
		}
	}
	f(0, false)
	f(plenty, true) // a quota, or no inodes: free bytes do not tell when that ends
}

// Each piece of the ballast can be released once, and all are created again when there is space.
func TestBallastIsReleasedInPieces(t *testing.T) {
	fs := &volume{FS: vfs.NewMem()}
	require.NoError(t, fs.MkdirAll(testDir))
	d := NewDisk(DiskOptions{FS: fs, Dir: testDir, Logger: quiet(), Reserve: 80 << 20})
	fs.free.Store(1 << 30)
	d.initSpace()
	drop := func() (n int) {
		for DropBallast(fs, testDir) {
			n++
		}
		return n
	}
	if n := drop(); n != ballastPieces {
		t.Errorf("%d pieces, want %d", n, ballastPieces)
	}
	fs.free.Store(0)
	d.checkSpace()
	if n := drop(); n != 0 {
		t.Errorf("%d pieces on a full disk", n)
	}
	fs.free.Store(1 << 30)
	d.checkSpace()
	if n := drop(); n != ballastPieces {
		t.Errorf("%d pieces, want %d", n, ballastPieces)
	}
}

// TestAnAppendWithoutRoomIsRefused: whatever part of it was written, the log is as before,
// now and after a crash, and goes on when there is room.
func TestAnAppendWithoutRoomIsRefused(t *testing.T) {
	for _, written := range []int{0, 1, 30, 100, 1 << 20} {
		full := false
		mem := vfs.NewMem()
		fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
			if full && op.Kind == vfs.OpWrite && strings.HasSuffix(op.Name, logSuffix) {
				return &vfs.ShortError{Bytes: written, Err: syscall.ENOSPC}
			}
			return nil
		})
		b := newFixture(t, fs, smallSegments())
		b.append(3)
		b.sync()
		want := b.all()
		full = true
		if _, err := b.log.Append(values(5, "refused"), Append{Now: testNow}); !errors.Is(err, ErrNoSpace) || errors.Is(err, ErrFenced) {
			t.Errorf("%d bytes written: %v", written, err)
		}
		if got := b.all(); !slices.Equal(got, want) || b.disk.Err() != nil || b.disk.Full() == nil {
			t.Errorf("%d bytes written: the log has %v, want %v; %v, %v", written, got, want, b.disk.Err(), b.disk.Full())
		}
		crashed := newFixture(t, mem.Clone(), smallSegments())
		if got := crashed.all(); !slices.Equal(got, want) {
			t.Errorf("%d bytes written: after a crash the log has %v, want %v", written, got, want)
		}
		full = false
		b.append(2)
		b.sync()
		if got := b.all(); len(got) != len(want)+2 {
			t.Errorf("%d bytes written: the log has %v afterwards", written, got)
		}
	}
}

// Compaction that runs out of space leaves no files behind and the log unchanged.
func TestCleaningOnAFullDiskIsAbandoned(t *testing.T) {
	full := false
	mem := vfs.NewMem()
	fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
		if full && MayFailOnFullDisk(op) {
			return syscall.ENOSPC
		}
		return nil
	})
	c := smallSegments()
	c.Compact, c.Delete = true, false
	b := newFixture(t, fs, c)
	for range 30 {
		b.append(5)
		b.sync()
	}
	want := b.all()
	full = true
	if _, err := b.log.Compactor().Clean(CleanOptions{EndOffset: b.log.EndOffset(), MapBytes: 1 << 20}); !errors.Is(err, ErrNoSpace) ||
		b.disk.Err() != nil {
		t.Errorf("%v, %v", err, b.disk.Err())
	}
	found, err := mem.ReadDir(b.log.dir)
	b.must(err)
	for _, f := range found {
		if strings.HasSuffix(f.Name, cleanedSuffix) {
			t.Errorf("%s is left", f.Name)
		}
	}
	if got := b.all(); !slices.Equal(got, want) {
		t.Errorf("%d records, want %d", len(got), len(want))
	}
}

// The disk notices free space again without any write.
func TestAFullDiskIsPolledUntilThereIsSpace(t *testing.T) {
	fs := &volume{FS: vfs.NewMem()}
	require.NoError(t, fs.MkdirAll(testDir))
	d := NewDisk(DiskOptions{FS: fs, Dir: testDir, Logger: quiet(), Reserve: 80 << 20})
	d.checkSpace()
	stop := runDisk(d)
	fs.free.Store(1 << 30)
	for d.Full() != nil {
		runtime.Gosched()
	}
	require.NoError(t, stop())
}
