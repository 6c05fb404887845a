package storage

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// sendfileFixture is a log on a real disk.
func sendfileFixture(t *testing.T) *fixture {
	t.Helper()
	dir := t.TempDir()
	var fs unix.Statfs_t
	require.NoError(t, unix.Statfs(dir, &fs))
	if fs.Type == unix.TMPFS_MAGIC {
		t.Skip("files on tmpfs never leave memory")
	}
	t.Chdir(dir)
	c := smallSegments()
	c.SegmentBytes, c.IndexIntervalBytes, c.IndexBytes = 4<<20, 4<<10, 1<<20
	return newFixture(t, vfs.OS(), c)
}

// appendLarge appends a batch of so many bytes, of one record.
func (b *fixture) appendLarge(n int) {
	b.t.Helper()
	bl := record.NewBuilder(record.BuildOptions{})
	bl.Append(testNow, nil, bytes.Repeat([]byte{byte(b.log.EndOffset())}, n))
	b.mustAppend(bl.Build(), Append{Now: testNow})
}

func (b *fixture) fileRecords(r Read) *FileRecords {
	b.t.Helper()
	records, err := b.log.ReadFileRecords(r)
	b.must(err)
	return records
}

// sendsFromFile reports whether a read from an offset to the log end can be sent with sendfile.
func (b *fixture) sendsFromFile(from model.Offset) bool {
	b.t.Helper()
	records := b.fileRecords(Read{From: from, To: b.log.EndOffset(), MaxBytes: 1 << 20})
	if records != nil {
		records.Release()
	}
	return records != nil
}

// ReadFileRecords returns the bytes that Read would return, if there are enough of them.
func TestFileRecordsEqualWhatReadReturns(t *testing.T) {
	require.NotShort(t)
	b := sendfileFixture(t)
	b.needsCachestat()
	r := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		b.appendLarge(1 + r.IntN(300<<10))
		for range r.IntN(20) {
			b.appendLarge(10)
		}
	}
	if len(b.log.segments) < 3 {
		t.Fatalf("%d segments", len(b.log.segments))
	}
	records := 0
	for range 2000 {
		from := model.Offset(r.Int64N(int64(b.log.EndOffset())))
		want := Read{From: from, To: from + model.Offset(r.IntN(200)), MaxBytes: r.IntN(2 << 20), MinOneBatch: r.IntN(2) == 0}
		got := b.fileRecords(want)
		if got == nil {
			continue
		}
		records++
		read, err := b.log.Read(want)
		b.must(err)
		inFile := make([]byte, got.Length)
		if _, err := got.File.ReadAt(inFile, got.Position); err != nil {
			t.Fatal(err)
		}
		// It may be less: it ends with a segment, or where batches become small.
		if !bytes.HasPrefix(read.Batches, inFile) || got.Length < sendfileBytesMin || got.NextOffset > read.NextOffset {
			t.Fatalf("%+v: sent %d bytes to %d, read %d to %d", want, got.Length, got.NextOffset, len(read.Batches), read.NextOffset)
		}
		got.Release()
	}
	if records < 500 {
		t.Errorf("%d of 2000 were sent from the file", records)
	}
}

// Records that have come from the disk are not sent with sendfile: the node has to check them.
func TestOnlyPagesThatWereNeverEvictedAreSentFromFiles(t *testing.T) {
	b := sendfileFixture(t)
	b.needsCachestat()
	for range 10 {
		b.appendLarge(100 << 10)
	}
	b.sync()
	b.evict(0, 3*100<<10)
	if b.sendsFromFile(0) {
		t.Error("what is not in memory was sent from the file")
	}
	if !b.sendsFromFile(5) {
		t.Error("what is in memory was not sent from the file")
	}
	if _, err := b.log.Read(Read{From: 0, To: 3, MaxBytes: 320 << 10}); err != nil {
		t.Fatal(err)
	}
	if b.sendsFromFile(0) || b.sendsFromFile(2) {
		t.Error("what had been read from the disk was sent from the file")
	}
	if !b.sendsFromFile(5) {
		t.Error("what was written behind is not sent from the file any more")
	}

	b = b.reopen(false)
	if b.sendsFromFile(0) || b.sendsFromFile(5) {
		t.Error("what an earlier process wrote was sent from the file")
	}
	for range 3 {
		b.appendLarge(100 << 10)
	}
	if b.sendsFromFile(9) || !b.sendsFromFile(12) { // 11 is on a page with what was there
		t.Error("what this process wrote was not sent from the file, or more than that")
	}
}

func TestFileRecordsOutliveTheirSegment(t *testing.T) {
	b := sendfileFixture(t)
	b.needsCachestat()
	for range 60 {
		b.appendLarge(100 << 10)
	}
	records := b.fileRecords(Read{From: 0, To: 60, MaxBytes: 1 << 20})
	if records == nil {
		t.Fatal("not sent from the file")
	}
	before := make([]byte, records.Length)
	if _, err := records.File.ReadAt(before, records.Position); err != nil {
		t.Fatal(err)
	}
	b.must(b.log.TruncateFullyAndStartAt(100))
	b.must(b.log.Close())
	after := make([]byte, records.Length)
	if _, err := records.File.ReadAt(after, records.Position); err != nil || !bytes.Equal(before, after) {
		t.Errorf("%v, or not what was there", err)
	}
	records.Release()
	if _, err := records.File.ReadAt(after, 0); err == nil {
		t.Error("the file is open still")
	}
}

// needsCachestat skips the test on kernels that do not tell what is in memory.
func (b *fixture) needsCachestat() {
	b.t.Helper()
	b.appendLarge(100 << 10)
	file, _ := vfs.OSFile(b.log.active().file.File)
	if !vfs.InMemory(file, 0, 1) {
		b.t.(*testing.T).Skip("needs cachestat of Linux 6.5")
	}
}

// evict drops a range of the first segment from the page cache.
func (b *fixture) evict(off, n int64) {
	b.t.Helper()
	f, err := vfs.OS().Open(filepath.Clean(b.log.segments[0].logPath))
	b.must(err)
	file, _ := vfs.OSFile(f)
	b.must(unix.Fadvise(int(file.Fd()), off, n, unix.FADV_DONTNEED))
	b.must(f.Close())
}
