package storage

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Prefetched bytes are in the page cache, but must neither escape the pacing nor go out unchecked by sendfile.
func TestAColdReadPrefetchesUnlessItHasPaused(t *testing.T) {
	const size = 100 << 10
	for _, paused := range []time.Duration{0, prefetchPauseMax} {
		b := sendfileFixture(t)
		b.needsCachestat()
		for range 8 {
			b.appendLarge(size)
		}
		b.sync()
		b.evict(0, 0)
		reader := &ColdReader{paused: paused}
		at := func(from model.Offset) Read {
			return Read{From: from, To: from + 1, MaxBytes: size + 100, Urgent: true, Reader: reader}
		}
		_, err := b.log.Read(at(0))
		b.must(err)
		file, _ := vfs.OSFile(b.log.active().file.File)
		if got := vfs.InMemory(file, size, 2*size); got != (paused == 0) || vfs.InMemory(file, 4*size, 1) {
			t.Errorf("after a pause of %v, prefetched is %t, or too much is", paused, got)
		}
		if b.log.active().fromDisk.Load() < 3*size && paused == 0 {
			t.Error("prefetched bytes count as written by this process")
		}
		if next, err := b.log.Read(at(1)); err != nil || !next.Cold || next.NextOffset != 2 {
			t.Errorf("the next read is cold: %t, ends at %d: %v", next.Cold, next.NextOffset, err)
		}
	}
}

func TestEachReaderOfASegmentIsChargedForItsPrefetch(t *testing.T) {
	const size, apart = 100 << 10, 8
	b := sendfileFixture(t)
	b.needsCachestat()
	for range 2 * apart {
		b.appendLarge(size)
	}
	b.sync()
	b.evict(0, 0)
	var readers [2]ColdReader
	for step := range 3 {
		for i := range readers {
			from := model.Offset(i*apart + step)
			read, err := b.log.Read(Read{From: from, To: from + 1, MaxBytes: size + 100, Urgent: true, Reader: &readers[i]})
			if err != nil || !read.Cold {
				t.Errorf("read %d of reader %d is cold: %t: %v", step, i, read.Cold, err)
			}
			// Reading the prefetched bytes waits for them. Until they arrive, they are cold in any case.
			_, err = b.log.active().file.ReadAt(make([]byte, 2*size), int64(from+1)*size)
			b.must(err)
		}
	}
}
