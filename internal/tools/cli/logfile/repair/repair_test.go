package repair

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	testLogDir = "data"
	testDir    = "data/orders-0"
)

// history is a log on a cleanly stopped node, and the truth about it.
type history struct {
	fs       *vfs.Mem
	batches  []placed
	visible  []model.Offset // to read_committed consumers
	end      model.Offset
	segments []string
}

type placed struct {
	Range
	path           string
	position, size int
}

func openLog(fs vfs.FS, clean bool) (*storage.Disk, *storage.Log, error) {
	disk := newDisk(fs, testLogDir)
	if err := disk.ReplayJournal(func() error { return errors.New("the journal is damaged") }); err != nil {
		return nil, nil, err
	}
	l, _, err := storage.Open(storage.Options{
		FS: fs, Disk: disk, Dir: testDir, TopicPartition: model.TopicPartition{Topic: "orders"}, CleanShutdown: clean,
		Config: storage.Config{SegmentBytes: 700, IndexIntervalBytes: 200},
	})
	return disk, l, err
}

// newHistory has three transactional producers, whose epochs never change, and a plain one write in turns.
func newHistory(t *testing.T, seed uint64) *history {
	h, rng := &history{fs: vfs.NewMem()}, rand.New(rand.NewPCG(seed, 0))
	require.NoError(t, vfs.MkdirAllSynced(h.fs, testLogDir))
	require.NoError(t, vfs.WriteFileAtomically(h.fs, "data/"+datadir.MetaFile, []byte("software=chronik\n")))
	disk, l, err := openLog(h.fs, false)
	require.NoError(t, err)
	var pending [4][]model.Offset
	var sequences [4]model.Sequence
	const steps = 40
	for step := range steps + len(pending) {
		p, epoch := rng.IntN(len(pending)), model.LeaderEpoch(step/15*2)
		if step >= steps {
			p = step - steps
		}
		var b record.Batch
		if len(pending[p]) > 0 && (step >= steps || rng.IntN(2) == 0) {
			m := record.Marker{Type: record.ControlAbort, ProducerID: model.ProducerID(p), Timestamp: 1000}
			if rng.IntN(2) == 0 {
				m.Type, h.visible = record.ControlCommit, append(h.visible, pending[p]...)
			}
			b, pending[p] = record.ControlBatch(m), nil
		} else if step < steps {
			o := record.BuildOptions{}
			to := &h.visible
			if p > 0 {
				o.Transactional, o.Producer, to = true, &record.Producer{ID: model.ProducerID(p), BaseSequence: sequences[p]}, &pending[p]
			}
			builder := record.NewBuilder(o)
			for i := range model.Offset(1 + rng.IntN(2)) {
				builder.Append(1000, nil, fmt.Append(nil, "value ", int64(l.EndOffset()+i)))
				*to = append(*to, l.EndOffset()+i)
				sequences[p]++
			}
			b = builder.Build()
		} else {
			continue
		}
		b.SetBaseOffset(l.EndOffset())
		b.SetLeaderEpoch(epoch)
		_, err := l.AppendFollower(b)
		require.NoError(t, err)
	}
	slices.Sort(h.visible)
	h.end = l.EndOffset()
	require.NoError(t, errors.Join(l.Close(), disk.AdvanceRecoveryPoints(), vfs.WriteFileAtomically(h.fs, "data/"+datadir.CleanFile, nil)))
	h.segments = filesLike(h.fs, testDir, ".log")
	for _, path := range h.segments {
		data := read(t, h.fs, path)
		for position := 0; position < len(data); {
			b, _, err := record.Split(data[position:])
			require.NoError(t, err)
			h.batches = append(h.batches, placed{Range{b.BaseOffset(), b.LastOffset()}, path, position, len(b)})
			position += len(b)
		}
	}
	return h
}

func filesLike(fs vfs.FS, dir string, suffixes ...string) (paths []string) {
	files, _ := fs.ReadDir(dir)
	for _, f := range files {
		if slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(f.Name, s) }) {
			paths = append(paths, dir+"/"+f.Name)
		}
	}
	return paths
}

func read(t *testing.T, fs vfs.FS, path string) []byte {
	t.Helper()
	data, err := vfs.ReadFile(fs, path, 1<<20)
	require.NoError(t, err)
	return data
}

func change(t *testing.T, fs vfs.FS, path string, how func([]byte) []byte) {
	t.Helper()
	require.NoError(t, vfs.WriteFileAtomically(fs, path, how(read(t, fs, path))))
}

func flip(t *testing.T, fs vfs.FS, b placed, at int) {
	t.Helper()
	change(t, fs, b.path, func(data []byte) []byte { data[b.position+at] ^= 0x10; return data })
}

