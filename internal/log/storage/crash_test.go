package storage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// written is a record as the test remembers it.
type written struct {
	value    string
	epoch    model.LeaderEpoch
	producer model.ProducerID
	sequence model.Sequence
}

// world drives a log with random operations, remembers what it should hold,
// and looks at every few file operations what a power loss there would leave.
type world struct {
	t   *rapid.T
	rng *rand.Rand
	mem *vfs.Mem
	b   *fixture

	records           map[model.Offset]written
	start, end        model.Offset // after the operation under way
	startBefore       model.Offset // before it
	durable           model.Offset // what the log said is durable
	epoch             model.LeaderEpoch
	sequences         map[model.ProducerID]model.Sequence
	startingOver      bool // the operation under way drops all records
	checking          bool
	crashesChecked    int
	crashOneIn        int
	zerosAhead        int  // how often the file was found longer than its batches
	inMaintenance     bool // a maintenance operation is running
	concurrentAppends int  // appends during maintenance operations
	config            Config
	journal           bool
}

func newWorld(t *rapid.T, crashOneIn int) *world {
	w := &world{t: t, mem: vfs.NewMem(), crashOneIn: crashOneIn, records: map[model.Offset]written{},
		sequences: map[model.ProducerID]model.Sequence{}}
	w.rng = rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 1))
	w.config = smallSegments()
	w.config.SegmentBytes = rapid.SampledFrom([]int64{700, 12 << 10}).Draw(t, "segment bytes")
	w.config.ProducerIDExpiration = 1 << 62 // by the wall clock, where the test has its own
	w.journal = rapid.Bool().Draw(t, "journal")
	w.open(w.mem, false)
	return w
}

func (w *world) open(mem *vfs.Mem, clean bool) {
	w.mem = mem
	fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
		// A commit may wait for the journal's control file, and an append for a flush of the write buffer. The hook's own goroutine may be
		// writing either.
		blocksCommits := filepath.Base(op.Name) == journal.ControlFile || op.Kind == vfs.OpWrite && filepath.Ext(op.Name) == logSuffix
		if w.inMaintenance && !w.checking && !blocksCommits && op.Kind.Changes() && w.rng.IntN(4) == 0 {
			w.appendMeanwhile()
		}
		if op.Kind.Changes() && w.crashOneIn > 0 && w.rng.IntN(w.crashOneIn) == 0 {
			w.checkAfterCrash(op)
		}
		if isFileSync(op) && w.crashOneIn > 0 && w.rng.IntN(w.crashOneIn) == 0 {
			w.checkAfterFailedSync(op)
		}
		return nil
	})
	b, err := openFixture(w.t, fs, w.config, clean)
	w.must(err)
	b.disk.uncheckedBytesMax = 500
	if w.journal {
		b.disk.EnableJournal()
	}
	w.b = b
}

func (w *world) must(err error) {
	w.t.Helper()
	require.NoError(w.t, err)
}

func (w *world) durableNow() model.Offset {
	if w.b == nil {
		return w.durable
	}
	return max(w.durable, w.b.durable)
}

// checkAfterCrash recovers from a crash at this moment, to the side.
func (w *world) checkAfterCrash(op vfs.Op) {
	if w.checking {
		return
	}
	w.checking = true
	defer func() { w.checking = false }()
	w.crashesChecked++
	clone := w.mem.CrashClone(w.rng, w.randomCrashOptions())
	b, err := openFixture(w.t, clone, w.config, false)
	if err != nil {
		w.t.Fatalf("recover after a crash before %s %s: %v", op.Kind, op.Name, err)
	}
	w.check(b, fmt.Sprintf("after a crash before %s %s", op.Kind, op.Name))
}

// checkAfterFailedSync starts again without a reboot after a sync has failed, to the side. All that this start accepts has to survive a
// later power loss, also if a recovery point has come to rely on its indexes and snapshots.
func (w *world) checkAfterFailedSync(op vfs.Op) {
	when := "after a failed sync of " + op.Name
	mem := afterFailedSync(w.mem, op.Name, w.rng.IntN(4) == 0)
	if w.rng.IntN(3) == 0 {
		_, _ = openFixture(w.t, failingSyncs(mem), w.config, false) // the disk still fails
	}
	b, err := openFixture(w.t, mem, w.config, false)
	if err != nil {
		w.t.Fatalf("recover %s: %v", when, err)
	}
	w.check(b, when)
	end, stopped := b.log.EndOffset(), w.rng.IntN(2) == 0
	if stopped {
		w.must(errors.Join(b.log.Close(), b.disk.AdvanceRecoveryPoints()))
	}
	when += " and a later power loss"
	if b, err = openFixture(w.t, mem.CrashClone(w.rng, w.randomCrashOptions()), w.config, stopped); err != nil {
		w.t.Fatalf("recover %s: %v", when, err)
	}
	w.check(b, when)
	if b.log.EndOffset() < end && b.log.StartOffset() < end || stopped && b.found.IndexesRebuilt > 0 {
		w.t.Fatalf("%s: the log ends at %d, and had reached %d; %d indexes are rebuilt", when, b.log.EndOffset(), end, b.found.IndexesRebuilt)
	}
}

