package tier

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// A remote log answers every read and query like the local log that it was copied from. The log has interleaved
// transactions, gaps and unordered timestamps; it is copied, dropped and trimmed in random steps, with
// queries in between, so that the cache also has blocks of older manifests.
func TestReadsEqualThoseOfALocalLog(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			w := &twins{t: t, local: randomLog(t), remote: &model.RemoteLog{}}
			w.bucket = New(Options{
				Store:       memstore.New(),
				ObjectBytes: rapid.SampledFrom([]int{1, 600, 3000, 1 << 20}).Draw(t, "object bytes"),
				CacheBytes:  rapid.SampledFrom([]int64{1, 8 << 10, 1 << 20}).Draw(t, "cache bytes"),
			})
			defer w.bucket.cache.close()
			for range 5 {
				w.change()
				for i := 0; i < 25 && w.local.StartOffset() < w.remote.End; i++ {
					w.compareRead()
					w.compareSearches()
				}
				w.compareAll()
			}
			synctest.Wait()
			checkAccounts(t, &w.bucket.cache)
		})
	})
}

// randomLog returns a local log in which all transactions have ended.
func randomLog(t *rapid.T) *storage.Log {
	fs, logger := vfs.NewMem(), slog.New(slog.DiscardHandler)
	require.NoError(t, fs.MkdirAll("data"))
	disk := storage.NewDisk(storage.DiskOptions{FS: fs, Dir: "data", Logger: logger})
	require.NoError(t, disk.ReplayJournal(func() error { return nil }))
	log, _, err := storage.Open(storage.Options{
		FS: fs, Disk: disk, Dir: "data/t-0", TopicPartition: model.TopicPartition{Topic: "t"}, Logger: logger,
		Config:  storage.Config{SegmentBytes: 4 << 10, IndexIntervalBytes: 200, Compact: true, RetentionBytes: -1, RetentionAge: -1},
		Durable: func(model.Offset) {},
	})
	require.NoError(t, err)
	var next model.Offset
	add := func(b record.Batch) {
		b.SetBaseOffset(next)
		next, err = log.AppendFollower(b)
		require.NoError(t, err)
	}
	stamp := rapid.Map(rapid.Int64Range(-1, 300), func(n int64) model.Timestamp { return model.Timestamp(n) })
	var open [4]bool
	var sequence [4]model.Sequence
	end := func(p int) {
		kind := rapid.SampledFrom([]record.ControlType{record.ControlAbort, record.ControlCommit}).Draw(t, "marker")
		add(record.ControlBatch(record.Marker{Type: kind, ProducerID: model.ProducerID(p), Timestamp: stamp.Draw(t, "timestamp")}))
		open[p] = false
	}
	for range rapid.SampledFrom([]int{1, 10, 60, 500}).Draw(t, "batches") {
		if next > 0 && rapid.IntRange(0, 5).Draw(t, "gap") == 5 {
			next += 7
		}
		p, records := rapid.IntRange(0, len(open)).Draw(t, "producer"), rapid.IntRange(1, 4).Draw(t, "records")
		options := record.BuildOptions{}
		switch {
		case p == len(open):
		case open[p] && records > 2:
			end(p)
			continue
		default:
			options = record.BuildOptions{Transactional: true, Producer: &record.Producer{ID: model.ProducerID(p), BaseSequence: sequence[p]}}
			open[p], sequence[p] = true, sequence[p]+model.Sequence(records)
		}
		builder := record.NewBuilder(options)
		for range records {
			builder.Append(stamp.Draw(t, "timestamp"), []byte("key"), make([]byte, rapid.IntRange(0, 120).Draw(t, "size")))
		}
		add(builder.Build())
	}
	for p := range open {
		if open[p] {
			end(p)
		}
	}
	return log
}

type twins struct {
	t      *rapid.T
	local  *storage.Log
	bucket *Bucket
	remote *model.RemoteLog
}

func (w *twins) offset(from, to model.Offset) model.Offset {
	return model.Offset(rapid.Int64Range(int64(from), int64(to)).Draw(w.t, "offset"))
}

func (w *twins) source(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []segment.Aborted, model.Offset, error) {
	r, err := w.local.Read(storage.Read{From: from, To: to, MaxBytes: maxBytes, MinOneBatch: true, Committed: true, Buffer: buf})
	return r.Batches, r.Aborted, r.NextOffset, err
}

// change raises the start, and copies more.
func (w *twins) change() {
	w.remote = edit(w.t, w.bucket, w.remote, testName(0), func(e *Edit) error {
		start, end := w.local.StartOffset(), w.local.EndOffset()
		if rapid.Bool().Draw(w.t, "delete") {
			start = w.offset(start, start+(end-start)/2)
			require.NoError(w.t, w.local.FollowStart(start))
			require.NoError(w.t, e.DropBelow(context.Background(), start, rapid.Bool().Draw(w.t, "trim")))
		}
		from := max(start, w.remote.End)
		return appendAll(w.source, from, end-w.offset(0, end-from))(e)
	})
}