func remove(t *testing.T, fs vfs.FS, paths ...string) {
	t.Helper()
	for _, path := range paths {
		require.NoError(t, errors.Join(fs.RemoveAll(path), fs.SyncDir(filepath.Dir(path))))
	}
}

// rest returns the offsets from a batch to the end of its segment.
func (h *history) rest(from placed) Range {
	r := from.Range
	for _, b := range h.batches {
		if b.path == from.path {
			r.Last = b.Last
		}
	}
	return r
}

// seeds returns how many cases a search tries.
func seeds(usual, long uint64) uint64 {
	if require.Long() {
		return long
	}
	return usual
}

func options(fs vfs.FS) Options {
	return Options{FS: fs, Dir: testDir, End: model.NoOffset, Progress: func(int64, int64) {}}
}

// consume returns the offsets that a read_committed consumer gets, and where it ends.
func consume(t *testing.T, l *storage.Log) (got []model.Offset, next model.Offset) {
	t.Helper()
	for next = l.StartOffset(); next < l.LastStableOffset(l.EndOffset()); {
		r, err := l.Read(storage.Read{From: next, To: l.EndOffset(), MaxBytes: 1, MinOneBatch: true, Committed: true})
		require.NoError(t, err)
		b, _, err := record.Split(r.Batches)
		require.NoError(t, err)
		next = b.NextOffset()
		hidden := slices.ContainsFunc(r.Aborted, func(a storage.Aborted) bool {
			return a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset()
		})
		for i := range model.Offset(b.Count()) {
			if hidden || b.Attributes().Control() {
				break
			}
			if !bytes.Contains(b, fmt.Append(nil, "value ", int64(b.BaseOffset()+i))) {
				t.Fatalf("offset %d has another record", b.BaseOffset()+i)
			}
			got = append(got, b.BaseOffset()+i)
		}
	}
	return got, next
}

// check demands a log that serves no aborted record, and all committed ones that the report does not name.
func (h *history) check(t *testing.T, what string, fs vfs.FS, r *Report) {
	t.Helper()
	_, l, err := openLog(fs, true)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	defer l.Close()
	got, next := consume(t, l)
	if next != r.End || l.EndOffset() != r.End || r.End < h.end {
		t.Fatalf("%s: a consumer reaches %d of %d; the log had %d; %+v", what, next, l.EndOffset(), h.end, r)
	}
	if epoch, _ := l.LatestEpoch(); epoch > 4 {
		t.Fatalf("%s: the log has epoch %d", what, epoch)
	}
	for o := range h.end {
		has := func(r Range) bool { return r.First <= o && o <= r.Last }
		named := slices.ContainsFunc(r.Lost, has) || slices.ContainsFunc(r.Aborted, func(d Doubt) bool { return has(d.Range) })
		if served, committed := slices.Contains(got, o), slices.Contains(h.visible, o); served != committed && (served || !named) {
			t.Fatalf("%s: offset %d is served: %t, and was committed: %t; %+v", what, o, served, committed, r)
		}
	}
}

func (h *history) repair(t *testing.T, what string, fs vfs.FS, lost ...Range) *Report {
	t.Helper()
	r, err := Run(t.Context(), options(fs))
	if err != nil || !slices.Equal(r.Lost, lost) {
		t.Fatalf("%s: %+v, %v; want the loss of %v", what, r, err, lost)
	}
	h.check(t, what, fs, r)
	return r
}

// Each batch is damaged in turn, and each segment cut or removed. With the other files intact, no transaction stays in doubt.
// Without them, none that was aborted is served.
func TestEveryDamage(t *testing.T) {
	for seed := range seeds(1, 2) {
		h := newHistory(t, seed)
		for _, witnesses := range []bool{true, false} {
			f := func(what string, b placed, damage func(vfs.FS), lost ...Range) {
				t.Helper()
				fs := h.fs.Clone()
				if !witnesses {
					remove(t, fs, filesLike(fs, testDir, ".txnindex", ".snapshot", storage.ManifestFile)...)
				}
				damage(fs)
				what = fmt.Sprintf("seed %d, witnesses %t, %s at %d", seed, witnesses, what, b.First)
				if r := h.repair(t, what, fs, lost...); witnesses && len(r.Aborted) > 0 {
					t.Fatalf("%s: %+v", what, r)
				}
			}
			for _, b := range h.batches {
				f("record", b, func(fs vfs.FS) { flip(t, fs, b, b.size-2) }, b.Range)
				f("length", b, func(fs vfs.FS) { flip(t, fs, b, 10) }, b.Range)
				f("base offset", b, func(fs vfs.FS) { flip(t, fs, b, 7) })
				f("epoch", b, func(fs vfs.FS) { flip(t, fs, b, 13) })
				f("cut", b, func(fs vfs.FS) { change(t, fs, b.path, func(d []byte) []byte { return d[:b.position] }) }, h.rest(b))
				if b.position == 0 && (witnesses || b.First > 0) {
					f("missing", b, func(fs vfs.FS) { remove(t, fs, b.path) }, h.rest(b))
				}
			}
		}
	}
}