func (w *world) randomCrashOptions() vfs.CrashOptions {
	choices := []float64{0, 0.3, 1}
	return vfs.CrashOptions{NameLoss: choices[w.rng.IntN(3)], DataLoss: choices[w.rng.IntN(3)]}
}

// check compares a recovered log with what is remembered.
func (w *world) check(b *fixture, when string) {
	start, end := b.log.StartOffset(), b.log.EndOffset()
	if w.startingOver && len(b.all()) == 0 {
		return
	}
	if !w.startingOver && end < w.durableNow() {
		w.t.Fatalf("%s: log ends at %d, durable was %d", when, end, w.durableNow())
	}
	if end > w.end {
		w.t.Fatalf("%s: log ends at %d, never had more than %d", when, end, w.end)
	}
	if start > w.start && w.durableNow() == 0 {
		return // the first segment's name was not durable either, and one behind it has survived
	}
	if !w.startingOver && (start > w.start || start < w.startBefore) {
		w.t.Fatalf("%s: log starts at %d, want one of [%d, %d]", when, start, w.startBefore, w.start)
	}
	next := start
	for _, got := range b.all() {
		want := fmt.Sprintf("%d=%s", next, w.records[next].value)
		if got != want {
			w.t.Fatalf("%s: found %s, want %s", when, got, want)
		}
		if epoch, ok := b.log.EpochAt(next); !ok || epoch != w.records[next].epoch {
			w.t.Fatalf("%s: offset %d has epoch %d (%t), want %d", when, next, epoch, ok, w.records[next].epoch)
		}
		next++
	}
	if next != end && end > start {
		w.t.Fatalf("%s: records up to %d, log ends at %d", when, next, end)
	}
	if start < end && !w.startingOver { // a log that started over knows no producers
		w.checkProducers(b, end, when)
	}
}

// checkProducers checks that each producer's last sequence number is that of its last record.
func (w *world) checkProducers(b *fixture, end model.Offset, when string) {
	want := map[model.ProducerID]model.Sequence{}
	for o := range end {
		if r, ok := w.records[o]; ok && r.producer >= 0 {
			want[r.producer] = r.sequence
		}
	}
	got := b.log.Producers()
	if len(got) != len(want) {
		w.t.Fatalf("%s: producers %v, want %v", when, got, want)
	}
	for _, p := range got {
		if want[p.ProducerID] != p.LastSequence {
			w.t.Fatalf("%s: producer %d is at sequence %d, want %d", when, p.ProducerID, p.LastSequence, want[p.ProducerID])
		}
	}
}

// done ends an operation that changed the log as remembered.
func (w *world) done() {
	w.startBefore, w.startingOver = w.start, false
	w.durable = w.durableNow()
	if got := w.b.log.EndOffset(); got != w.end {
		w.t.Fatalf("log ends at %d, want %d", got, w.end)
	}
}

// forgetFrom drops what is remembered from an offset on.
func (w *world) forgetFrom(to model.Offset) {
	for o := to; o < w.end; o++ {
		delete(w.records, o)
	}
	w.end = to
	w.sequences = map[model.ProducerID]model.Sequence{}
	for o := range to {
		if r, ok := w.records[o]; ok && r.producer >= 0 {
			w.sequences[r.producer] = r.sequence + 1
		}
	}
}

// actions are the random operations.
func (w *world) actions() map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"append":         w.append,
		"append2":        w.append,
		"trickle":        w.trickle,
		"trickle2":       w.trickle,
		"produce":        w.produce,
		"sync":           func(*rapid.T) { w.b.sync(); w.done() },
		"epoch":          w.nextEpoch,
		"recovery point": func(*rapid.T) { w.must(w.withConcurrentAppends(w.b.disk.AdvanceRecoveryPoints)); w.done() },
		"recovery points": func(*rapid.T) {
			w.must(w.withConcurrentAppends(func() error { return w.b.disk.advanceWaiting(context.Background(), 0) }))
			w.done()
		},
		"recycle": func(*rapid.T) {
			w.must(w.withConcurrentAppends(func() error { return w.b.disk.rotateJournal(true, nil) }))
			w.done()
		},
		"closeFile": w.closeFile,
		"truncate":  w.truncate,
		"advance":   w.advance,
		"retain":    w.retain,
		"restart":   w.restart,
		"crash":     w.crash,
		"startOver": w.startOver,
		"":          func(t *rapid.T) { w.t = t; w.check(w.b, "now") },
	}
}

