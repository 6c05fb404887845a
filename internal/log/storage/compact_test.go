package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func compacted() Config {
	c := smallSegments()
	c.SegmentBytes, c.Delete, c.Compact = 600, false, true
	c.DeleteRetention = time.Hour
	c.ProducerIDExpiration = 1 << 62
	return c
}

// keyed returns a batch with one record for each pair of key and value. An empty value is a tombstone.
func keyed(p *record.Producer, transactional bool, pairs ...string) []byte {
	bl := record.NewBuilder(record.BuildOptions{Producer: p, Transactional: transactional})
	for i := 0; i < len(pairs); i += 2 {
		var value []byte
		if pairs[i+1] != "" {
			value = []byte(pairs[i+1])
		}
		bl.Append(testNow, []byte(pairs[i]), value)
	}
	return bl.Build()
}

// table reads the log as a consumer with read_committed would, and returns the
// newest value of each key; tombstones remove.
func table(t tester, b *fixture) map[string]string {
	t.Helper()
	out := map[string]string{}
	from, end := b.log.StartOffset(), b.log.EndOffset()
	aborted, err := b.aborted(from, end)
	require.NoError(t, err)
	slices.SortFunc(aborted, func(a, b Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	open := map[model.ProducerID]bool{}
	last := model.Offset(-1)
	for from < end {
		r, err := b.log.Read(Read{From: from, To: end, MaxBytes: 500, MinOneBatch: true})
		require.NoError(t, err)
		if len(r.Batches) == 0 {
			break // nothing is left behind the last batch but a gap
		}
		for _, batch := range splitBatches(t, r.Batches) {
			if batch.BaseOffset() <= last {
				t.Fatalf("batch at %d after %d", batch.BaseOffset(), last)
			}
			last = batch.LastOffset()
			for len(aborted) > 0 && aborted[0].FirstOffset <= last {
				open[aborted[0].ProducerID] = true
				aborted = aborted[1:]
			}
			if batch.Attributes().Control() {
				if batch.Aborts() {
					delete(open, batch.ProducerID())
				}
				continue
			}
			if batch.Attributes().Transactional() && open[batch.ProducerID()] {
				continue
			}
			require.NoError(t, batch.EachRecord(record.Limits{}, func(r record.Record) error {
				if r.Value == nil {
					delete(out, string(r.Key))
				} else {
					out[string(r.Key)] = string(r.Value)
				}
				return nil
			}))
		}
		from = r.NextOffset
	}
	return out
}

func wantTable(t tester, b *fixture, want map[string]string, when string) {
	t.Helper()
	if got := table(t, b); !maps.Equal(got, want) {
		t.Fatalf("%s: table is %v, want %v", when, got, want)
	}
}

func (b *fixture) clean(now time.Time, mapBytes int) Cleaned {
	b.t.Helper()
	b.sync()
	done, err := b.log.Compactor().Clean(CleanOptions{Now: now, EndOffset: b.log.LastStableOffset(b.log.EndOffset()), MapBytes: mapBytes})
	b.must(err)
	return done
}

func TestCleaningKeepsTheNewestRecordOfEachKey(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), compacted())
	for i := range 200 {
		b.mustAppend(keyed(nil, false, fmt.Sprintf("k%d", i%7), fmt.Sprintf("v%d", i)), Append{Now: testNow})
	}
	want, size := table(t, b), b.log.Size()
	before, err := b.log.Compactor().Cleanable(testNow, b.log.EndOffset())
	b.must(err)
	if before.Ratio != 1 {
		t.Errorf("before the first pass %+v is cleanable", before)
	}
	done := b.clean(testNow.Time(), 0)
	wantTable(t, b, want, "after cleaning")
	if b.log.Size() > size/4 || done.RecordsKept > 7 {
		t.Errorf("%d of %d bytes are left; %+v", b.log.Size(), size, done)
	}
	after, err := b.log.Compactor().Cleanable(testNow, b.log.EndOffset())
	b.must(err)
	if after.DirtyBytes != 0 {
		t.Errorf("after the pass %+v is cleanable", after)
	}
	for _, clean := range []bool{true, false} {
		b = b.reopen(clean)
		wantTable(t, b, want, "reopened")
		if after, err := b.log.Compactor().Cleanable(testNow, b.log.EndOffset()); err != nil || after.DirtyBytes != 0 {
			t.Errorf("reopened, %+v is cleanable, %v", after, err)
		}
	}
}