func TestSeveralHoles(t *testing.T) {
	h := newHistory(t, 3)
	for seed := range seeds(30, 150) {
		fs, rng := h.fs.Clone(), rand.New(rand.NewPCG(seed, 1))
		for _, i := range rng.Perm(len(h.batches))[:8] {
			flip(t, fs, h.batches[i], []int{10, 22, 70}[rng.IntN(3)])
		}
		for _, path := range filesLike(fs, testDir, ".txnindex", ".snapshot", ".log") {
			if rng.IntN(6) == 0 {
				remove(t, fs, path)
			}
		}
		r, err := Run(t.Context(), options(fs))
		require.NoError(t, err)
		h.check(t, fmt.Sprint("seed ", seed), fs, r)
	}
}

func TestTheOriginalsAreKept(t *testing.T) {
	h := newHistory(t, 0)
	b := h.batches[12]
	flip(t, h.fs, b, 70)
	damaged := read(t, h.fs, b.path)
	o := options(vfs.NewFaulty(h.fs, func(op vfs.Op) error {
		if slices.Contains([]vfs.OpKind{vfs.OpWrite, vfs.OpCreate, vfs.OpRename, vfs.OpRemove, vfs.OpRemoveAll, vfs.OpMkdirAll}, op.Kind) {
			t.Errorf("a dry run does %+v", op)
		}
		return nil
	}))
	var done, total int64
	o.DryRun, o.Progress = true, func(d, t int64) { done, total = d, t }
	if r, err := Run(t.Context(), o); err != nil || !slices.Equal(r.Lost, []Range{b.Range}) || done != total || done == 0 {
		t.Fatalf("%+v, %v; progress %d of %d", r, err, done, total)
	}
	r := h.repair(t, "first", h.fs, b.Range)
	if !bytes.Equal(read(t, h.fs, filepath.Join(r.Originals, filepath.Base(b.path))), damaged) {
		t.Error("the original has changed")
	}
	again, err := Run(t.Context(), options(h.fs))
	if err != nil || len(again.Lost)+len(again.Segments) > 0 || again.Originals != "" || again.Records != r.Records {
		t.Errorf("again: %+v, %v", again, err)
	}
}

// The power fails at each operation. A node then finds the damage, no directory, or the repaired log, and a second run finishes.
func TestPowerLoss(t *testing.T) {
	h := newHistory(t, 1)
	second := slices.IndexFunc(h.batches, func(b placed) bool { return b.path == h.segments[1] })
	bad := h.batches[len(h.batches)-9]
	remove(t, h.fs, h.segments[1])
	flip(t, h.fs, bad, 70)
	lost := []Range{h.rest(h.batches[second]), bad.Range}
	var crashes []*vfs.Mem
	var count atomic.Uint64
	states := make(chan *vfs.Mem, 10_000)
	want := h.repair(t, "whole", h.fs.Clone(), lost...)
	_, err := Run(t.Context(), options(vfs.NewFaulty(h.fs, func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncDir || op.Kind == vfs.OpRename || op.Kind == vfs.OpRemoveAll || op.Kind == vfs.OpSyncData {
			states <- h.fs.Clone()
			states <- h.fs.CrashClone(rand.New(rand.NewPCG(count.Add(1), 0)), vfs.CrashOptions{NameLoss: 0.5, DataLoss: 0.5})
		}
		return nil
	})))
	require.NoError(t, err)
	for len(states) > 0 {
		crashes = append(crashes, <-states)
	}
	for i, fs := range crashes {
		what := fmt.Sprint("crash ", i)
		if _, err := fs.Stat(h.segments[1]); err == nil {
			h.check(t, what, fs.Clone(), want)
		}
		r, err := Run(t.Context(), options(fs))
		kept := filesLike(fs, testLogDir, "-damaged")
		if err != nil || len(kept) != 1 || !slices.Equal(r.Lost, lost) && r.Originals != "" {
			t.Fatalf("%s: %+v, %v, %v", what, r, err, kept)
		}
		read(t, fs, filepath.Join(kept[0], filepath.Base(bad.path)))
		read(t, fs, filepath.Join(kept[0], reportFile))
		h.check(t, what, fs, want)
	}
}