// closeFile closes the log's file, as another log would that needs one.
func (w *world) closeFile(t *rapid.T) {
	w.t = t
	files := w.b.disk.writeFiles
	unlimited := files.limit
	files.limit = func() int { return 0 }
	files.makeRoom()
	files.limit = unlimited
	if files.Open() != 0 {
		t.Fatalf("%d files are open", files.Open())
	}
	w.done()
}

func (w *world) append(t *rapid.T) {
	w.t = t
	n := rapid.IntRange(1, 4).Draw(t, "records")
	prefix := fmt.Sprintf("r%d", w.end)
	for i := range n {
		w.records[w.end+model.Offset(i)] = written{fmt.Sprintf("%s-%d", prefix, i), w.epoch, -1, -1}
	}
	w.end += model.Offset(n)
	_, err := w.b.log.Append(values(n, prefix), Append{LeaderEpoch: w.epoch, Now: testNow})
	w.must(err)
	w.done()
}

// withConcurrentAppends runs an operation during which the file system hook appends to the log.
func (w *world) withConcurrentAppends(do func() error) error {
	w.inMaintenance = true
	defer func() { w.inMaintenance = false }()
	return do()
}

// appendMeanwhile appends in the middle of a maintenance operation if the write lock is free, and sometimes syncs.
func (w *world) appendMeanwhile() {
	l := w.b.log
	if !l.disk.journal.writing.TryLock() { // the hook was called by a commit
		return
	}
	l.disk.journal.writing.Unlock()
	if !l.write.TryLock() {
		return
	}
	l.write.Unlock()
	w.inMaintenance = false
	defer func() { w.inMaintenance = true }()
	w.concurrentAppends++
	for range 1 + w.rng.IntN(5) {
		prefix := fmt.Sprintf("r%d", w.end)
		w.records[w.end] = written{prefix + "-0", w.epoch, -1, -1}
		w.end++
		_, err := l.Append(values(1, prefix), Append{LeaderEpoch: w.epoch, Now: testNow})
		w.must(err)
	}
	if w.rng.IntN(2) == 0 && l.syncing.TryLock() {
		l.syncing.Unlock()
		w.b.sync()
	}
}

// trickle does many small appends and syncs, which makes the log write zeros ahead of its end.
func (w *world) trickle(t *rapid.T) {
	for range rapid.IntRange(1, aheadSyncsMin).Draw(t, "syncs") {
		w.append(t)
		w.b.sync()
		w.done()
		if w.b.log.activeEnd.ahead.filledTo > w.b.log.active().size.Load() {
			w.zerosAhead++
		}
	}
}

func (w *world) produce(t *rapid.T) {
	w.t = t
	id := model.ProducerID(rapid.IntRange(0, 2).Draw(t, "producer"))
	n := rapid.IntRange(1, 3).Draw(t, "records")
	first := w.sequences[id]
	for i := range n {
		seq := first + model.Sequence(i)
		w.records[w.end+model.Offset(i)] = written{fmt.Sprintf("p%d-%d", id, seq), w.epoch, id, seq}
	}
	base := w.end
	w.end += model.Offset(n)
	batch := produced(id, 0, first, n)
	again := append([]byte(nil), batch...)
	w.b.mustAppend(batch, Append{LeaderEpoch: w.epoch, Now: testNow})
	w.sequences[id] += model.Sequence(n)
	a, err := w.b.log.Append(again, Append{LeaderEpoch: w.epoch, Now: testNow})
	if err != nil || !a.Duplicate || a.BaseOffset != base {
		w.t.Fatalf("sent again: %+v, %v; want a duplicate of %d", a, err, base)
	}
	w.done()
}

func (w *world) nextEpoch(t *rapid.T) {
	w.t = t
	w.epoch++
	w.must(w.b.log.StartEpoch(w.epoch))
	w.done()
}