// A topic may have got such a batch before it was compacted, or on a node with more memory.
func TestABatchThatDecompressesBeyondTheMemoryIsCompacted(t *testing.T) {
	for _, codec := range []record.Codec{record.CodecGzip, record.CodecSnappy, record.CodecLZ4, record.CodecZstd} {
		c := compacted()
		c.SegmentBytes, c.MaxMessageBytes, c.MaxDecompressedBytes, c.HeldBytesMax, c.Compact = 2<<20, 2<<20, 100<<20, 16<<20, false
		b := newFixture(t, vfs.NewMem(), c)
		large := record.NewBuilder(record.BuildOptions{Codec: codec})
		for i := range 24 {
			large.Append(testNow, fmt.Append(nil, i), bytes.Repeat([]byte{byte(i)}, 1<<20))
		}
		b.mustAppend(large.Build(), Append{Now: testNow})
		b.mustAppend(keyed(nil, false, "3", "newer", "4", ""), Append{Now: testNow})
		c.Compact, c.MaxCompactionLag = true, time.Minute
		b.log.SetConfig(c)
		want := table(t, b)
		if done := b.clean(time.Now().Add(time.Hour), 0); done.RecordsRead != 26 || done.RecordsKept != 24 {
			t.Errorf("%s: %+v", codec, done)
		}
		if got := table(t, b); len(got) != 23 || !maps.Equal(got, want) {
			t.Errorf("%s: the table has changed, and has %d keys", codec, len(got))
		}
	}
}

func TestCompactionKeepsABatchThatWouldGrowBeyondTheMemory(t *testing.T) {
	c := compacted()
	c.SegmentBytes, c.MaxMessageBytes, c.MaxDecompressedBytes, c.HeldBytesMax, c.Compact = 2<<20, 2<<20, 100<<20, 2<<20, false
	b := newFixture(t, vfs.NewMem(), c)
	large := record.NewBuilder(record.BuildOptions{Codec: record.CodecGzip})
	for i := range 30 {
		large.Append(testNow, fmt.Append(nil, i), make([]byte, 100<<10))
	}
	b.mustAppend(large.Build(), Append{Now: testNow})
	b.mustAppend(keyed(nil, false, "3", "newer"), Append{Now: testNow})
	c.Compact, c.MaxCompactionLag = true, time.Minute
	b.log.SetConfig(c)
	want := table(t, b)
	b.sync()
	_, err := b.log.Compactor().Clean(CleanOptions{Now: time.Now().Add(time.Hour), EndOffset: b.log.EndOffset()})
	if !errors.Is(err, record.ErrTooLarge) || !strings.Contains(err.Error(), "grows by more than 1 MiB") || !maps.Equal(table(t, b), want) {
		t.Errorf("the table has changed, or the error is %v", err)
	}
}

func TestTombstonesStayForDeleteRetentionAfterTheFirstPass(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), compacted())
	add := func(pairs ...string) {
		b.mustAppend(keyed(nil, false, pairs...), Append{Now: testNow})
	}
	add("gone", "1")
	add("gone", "")
	fill := func() {
		for i := range 30 {
			add("fill", fmt.Sprint(i))
		}
	}
	tombstones := func() (n int) {
		for from := model.Offset(0); from < b.log.EndOffset(); {
			r, err := b.log.Read(Read{From: from, To: b.log.EndOffset(), MaxBytes: 1 << 20})
			b.must(err)
			for _, batch := range splitBatches(t, r.Batches) {
				b.must(batch.EachRecord(record.Limits{}, func(r record.Record) error {
					if r.Value == nil {
						n++
					}
					return nil
				}))
			}
			from = r.NextOffset
		}
		return n
	}
	now := testNow.Time()
	for _, step := range []struct {
		after time.Duration
		want  int
	}{{0, 1}, {time.Hour - time.Minute, 1}, {time.Hour + time.Minute, 0}} {
		fill()
		b.clean(now.Add(step.after), 0)
		if got := tombstones(); got != step.want {
			t.Errorf("%s after the first pass there are %d tombstones, want %d", step.after, got, step.want)
		}
	}
}

// compactWorld appends keyed records, inside and outside transactions, and compacts. Compaction must never change the
// table that a consumer builds from the log.
type compactWorld struct {
	t              *rapid.T
	rng            *rand.Rand
	mem            *vfs.Mem
	b              *fixture
	n              int
	seq            map[model.ProducerID]model.Sequence
	open           map[model.ProducerID]bool
	now            time.Time
	want           map[string]string
	cleaning       bool
	crashesChecked int
}