func TestALostEnd(t *testing.T) {
	h := newHistory(t, 0)
	remove(t, h.fs, testDir)
	h.repair(t, "clean", h.fs.Clone(), Range{0, h.end - 1})

	remove(t, h.fs, "data/"+datadir.CleanFile)
	if r := h.repair(t, "crashed", h.fs.Clone(), Range{0, h.end - 1}); r.End != h.end+storage.SkippedOffsets || r.Skipped.First != h.end {
		t.Errorf("after a crash: %+v", r)
	}
	o := options(h.fs)
	o.End = h.end - 1
	if _, err := Run(t.Context(), o); err == nil {
		t.Error("an offset is used again")
	}
	o.End = 5 << 30 // more than two segments can have
	r, err := Run(t.Context(), o)
	if err != nil || r.End != o.End || r.Skipped != nil {
		t.Fatalf("%+v, %v", r, err)
	}
	h.check(t, "with an end", h.fs, r)
}

func TestATornWriteIsNoLoss(t *testing.T) {
	h := newHistory(t, 0)
	remove(t, h.fs, "data/"+datadir.CleanFile)
	change(t, h.fs, h.segments[len(h.segments)-1], func(data []byte) []byte { return append(data, data[:40]...) })
	if r := h.repair(t, "torn", h.fs); r.End != h.end {
		t.Errorf("%+v", r)
	}
}

func TestAnUnreadableBlock(t *testing.T) {
	h := newHistory(t, 0)
	first := h.batches[0]
	r, err := Run(t.Context(), options(vfs.NewFaulty(h.fs, func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Name == first.path {
			return syscall.EIO
		}
		return nil
	})))
	if err != nil || !slices.Equal(r.Lost, []Range{h.rest(first)}) {
		t.Fatalf("%+v, %v", r, err)
	}
	h.check(t, "unreadable", h.fs, r)
}

func TestDeletedRecordsStayDeleted(t *testing.T) {
	h := newHistory(t, 0)
	disk, l, err := openLog(h.fs, true)
	require.NoError(t, err)
	start := h.batches[3].First
	require.NoError(t, errors.Join(l.AdvanceStart(start), l.Close(), disk.AdvanceRecoveryPoints()))
	flip(t, h.fs, h.batches[1], 70)
	h.visible = slices.DeleteFunc(h.visible, func(o model.Offset) bool { return o < start })
	if r := h.repair(t, "deleted", h.fs); r.Start != start {
		t.Errorf("%+v", r)
	}
}

func TestRefusals(t *testing.T) {
	h := newHistory(t, 0)
	f := func(dir, want string) {
		t.Helper()
		o := options(h.fs)
		o.Dir = dir
		if _, err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", dir, err)
		}
	}
	f(testLogDir, "not the directory of one partition")
	f("data/"+storage.MetadataLogDir, "metadata log")
	f("data/ordres-0", "no trace")
	f("unmounted/orders-0", "is its disk mounted")
	lock, err := h.fs.Lock("data/" + datadir.LockFile)
	require.NoError(t, err)
	defer lock.Close()
	f(testDir, "in use")
}

// Nothing tells which batch has moved. The order is intact, so the repair keeps all records, and ends the alarm.
func TestABatchThatMovedWithinAGapIsKept(t *testing.T) {
	var size int
	h := outdatedHistory(t, func(l *storage.Log) {
		for _, offset := range []model.Offset{0, 32, 64} {
			b := record.NewBuilder(record.BuildOptions{BaseOffset: offset})
			b.Append(1000, nil, fmt.Append(nil, "value ", int64(offset)))
			batch := b.Build()
			size = cmp.Or(size, len(batch))
			_, err := l.AppendFollower(batch)
			require.NoError(t, err)
		}
	}, func(*storage.Log) {})
	flip(t, h.fs, placed{path: testDir + "/" + segmentName(0, ".log"), position: size}, 7)
	r, err := Run(t.Context(), options(h.fs))
	require.NoError(t, err)
	_, l, err := openLog(h.fs, false)
	require.NoError(t, err)
	defer l.Close()
	require.NoError(t, new(storage.Scrubber).Check(l, 0, func(storage.ScrubStep) error { return nil }))
	got, err := l.Read(storage.Read{To: l.EndOffset(), MaxBytes: 1000})
	if err != nil || strings.Count(string(got.Batches), "value ") != 3 || len(r.Lost) > 0 {
		t.Errorf("read %q, %v after %+v", got.Batches, err, r)
	}
	if moved := record.Batch(got.Batches[size:]).BaseOffset(); moved != 48 || got.NextOffset != 65 {
		t.Errorf("the second batch is at %d, and the third ends at %d", moved, got.NextOffset)
	}
}