func (w *world) truncate(t *rapid.T) {
	w.t = t
	if w.end == w.start {
		return
	}
	to := model.Offset(rapid.Int64Range(int64(w.start), int64(w.end)).Draw(t, "to"))
	w.durable = min(w.durableNow(), w.batchStart(to))
	w.b.durable = min(w.b.durable, w.durable)
	w.startBefore = min(w.startBefore, w.batchStart(to)) // the start may lie within the batch that goes
	w.must(w.b.log.TruncateTo(to))
	end := w.b.log.EndOffset()
	if end > to || end < w.batchStart(to) {
		w.t.Fatalf("truncated to %d, log ends at %d", to, end)
	}
	w.forgetFrom(end)
	w.start = min(w.start, w.end)
	w.epoch++ // as after any truncation: another leader goes on
	w.done()
}

// batchStart returns the lowest offset at which the batch that contains to may start: batches have at most four
// records.
func (w *world) batchStart(to model.Offset) model.Offset { return max(0, to-3) }

func (w *world) advance(t *rapid.T) {
	w.t = t
	if w.durableNow() <= w.start { // the start never passes the high watermark
		return
	}
	w.start = model.Offset(rapid.Int64Range(int64(w.start), int64(w.durableNow())).Draw(t, "start"))
	w.must(w.withConcurrentAppends(func() error { return w.b.log.AdvanceStart(w.start) }))
	w.done()
}

func (w *world) retain(t *rapid.T) {
	w.t = t
	w.config.RetentionBytes = rapid.Int64Range(0, 3000).Draw(t, "bytes")
	w.b.log.SetConfig(w.config)
	w.start = max(w.start, w.durableNow()) // at most
	var kept Retained
	w.must(w.withConcurrentAppends(func() (err error) {
		kept, err = w.b.log.Retain(testNow, w.durableNow())
		return err
	}))
	w.start = max(w.startBefore, kept.StartOffset)
	w.config.RetentionBytes = -1
	w.b.log.SetConfig(w.config)
	w.done()
}

func (w *world) restart(t *rapid.T) {
	w.t = t
	w.must(w.b.log.Close())
	w.must(w.b.disk.AdvanceRecoveryPoints())
	w.durable = w.end
	clean := rapid.Bool().Draw(t, "clean")
	w.open(w.mem, clean)
	if w.b.found.BytesCut != 0 {
		w.t.Fatalf("recovery after Close cut %d bytes", w.b.found.BytesCut)
	}
	w.done()
}

// crash goes on with what a power loss leaves.
func (w *world) crash(t *rapid.T) {
	w.t = t
	w.durable = w.durableNow()
	clone := w.mem.CrashClone(w.rng, w.randomCrashOptions())
	w.b = nil
	w.open(clone, false)
	w.check(w.b, "after a crash")
	w.forgetFrom(w.b.log.EndOffset())
	w.start = w.b.log.StartOffset()
	w.durable = w.end
	w.done()
}

func (w *world) startOver(t *rapid.T) {
	w.t = t
	if rapid.IntRange(0, 3).Draw(t, "seldom") > 0 {
		return
	}
	to := w.end + model.Offset(rapid.IntRange(0, 20).Draw(t, "gap"))
	w.startingOver = true
	w.durable, w.b.durable = 0, 0
	w.startBefore = 0
	w.must(w.b.log.TruncateFullyAndStartAt(to))
	w.records, w.sequences = map[model.Offset]written{}, map[model.ProducerID]model.Sequence{}
	w.start, w.end, w.epoch = to, to, w.epoch+1
	w.durable, w.b.durable = to, to
	w.done()
}

func TestRandomOperationsLeaveTheLogAsRemembered(t *testing.T) {
	checkExpensive(t, func(t *rapid.T) {
		w := newWorld(t, 0)
		t.Repeat(w.actions())
	})
}

// Goal: a loss of power before any file operation, or a failure of any sync, takes nothing that was durable, and brings
// nothing back that was deleted durably. Method: random operations on a file system that
// crashes at a random one of them; recovery is compared with what the test remembers.
func TestACrashAtAnyFileOperationLosesNothingDurable(t *testing.T) {
	checked, ahead, concurrent := 0, 0, 0
	full := checkExpensive(t, func(t *rapid.T) {
		w := newWorld(t, 6)
		t.Repeat(w.actions())
		checked += w.crashesChecked
		ahead += w.zerosAhead
		concurrent += w.concurrentAppends
	})
	// Twenty cases miss one of the last two situations once in twenty runs.
	if checked == 0 || (ahead == 0 || concurrent == 0) && full {
		t.Errorf("%d crashes were looked at, %d times there were zeros ahead, and %d times records came during maintenance",
			checked, ahead, concurrent)
	}
	t.Logf("recovered from %d crashes", checked)
}