func (w *compactWorld) start(mem *vfs.Mem, clean bool) {
	w.mem = mem
	fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
		if w.cleaning && op.Kind.Changes() && w.rng.IntN(4) == 0 {
			w.checkAfterCrash(op)
		}
		return nil
	})
	b, err := openFixture(w.t, fs, compacted(), clean)
	require.NoError(w.t, err)
	b.disk.EnableJournal()
	w.b = b
}

func (w *compactWorld) checkAfterCrash(op vfs.Op) {
	w.cleaning = false
	defer func() { w.cleaning = true }()
	w.crashesChecked++
	loss := []float64{0, 0.4, 1}
	b, err := openFixture(w.t, w.mem.CrashClone(w.rng, vfs.CrashOptions{NameLoss: loss[w.rng.IntN(3)], DataLoss: loss[w.rng.IntN(3)]}),
		compacted(), false)
	if err != nil {
		w.t.Fatalf("recover after a crash before %s %s: %v", op.Kind, op.Name, err)
	}
	wantTable(w.t, b, w.want, fmt.Sprintf("after a crash before %s %s", op.Kind, op.Name))
}

func (w *compactWorld) write(t *rapid.T) {
	w.t = t
	for range rapid.IntRange(1, 12).Draw(t, "batches") {
		id := model.ProducerID(rapid.IntRange(-1, 3).Draw(t, "producer"))
		var pairs []string
		for range rapid.IntRange(1, 3).Draw(t, "records") {
			w.n++
			value := fmt.Sprintf("v%d", w.n)
			if rapid.IntRange(0, 5).Draw(t, "tombstone") == 0 {
				value = ""
			}
			pairs = append(pairs, fmt.Sprintf("k%d", rapid.IntRange(0, 9).Draw(t, "key")), value)
		}
		var p *record.Producer
		if id >= 0 {
			p = &record.Producer{ID: id, BaseSequence: w.seq[id]}
			w.seq[id] += model.Sequence(len(pairs) / 2)
		}
		transactional := id >= 2
		w.open[id] = w.open[id] || transactional
		w.b.mustAppend(keyed(p, transactional, pairs...), Append{Now: testNow, SkipVerification: true})
		w.b.sync() // so that the next batch goes to the journal, also after a roll
	}
}

func (w *compactWorld) end(t *rapid.T) {
	w.t = t
	for _, id := range []model.ProducerID{2, 3} {
		if w.open[id] {
			kind := rapid.SampledFrom([]record.ControlType{record.ControlAbort, record.ControlCommit}).Draw(t, "end")
			m := markerBatch(id, 0, kind)
			w.b.mustAppend(m, Append{Now: testNow, Origin: producers.FromCoordinator})
			w.open[id] = false
		}
	}
}

func (w *compactWorld) clean(t *rapid.T) {
	w.t = t
	w.end(t)
	w.now = w.now.Add(time.Duration(rapid.IntRange(0, 90).Draw(t, "minutes")) * time.Minute)
	w.want = table(t, w.b)
	producers := w.b.log.Producers()
	w.b.must(w.b.disk.advanceLogs(context.Background(), []*Log{w.b.log}, w.b.disk.scheduler.spread(nil, 0))) // leaves the journal as it is
	w.b.sync()
	w.cleaning = true
	w.b.clean(w.now, rapid.SampledFrom([]int{0, 1}).Draw(t, "map"))
	w.cleaning = false
	wantTable(t, w.b, w.want, "after cleaning")
	if rapid.Bool().Draw(t, "restart") {
		w.b.must(w.b.log.Close())
		w.b.must(w.b.disk.AdvanceRecoveryPoints())
		for range 2 { // the second time without producer snapshots: all from the records
			w.start(w.mem, false)
			wantTable(t, w.b, w.want, "reopened")
			if got := w.b.log.Producers(); !slices.EqualFunc(got, producers, sameSequence) {
				t.Fatalf("reopened, producers are %v, want %v", got, producers)
			}
			w.b.must(w.b.log.Close())
			w.b.must(w.b.disk.AdvanceRecoveryPoints())
			w.b.must(w.b.log.dropSnapshots(func(model.Offset) bool { return true }))
		}
		w.start(w.mem, true)
	}
}

