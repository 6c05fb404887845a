package storage

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/log/pacing"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// slowDisk is a log with one file of 8 MiB that is never in the page cache. It needs synctest.
type slowDisk struct {
	t       *testing.T
	log     *Log
	file    *handle
	content []byte
	sizes   []int64 // of the reads in the last call of read
}

const slowDiskReadTime = 100 * time.Microsecond

func newSlowDisk(t *testing.T) *slowDisk {
	t.Helper()
	d := &slowDisk{t: t, log: &Log{disk: new(Disk)}, content: make([]byte, 8<<20)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(d.content)
	f, err := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpRead {
			d.sizes = append(d.sizes, op.Size)
			<-time.After(slowDiskReadTime)
		}
		return nil
	}).Create("f")
	require.NoError(t, err)
	_, err = f.WriteAt(d.content, 0)
	require.NoError(t, err)
	d.file = newHandle(f)
	t.Cleanup(d.file.release)
	return d
}

// read reads the first bytes of the file, and returns how long that took.
func (d *slowDisk) read(size int, how Read) time.Duration {
	d.t.Helper()
	d.sizes = nil
	began, got := time.Now(), make([]byte, size)
	n, cold, err := d.log.disk.scheduler.readPaced(&logSegment{}, d.file, got, 0, &how)
	if err != nil || n != size || !cold || !bytes.Equal(got, d.content[:size]) {
		d.t.Fatalf("read %d of %d bytes, or other ones than were written; cold %t, %v", n, size, cold, err)
	}
	return time.Since(began)
}

// growingBy is partitions that grow by so many bytes per second.
type growingBy float64

func (g growingBy) Growth() float64 { return float64(g) }

// fetchCold reads size bytes from each disk and sends them, as a connection does.
func fetchCold(r *ColdReader, growth growingBy, size int, disks ...*slowDisk) {
	r.Begin(growth)
	for _, d := range disks {
		d.read(size, Read{Reader: r})
		d.log.PaceSending(r, size)
	}
	r.End()
	for range size * len(disks) / coldPieceBytes {
		r.Sent()
	}
}

// checkRate checks the MiB/s of a consumer that fetches 32 MiB from each disk.
func checkRate(t *testing.T, want float64, growth growingBy, size int, disks ...*slowDisk) {
	t.Helper()
	var r ColdReader
	for range 32 << 20 / size { // uses up the floor's credit
		fetchCold(&r, growth, size, disks...)
	}
	began := time.Now()
	for range 32 << 20 / size {
		fetchCold(&r, growth, size, disks...)
	}
	if got := 32 * float64(len(disks)) / time.Since(began).Seconds(); got < 0.95*want || got > 1.05*want {
		t.Errorf("fetches of %d bytes had %.1f MiB/s, want %.1f", size, got, want)
	}
}

// While a commit waits for the disk, records that are not in memory are read in pieces, and otherwise all at once.
func TestColdReadsArePacedWhileThereAreCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 3*coldPieceBytes + 16
		d := newSlowDisk(t)
		c := &d.log.disk.scheduler
		f := func(when string, how Read, paced bool) {
			t.Helper()
			took := d.read(size, how)
			if paced && (len(d.sizes) != 4 || took <= 4*slowDiskReadTime) || !paced && took != slowDiskReadTime {
				t.Errorf("%s it read %v in %v", when, d.sizes, took)
			}
		}
		f("with nobody waiting", Read{}, false)
		c.beginCommit()
		began := time.Now()
		f("with a commit", Read{}, true)
		f("for an urgent read", Read{Urgent: true}, false)
		<-time.After(time.Minute)
		f("with a commit that takes long", Read{}, true)
		c.endCommit(began)
		f("soon after a commit", Read{}, true)
		d.log.disk.SetColdReadLimit(pacing.Unlimited)
		f("without a limit", Read{}, false)
		d.log.disk.SetColdReadLimit(pacing.Adaptive)
		<-time.After(time.Minute)
		f("long after a commit", Read{}, false)
		c.beginCommit()
		c.endCommit(time.Time{})
		f("after a commit that nobody waited for", Read{}, false)
		if stats := d.log.disk.BackgroundStats(); stats.ColdBytes != 8*size || stats.ColdPaused <= 0 {
			t.Errorf("%+v after 8 reads of %d bytes", stats, size)
		}
		// A read beyond the end of the file is still an error.
		if n, _, err := c.readPaced(&logSegment{}, d.file, make([]byte, 10), int64(len(d.content))-4, &Read{}); n != 4 || err == nil {
			t.Errorf("%d bytes, %v", n, err)
		}
	})
}

// Reading and sending together are charged once, also for responses smaller than a piece, and each disk for its own.
// Tiny reads are charged for their operations.
func TestConsumerGetsTheFixedRateOfEachDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limited, other := newSlowDisk(t), newSlowDisk(t)
		limited.log.disk.SetColdReadLimit(20 << 20)
		checkRate(t, 20, 0, 1<<20, limited)
		checkRate(t, 20, 0, 128<<10, limited)
		checkRate(t, 10, 0, accessCost/2, limited)
		checkRate(t, 40, 0, 1<<20, limited, other)
	})
}

// The commit never ends, so that the controller stays at its lowest rate.
func TestConsumerReadsTwiceAsFastAsItsPartitionsGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newSlowDisk(t)
		d.log.disk.scheduler.beginCommit()
		checkRate(t, 16, 0, 1<<20, d)
		checkRate(t, 100, 50<<20, 1<<20, d)
	})
}

func TestPiecesGrowWhileNoPauseIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const piece = coldPieceBytes
		d := newSlowDisk(t)
		var r ColdReader
		d.log.disk.SetColdReadLimit(1 << 40)
		d.read(11*piece, Read{Reader: &r})
		if want := []int64{piece, 2 * piece, 4 * piece, 4 * piece}; !slices.Equal(d.sizes, want) {
			t.Errorf("read %v, want %v", d.sizes, want)
		}
		d.log.disk.SetColdReadLimit(1 << 20)
		d.read(6*piece, Read{Reader: &r})
		if want := []int64{4 * piece, piece, piece}; !slices.Equal(d.sizes, want) {
			t.Errorf("at a low rate it read %v, want %v", d.sizes, want)
		}
	})
}

func TestFetchIsAnsweredBeforeItsClientTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newSlowDisk(t)
		d.log.disk.SetColdReadLimit(1 << 20)
		var r ColdReader
		began := time.Now()
		fetchCold(&r, 0, 8<<20, d, d, d, d)
		if took := time.Since(began); took < fetchPauseMax || took > fetchPauseMax+time.Second || !r.PausedEnough() {
			t.Errorf("it took %v", took)
		}
		r.Begin(growingBy(0))
		if r.PausedEnough() {
			t.Error("the next fetch has paused enough before it has read")
		}
	})
}

// A follower's stream waits behind its cold reads, and the follower has to gain on the producers.
func TestReadsForOthersThanConsumersPauseBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pieces = 8
		d := newSlowDisk(t)
		d.log.disk.scheduler.beginCommit()
		if took := d.read(pieces*coldPieceBytes, Read{}); took != pieces*(1+briefPauseFactor)*slowDiskReadTime {
			t.Errorf("it took %v", took)
		}
		<-time.After(time.Second)
		d.log.noteAppended(2 << 30)
		if took := d.read(pieces*coldPieceBytes, Read{}); took != pieces*slowDiskReadTime {
			t.Errorf("beside producers that are as fast as the disk it took %v", took)
		}
	})
}

func TestAppendsCountAsGrowth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture(t, vfs.NewMem(), Config{})
		b.log.Growth()
		b.append(3)
		<-time.After(2 * time.Second)
		if got, want := b.log.Growth(), float64(b.log.active().size.Load())/2; got != want || got == 0 {
			t.Errorf("%g bytes per second, want %g", got, want)
		}
	})
}

func TestReadTellsWhatWasCold(t *testing.T) {
	f := func(fs vfs.FS, want bool) {
		t.Helper()
		b := newFixture(t, fs, Config{})
		b.append(1)
		r, err := b.log.Read(Read{From: 0, To: 1, MaxBytes: 1 << 20})
		if err != nil || len(r.Batches) == 0 || r.Cold != want {
			t.Errorf("%d bytes, cold %t, %v; want cold %t", len(r.Batches), r.Cold, err, want)
		}
	}
	f(vfs.NewMem(), false)
	f(vfs.NewFaulty(vfs.NewMem(), func(vfs.Op) error { return nil }), true) // in which nothing is in memory
}

// evictionRecorder is a file that is never in the page cache and that records which range was evicted.
type evictionRecorder struct {
	vfs.File
	to    int64 // everything below was evicted
	holes int
}

func (f *evictionRecorder) ReadCached([]byte, int64) int { return 0 }

func (f *evictionRecorder) Evict(off, length int64) {
	if off != f.to {
		f.holes++
	}
	f.to = off + length
}

// While there are commits, a sequential consumer leaves only its last pages in the page cache, whatever the size of its
// reads. Other reads evict nothing.
func TestPagesBehindAConsumerAreEvicted(t *testing.T) {
	read := func(commits, passes bool, check func(f *evictionRecorder, at int64)) *evictionRecorder {
		t.Helper()
		mem, err := vfs.NewMem().Create("f")
		require.NoError(t, err)
		const size = coldKeptBytes + 4*coldPieceBytes
		require.NoError(t, mem.Truncate(size))
		f := &evictionRecorder{File: mem}
		h := newHandle(f)
		defer h.release()
		var c scheduler
		if commits {
			c.beginCommit()
		}
		for at, i := int64(0), 0; at < size; i++ {
			p := make([]byte, min(size-at, int64(3*coldPieceBytes-1000*(i%7))))
			n, _, err := c.readPaced(&logSegment{}, h, p, at, &Read{Sequential: passes})
			require.NoError(t, err)
			at += int64(n)
			check(f, at)
		}
		return f
	}
	f := read(true, true, func(f *evictionRecorder, at int64) {
		if kept := at - f.to; f.holes > 0 || kept < min(at, coldKeptBytes) || kept >= coldKeptBytes+coldEvictUnit && f.to > 0 {
			t.Fatalf("at %d all below %d was evicted, with %d holes", at, f.to, f.holes)
		}
	})
	if f.to == 0 {
		t.Error("nothing was evicted")
	}
	nothing := func(f *evictionRecorder, at int64) {
		if f.to > 0 {
			t.Fatalf("at %d all below %d was evicted", at, f.to)
		}
	}
	read(true, false, nothing)
	read(false, true, nothing)
}
