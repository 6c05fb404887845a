package storage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// countingFS counts the segment files that are open for writing.
type countingFS struct {
	vfs.FS
	mu         sync.Mutex
	open, most int
}

type countedFile struct {
	vfs.File
	fs *countingFS
}

func (c *countingFS) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open += n
	c.most = max(c.most, c.open)
}

func (c *countingFS) counted(name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	f, err := open(name)
	if err != nil || !strings.HasSuffix(name, logSuffix) {
		return f, err
	}
	c.add(1)
	return countedFile{f, c}, nil
}

func (c *countingFS) Create(name string) (vfs.File, error) { return c.counted(name, c.FS.Create) }

func (c *countingFS) OpenReadWrite(name string) (vfs.File, error) {
	return c.counted(name, c.FS.OpenReadWrite)
}

func (f countedFile) Close() error {
	f.fs.add(-1)
	return f.File.Close()
}

func limitedTo(n int) *WriteFiles { return NewWriteFiles(func() int { return n }) }

// openLogs opens n logs on a disk with a journal.
func openLogs(t *testing.T, o DiskOptions, n int, c Config) (all []*fixture) {
	t.Helper()
	require.NoError(t, vfs.MkdirAllSynced(o.FS, testDir))
	o.Dir, o.Logger, o.RecoveryPointInterval = testDir, quiet(), time.Hour
	d := NewDisk(o)
	require.NoError(t, d.ReplayJournal(func() error { return errors.New("the journal is damaged") }))
	d.EnableJournal()
	for i := range n {
		b, tp := &fixture{t: t, fs: o.FS, disk: d}, model.TopicPartition{Topic: "t", Partition: model.Partition(i)}
		var err error
		b.log, _, err = Open(Options{FS: o.FS, Disk: d, Dir: testDir + "/" + tp.String(), TopicPartition: tp, Config: c, Durable: b.noteDurable})
		require.NoError(t, err)
		all = append(all, b)
	}
	return all
}

// Writers and readers of many more logs than files run at once. Nothing fails or is lost, also by a power loss.
func TestMoreActiveLogsThanFiles(t *testing.T) {
	const logs, files, writers, rounds = 48, 8, 4, 20
	mem := vfs.NewMem()
	fs := &countingFS{FS: mem}
	all := openLogs(t, DiskOptions{FS: fs, WriteFiles: limitedTo(files)}, logs, smallSegments())
	stop := runDisk(all[0].disk)
	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			for i := w; i < logs*rounds; i += writers {
				l := all[i%logs].log
				if _, err := l.Append(values(3, "v"), Append{Now: testNow}); err != nil {
					t.Error(err)
				}
				other := all[(i+1)%logs].log
				end := other.EndOffset()
				if r, err := other.Read(Read{To: end, MaxBytes: 1 << 20}); err != nil || r.NextOffset != end {
					t.Errorf("read up to %d of %d: %v", r.NextOffset, end, err)
				}
			}
		})
	}
	group.Wait()
	require.NoError(t, stop())
	all[0].sync()
	if w := all[0].disk.writeFiles; fs.most > files+3*writers || w.Reopened() == 0 || w.Open() != fs.open {
		t.Errorf("up to %d files were open, %d are, %d are counted; %d were reopened", fs.most, fs.open, w.Open(), w.Reopened())
	}
	fs = &countingFS{FS: mem.Crash()}
	for _, b := range openLogs(t, DiskOptions{FS: fs, WriteFiles: limitedTo(files)}, logs, smallSegments()) {
		if got := len(b.all()); got != 3*rounds {
			t.Errorf("%s has %d records", b.log.tp, got)
		}
		b.must(b.log.Close())
	}
	if fs.most > files+syncsAtOnce || fs.open != 0 {
		t.Errorf("recovery had %d files open, and %d are left", fs.most, fs.open)
	}
}