func sameSequence(a, b producers.State) bool {
	return a.ProducerID == b.ProducerID && a.LastSequence == b.LastSequence &&
		a.ProducerEpoch == b.ProducerEpoch && a.TxnStartOffset == b.TxnStartOffset
}

func TestCleaningDoesNotChangeWhatAReaderSeesWhateverCrashes(t *testing.T) {
	checked := 0
	checkExpensive(t, func(t *rapid.T) {
		w := &compactWorld{t: t, now: testNow.Time(), seq: map[model.ProducerID]model.Sequence{}, open: map[model.ProducerID]bool{}}
		w.rng = rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
		w.start(vfs.NewMem(), false)
		t.Repeat(map[string]func(*rapid.T){"write": w.write, "end": w.end, "clean": w.clean})
		checked += w.crashesChecked
	})
	if checked == 0 {
		t.Error("no crash was looked at")
	}
}

// A batch with more keys than there is memory for takes several passes.
func TestABatchWithMoreKeysThanFitIsCleanedInSeveralPasses(t *testing.T) {
	c := compacted()
	c.SegmentBytes = 1 << 20
	b := newFixture(t, vfs.NewMem(), c)
	const keys = 5*offsetMapEntriesMin/2 + 1
	for i := range 2 {
		pairs := make([]string, 0, 2*keys)
		for k := range keys {
			pairs = append(pairs, fmt.Sprintf("k%d", k), fmt.Sprintf("v%d", i))
		}
		b.mustAppend(keyed(nil, false, pairs...), Append{Now: testNow})
	}
	b.must(b.log.activeEnd.roll(b.log.end))
	want := table(t, b)
	passes := 0
	for dirty := int64(1); dirty > 0; passes++ {
		if passes > 2*keys/offsetMapEntriesMin+1 {
			t.Fatalf("after %d passes there is something to clean still", passes)
		}
		b.clean(testNow.Time(), 1)
		left, err := b.log.Compactor().Cleanable(testNow, b.log.EndOffset())
		b.must(err)
		dirty = left.DirtyBytes
	}
	if got := table(t, b); !maps.Equal(got, want) || len(b.all()) != keys {
		t.Errorf("%d records are left, want %d; the table is the same: %t", len(b.all()), keys, maps.Equal(got, want))
	}
}

// The age of records is known after a restart too. If they have no timestamp, or one in the
// future, the broker's clock counts.
func TestOverdueRecordsAreKnownAfterARestart(t *testing.T) {
	c := compacted()
	c.MaxCompactionLag = time.Hour
	hour := model.Timestamp(time.Hour / time.Millisecond)
	for _, own := range []model.Timestamp{testNow - 2*hour, model.NoTimestamp, testNow + 24*hour} {
		for _, restart := range []func(b *fixture) *fixture{
			func(b *fixture) *fixture { return b },
			func(b *fixture) *fixture { return b.reopen(true) },
			func(b *fixture) *fixture { return b.reopen(false) },
		} {
			b := newFixture(t, vfs.NewMem(), c)
			for range 2 {
				b.mustAppend(timed(0, 1, own), Append{Now: model.TimestampOf(time.Now())})
			}
			b = restart(b)
			now := model.TimestampOf(time.Now().Add(time.Hour + time.Minute))
			found, err := b.log.Compactor().Cleanable(now, b.log.EndOffset())
			b.must(err)
			b.clean(now.Time(), 0)
			if left := len(b.all()); !found.MustClean || left != 1 {
				t.Errorf("records of time %d: %+v, and %d are left", own, found, left)
			}
		}
	}
}

// Once the log is no longer compacted, others may rely on its records to stay.
func TestAPassEndsWhenTheLogIsNoLongerCompacted(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), compacted())
	for i := range 30 {
		b.mustAppend(keyed(nil, false, "k", fmt.Sprint(i)), Append{Now: testNow})
	}
	pass, err := b.log.compactor.beginPass(CleanOptions{Now: testNow.Time(), EndOffset: b.log.EndOffset(), MapBytes: 1 << 16})
	require.NoError(t, err)
	before, err := b.log.BytesBetween(0, b.log.EndOffset())
	require.NoError(t, err)
	b.log.SetConfig(smallSegments())
	err = pass.run()
	if after, _ := b.log.BytesBetween(0, b.log.EndOffset()); !errors.Is(err, ErrCleanStopped) || after != before {
		t.Fatalf("%d of %d bytes are left: %v", after, before, err)
	}
}