func (w *twins) compareRead() {
	t, from := w.t, w.offset(w.local.StartOffset(), w.remote.End-1)
	r := Read{
		From: from, To: w.remote.End - w.offset(0, w.remote.End-from), MaxBytes: rapid.IntRange(0, 5000).Draw(t, "max bytes"),
		MinOneBatch: rapid.Bool().Draw(t, "one"), Committed: true,
	}
	got, err := readWaiting(w.bucket, w.remote, r)
	require.NoError(t, err)
	if len(got.Batches) > 0 { // it may end early, where the cache does
		r.To = min(r.To, got.NextOffset)
	}
	want, err := w.local.Read(storage.Read{From: from, To: r.To, MaxBytes: r.MaxBytes, MinOneBatch: r.MinOneBatch, Committed: true})
	require.NoError(t, err)
	byFirst := func(a, b segment.Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) }
	slices.SortFunc(got.Aborted, byFirst)
	slices.SortFunc(want.Aborted, byFirst)
	if !bytes.Equal(got.Batches, want.Batches) || got.NextOffset != want.NextOffset || !slices.Equal(got.Aborted, want.Aborted) {
		t.Fatalf("%+v: %d bytes to %d, aborted %v; the local log has %d to %d, %v",
			r, len(got.Batches), got.NextOffset, got.Aborted, len(want.Batches), want.NextOffset, want.Aborted)
	}
}

func (w *twins) compareSearches() {
	t, start := w.t, w.local.StartOffset()
	end, ts := w.remote.End-w.offset(0, w.remote.End-start), model.Timestamp(rapid.Int64Range(0, 301).Draw(t, "asked"))
	f := func(what string, got *segment.TimestampOffset, want segment.TimestampOffset, found bool) {
		if found != (got != nil) || found && !reflect.DeepEqual(*got, want) {
			t.Fatalf("%s in [%d, %d): %+v; the local log has %+v, %t", what, start, end, got, want, found)
		}
	}
	got, err := w.bucket.FindTimestamp(context.Background(), w.remote, ts, start, end)
	want, found, localErr := w.local.OffsetForTimestamp(ts, end)
	require.NoError(t, cmp.Or(err, localErr))
	f("first record from then on", got, want, found)
	got, err = w.bucket.MaxTimestamp(context.Background(), w.remote, start, end)
	want, found, localErr = w.local.MaxTimestamp(end)
	require.NoError(t, cmp.Or(err, localErr))
	f("greatest timestamp", got, want, found)
}

// compareAll checks Batches against the local log, and Objects against the remote log's summary.
func (w *twins) compareAll() {
	t, start := w.t, w.local.StartOffset()
	var got []byte
	for batches, err := range w.bucket.Batches(context.Background(), w.remote, start) {
		require.NoError(t, err)
		got = append(got, batches...)
	}
	if want, _, _, err := w.source(start, w.remote.End, 1<<30, nil); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%d bytes; the local log has %d, %v", len(got), len(want), err)
	}
	sum := *w.remote
	sum.End, sum.Bytes, sum.Objects = sum.Start, 0, 0
	for o, err := range w.bucket.Objects(context.Background(), w.remote) {
		require.NoError(t, err)
		if sum.Objects == 0 {
			sum.Oldest = model.RemoteObject{End: o.End, Bytes: o.Bytes, MaxTimestamp: o.MaxTimestamp}
		}
		if o.Start != sum.End || o.End <= start || o.MaxTimestamp < 0 || o.MaxTimestamp > sum.MaxTimestamp {
			t.Fatalf("%+v follows offset %d in %+v", o, sum.End, w.remote)
		}
		sum.End, sum.Bytes, sum.Objects = o.End, sum.Bytes+o.Bytes, sum.Objects+1
	}
	if !reflect.DeepEqual(&sum, w.remote) || sum.Start > start {
		t.Fatalf("the objects add up to %+v, not %+v; the start is %d", sum, w.remote, start)
	}
}

// checkAccounts checks the books of a cache in which no reader waits.
func checkAccounts(t interface{ Fatalf(string, ...any) }, c *cache) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var reserved, ahead int64
	count := func(it *item) {
		if it.element != nil {
			reserved += it.memory
		}
		if it.priority == forReadAhead {
			ahead += it.memory
		}
		if it.pins != 0 && it.state == ready {
			t.Fatalf("an item has %d pins", it.pins)
		}
	}
	for _, it := range c.manifests {
		count(it)
	}
	for _, l := range c.logs {
		for i, it := range l.items {
			count(it)
			if it.start >= it.end || i > 0 && it.start < l.items[i-1].end {
				t.Fatalf("item %d has offsets [%d, %d)", i, it.start, it.end)
			}
		}
	}
	if reserved != c.reserved || ahead != c.aheadBytes || reserved > c.capacity && c.recent.Len()+c.ahead.Len() > 1 {
		t.Fatalf("items have %d bytes, %d ahead; the cache counts %d and %d of %d", reserved, ahead, c.reserved, c.aheadBytes, c.capacity)
	}
}