// What only the journal has made durable is synced in the segment before that is closed, and a failure of that sync is final.
func TestAFileIsSyncedBeforeItIsClosed(t *testing.T) {
	var failure error
	var ops []vfs.OpKind
	fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if !strings.Contains(op.Name, "t-0") || !strings.HasSuffix(op.Name, logSuffix) {
			return nil
		}
		ops = append(ops, op.Kind)
		if op.Kind == vfs.OpSyncData {
			return failure
		}
		return nil
	})
	all := openLogs(t, DiskOptions{FS: fs, WriteFiles: limitedTo(1)}, 2, smallSegments())
	journaled := func() {
		for range 2 {
			all[0].append(1)
			all[0].sync()
		}
		if l := all[0].log; l.SyncedEnd() == l.DurableEnd() || l.disk.writeFiles.CloseIdle(1) != 0 {
			t.Fatal("the append has bypassed the journal, or the file was closed without a sync")
		}
		ops = nil
	}
	journaled()
	all[1].append(1)
	if got := fmt.Sprint(ops); got != "[write syncdata close]" {
		t.Fatal(got)
	}
	journaled()
	failure = syscall.EIO
	_, _ = all[1].log.Append(values(1, "v"), Append{Now: testNow})
	if _, err := all[0].log.Append(values(1, "v"), Append{Now: testNow}); !errors.Is(err, ErrFenced) {
		t.Errorf("after the failed sync: %v", err)
	}
}

func TestReopeningFailsWithoutFencingTheDisk(t *testing.T) {
	var failure error
	fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpOpenReadWrite {
			return failure
		}
		return nil
	})
	b := openLogs(t, DiskOptions{FS: fs}, 1, smallSegments())[0]
	appendToClosed := func() error {
		b.must(b.log.syncUnlessClosed())
		b.disk.writeFiles.CloseIdle(1)
		_, err := b.log.Append(values(1, "v"), Append{Now: testNow})
		return err
	}
	failure = syscall.EMFILE
	if err := appendToClosed(); !errors.Is(err, syscall.EMFILE) {
		t.Errorf("without files: %v", err)
	}
	failure = nil
	b.must(appendToClosed())
	b.must(fs.Remove(b.log.active().logPath))
	if err := appendToClosed(); !isCorrupt(err) {
		t.Errorf("after the file was removed: %v", err)
	}
	b.must(b.disk.Err())
}

// Nobody syncs here, as with a large flush.messages. Neither the log nor its recovery keeps a file for each segment.
func TestUnsyncedSegmentsTakeFewFiles(t *testing.T) {
	const files = 4
	mem, c := vfs.NewMem(), smallSegments()
	c.FlushMessages = 1 << 40
	fs := &countingFS{FS: mem}
	b := openLogs(t, DiskOptions{FS: fs, WriteFiles: limitedTo(files)}, 1, c)[0]
	for range 50 {
		b.append(40)
	}
	again := &countingFS{FS: mem.Clone()}
	b = openLogs(t, DiskOptions{FS: again, WriteFiles: limitedTo(files)}, 1, c)[0]
	if len(b.log.segments) < 50 || len(b.all()) != 2000 || fs.most > files || again.most > files {
		t.Errorf("%d segments took %d files, and %d in recovery", len(b.log.segments), fs.most, again.most)
	}
}

func TestPreallocationFollowsWhatIsWritten(t *testing.T) {
	var reservedTo int64
	fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpPreallocate {
			reservedTo = op.Offset + op.Size
		}
		return nil
	})
	b := newFixture(t, fs, Config{Preallocate: true, SegmentBytes: 1 << 20})
	for len(b.log.segments) == 1 {
		if size := b.log.Size(); reservedTo > min(2*size, 1<<20) || size > reservedBytesMin && reservedTo < size {
			t.Fatalf("a segment of %d bytes has space up to %d", size, reservedTo)
		}
		b.append(500)
	}
}

func TestSmallSegmentsAreBounded(t *testing.T) {
	f := func(name string, c Config) {
		c.Delete, c.RetentionAge, c.RetentionBytes = true, 4*time.Hour, -1
		all := openLogs(t, DiskOptions{FS: vfs.NewMem(), SmallSegmentsMax: 20}, 2, c)
		segmentsAfter := func(b *fixture, appends int, now model.Timestamp) int {
			for range appends { // each has later timestamps than the one before
				b.mustAppend(valuesAt(testNow+model.Timestamp(b.log.EndOffset())*10), Append{Now: now})
			}
			return len(b.log.segments) - 1
		}
		got := []int{segmentsAfter(all[0], 200, testNow), segmentsAfter(all[1], 200, testNow), segmentsAfter(all[0], 9, testNow+3_600_000)}
		if fmt.Sprint(got) != "[20 10 21]" {
			t.Errorf("%s: sealed segments of a log, of a second one, and of the first an hour later: %v", name, got)
		}
		require.NoError(t, all[0].disk.Delete(all[0].log))
		if n := all[0].disk.smallSegments.Load(); n != 10 {
			t.Errorf("%s: %d are counted after the first log was deleted", name, n)
		}
	}
	f("segment.ms", Config{SegmentAge: time.Millisecond})
	f("segment.index.bytes", Config{IndexBytes: 4, IndexIntervalBytes: 1})
}

func TestSmallSegmentsWithLargeSnapshotsAreFewer(t *testing.T) {
	b := openLogs(t, DiskOptions{FS: vfs.NewMem(), SmallSegmentsMax: 20}, 1, Config{SegmentAge: time.Millisecond})[0]
	for id := range model.ProducerID(5000) {
		b.mustAppend(produced(id, 0, 0, 1), Append{Now: testNow})
	}
	for i := range model.Timestamp(50) {
		b.mustAppend(valuesAt(testNow+10*(i+1)), Append{Now: testNow})
	}
	if n := len(b.log.segments) - 1; n != 5 {
		t.Errorf("%d sealed segments, each with a snapshot of 225 KiB", n)
	}
}

func TestShortLivedProducersDoNotStopCompaction(t *testing.T) {
	c := compacted()
	c.SegmentBytes, c.IndexBytes, c.SegmentAge = 1<<30, 1<<20, time.Second
	for _, room := range []int64{0, 1} { // for any number of small segments, and for hardly any
		b, now := openLogs(t, DiskOptions{FS: vfs.NewMem(), SmallSegmentsMax: room}, 1, c)[0], testNow
		write := func(p *record.Producer, key, value string) {
			batch := record.NewBuilder(record.BuildOptions{Producer: p})
			batch.Append(now, []byte(key), []byte(value))
			b.mustAppend(batch.Build(), Append{Now: now})
		}
		for id := range model.ProducerID(1500) {
			write(&record.Producer{ID: id}, "other", "x")
		}
		for round := range 3 {
			write(nil, "anna", "old")
			write(nil, "anna", "new")
			now += 2000
			write(nil, "other", "x")
			b.clean(now.Time(), 1<<20)
			if left := b.all(); slices.ContainsFunc(left, func(r string) bool { return strings.HasSuffix(r, "=old") }) {
				t.Fatalf("room for %d, round %d: the replaced value is among %d records", room, round, len(left))
			}
		}
	}
}

func TestPendingRemovalsAreBounded(t *testing.T) {
	r := remover{wake: make(chan struct{}, 1)}
	for range removalsMax {
		r.schedule("a", 1000*time.Hour)
	}
	if due, _ := r.take(time.Now()); len(due) != removalsMax {
		t.Errorf("%d are due", len(due))
	}
}

func valuesAt(at model.Timestamp) []byte {
	b := record.NewBuilder(record.BuildOptions{})
	b.Append(at, nil, []byte("v"))
	return b.Build()
}
