package storage

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// decidedTxn is a transaction that was committed or aborted.
type decidedTxn struct {
	producer    model.ProducerID
	first, last model.Offset // last is that of its marker
	aborted     bool
}

// txnWorld drives a log with transactions, and remembers them.
type txnWorld struct {
	t     *rapid.T
	mem   *vfs.Mem
	b     *fixture
	next  map[model.ProducerID]model.Sequence
	open  map[model.ProducerID]model.Offset
	ended []decidedTxn
}

func txnConfig() Config {
	c := smallSegments()
	c.SegmentBytes, c.ProducerIDExpiration = 600, 1<<62
	return c
}

func (w *txnWorld) write(t *rapid.T) {
	w.t = t
	id := model.ProducerID(rapid.IntRange(1, 3).Draw(t, "producer"))
	p := &record.Producer{ID: id, BaseSequence: w.next[id]}
	a, err := w.b.log.Append(keyed(p, true, "k", "v", "k", "w"), Append{Now: testNow, SkipVerification: true})
	w.b.must(err)
	w.next[id] += 2
	if _, ok := w.open[id]; !ok {
		w.open[id] = a.BaseOffset
	}
}

func (w *txnWorld) end(t *rapid.T) {
	w.t = t
	id := model.ProducerID(rapid.IntRange(1, 3).Draw(t, "producer"))
	kind := rapid.SampledFrom([]record.ControlType{record.ControlAbort, record.ControlCommit}).Draw(t, "end")
	m := markerBatch(id, 0, kind)
	a, err := w.b.log.Append(m, Append{Now: testNow, Origin: producers.FromCoordinator})
	w.b.must(err)
	if first, ok := w.open[id]; ok {
		w.ended = append(w.ended, decidedTxn{id, first, a.BaseOffset, kind == record.ControlAbort})
		delete(w.open, id)
	}
}

// restart reopens the log, after a clean shutdown or after a crash that took
// nothing that was synced.
func (w *txnWorld) restart(t *rapid.T) {
	w.t = t
	w.b.sync()
	clean := rapid.Bool().Draw(t, "clean")
	if clean {
		w.b.must(w.b.log.Close())
		w.b.must(w.b.disk.AdvanceRecoveryPoints())
	} else {
		if rapid.Bool().Draw(t, "recovery point") {
			w.b.must(w.b.disk.AdvanceRecoveryPoints())
		}
		w.mem = w.mem.Crash()
	}
	b, err := openFixture(t, w.mem, txnConfig(), clean)
	w.b.must(err)
	w.b = b
}

func (w *txnWorld) check(t *rapid.T) {
	w.t = t
	end := w.b.log.EndOffset()
	unstable, has := end, false
	for _, first := range w.open {
		unstable, has = min(unstable, first), true
	}
	if got, ok := w.b.log.FirstUnstableOffset(); ok != has || ok && got != unstable {
		t.Fatalf("first unstable offset %d (%t), want %d (%t)", got, ok, unstable, has)
	}
	w.checkAborted(0, end)
	from := model.Offset(rapid.Int64Range(0, int64(end)).Draw(t, "from"))
	w.checkAborted(from, model.Offset(rapid.Int64Range(int64(from), int64(end)).Draw(t, "to")))
}

// checkAborted checks that a read of [from, to) lists every aborted transaction with records in that range, and none
// that is open or committed.
func (w *txnWorld) checkAborted(from, to model.Offset) {
	got, err := w.b.aborted(from, to)
	w.b.must(err)
	tail, found := w.b.log.ReadBuffered(Read{From: from, To: to, MaxBytes: 1 << 20, Committed: true}, exactBuffer)
	if found && tail.NextOffset == to && !slices.Equal(tail.Aborted, got) {
		w.t.Fatalf("[%d, %d): the tail has the aborted transactions %v, and the log %v", from, to, tail.Aborted, got)
	}
	for _, d := range w.ended {
		told := slices.Contains(got, Aborted{ProducerID: d.producer, FirstOffset: d.first})
		overlaps := d.aborted && d.first < to && d.last >= from
		if overlaps && !told || told && !d.aborted {
			w.t.Fatalf("[%d, %d): told of %v; of producer %d's [%d, %d], aborted %t: %t",
				from, to, got, d.producer, d.first, d.last, d.aborted, told)
		}
	}
	for i, a := range got {
		if slices.Contains(got[:i], a) {
			w.t.Fatalf("[%d, %d): told twice of %v", from, to, a)
		}
		if !slices.ContainsFunc(w.ended, func(d decidedTxn) bool { return d.producer == a.ProducerID && d.first == a.FirstOffset }) {
			w.t.Fatalf("[%d, %d): told of %v, which there was not", from, to, a)
		}
	}
}

// Goal: the transactions that a read_committed consumer depends on survive restarts and crashes.
// Method: random transactions over small segments, compared after each step with what the test
// remembers.
func TestTransactionsAreKnownAfterEveryRestart(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &txnWorld{t: t, mem: vfs.NewMem(), next: map[model.ProducerID]model.Sequence{}, open: map[model.ProducerID]model.Offset{}}
		w.b = newFixture(t, w.mem, txnConfig())
		t.Repeat(map[string]func(*rapid.T){"write": w.write, "write2": w.write, "end": w.end, "restart": w.restart, "": w.check})
	})
}

// The last stable offset waits for the high watermark to pass the marker: a
// transaction whose decision may still be lost is not decided.
func TestLastStableOffsetWaitsForTheMarkerToBeCommitted(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), txnConfig())
	lastStable := func(highWatermark, want model.Offset) {
		t.Helper()
		if got := b.log.LastStableOffset(highWatermark); got != want {
			t.Errorf("with a high watermark of %d the last stable offset is %d, want %d", highWatermark, got, want)
		}
	}
	asCoordinator := Append{Now: testNow, Origin: producers.FromCoordinator}
	b.append(3) // [0, 3)
	_, err := b.log.Append(keyed(&record.Producer{ID: 1}, true, "k", "v"), Append{Now: testNow, SkipVerification: true})
	b.must(err)                                                         // 3
	b.append(2)                                                         // [4, 6)
	lastStable(6, 3)                                                    // it is open
	lastStable(2, 2)                                                    // and above the high watermark
	b.mustAppend(markerBatch(1, 0, record.ControlAbort), asCoordinator) // 6
	b.append(1)                                                         // 7
	lastStable(6, 3)                                                    // the marker is not committed
	lastStable(8, 8)                                                    // committed
	lastStable(8, 8)
	got, err := b.aborted(0, 8)
	b.must(err)
	if want := []Aborted{{ProducerID: 1, FirstOffset: 3}}; !slices.Equal(got, want) {
		t.Errorf("aborted: %v, want %v", got, want)
	}
}

// A client that could write markers could decide other producers' transactions.
func TestControlBatchesOfClientsAreRefused(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), txnConfig())
	for _, kind := range []record.ControlType{record.ControlAbort, record.ControlCommit} {
		m := markerBatch(1, 0, kind)
		_, err := b.log.Append(m, Append{Now: testNow})
		if _, ok := errors.AsType[*record.InvalidRecordError](err); !ok || b.log.EndOffset() != 0 {
			t.Errorf("%s: %v, and the log ends at %d", kind, err, b.log.EndOffset())
		}
	}
}

// verifiedAppend appends a batch that begins a transaction, as its coordinator has confirmed it.
func txnID(epoch int32, number int64) producers.TxnID {
	return producers.TxnID{CoordinatorEpoch: epoch, Number: number}
}

func verifiedAppend(b *fixture, batch []byte, txn producers.TxnID) (Appended, error) {
	b.t.Helper()
	_, err := b.log.Append(batch, Append{Now: testNow})
	unverified, refused := errors.AsType[*producers.UnverifiedError](err)
	if !refused {
		b.t.Fatalf("a batch that begins a transaction: %v", err)
	}
	return b.log.Append(batch, Append{Now: testNow, Verified: producers.Verified{Token: unverified.Token, Txn: txn}})
}

func markerBatch(id model.ProducerID, epoch model.ProducerEpoch, kind record.ControlType) []byte {
	return record.ControlBatch(record.Marker{Type: kind, Timestamp: testNow, ProducerID: id, ProducerEpoch: epoch})
}

// A coordinator verifies a batch of a later epoch only after all partitions have the last transaction's marker. If this
// log lacks it, an unclean election has lost it, and nobody sends it again.
func TestATransactionThatHasLostItsMarkerEndsWithTheNext(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), txnConfig())
	_, err := verifiedAppend(b, keyed(&record.Producer{ID: 1, Epoch: 4}, true, "k", "old"), txnID(1, 1)) // 0
	b.must(err)
	got, err := verifiedAppend(b, keyed(&record.Producer{ID: 1, Epoch: 5}, true, "k", "new"), txnID(1, 2)) // 1 is the marker
	b.must(err)
	if got.BaseOffset != 2 || got.EndOffset != 3 {
		t.Errorf("the new transaction's batch is at [%d, %d), want [2, 3)", got.BaseOffset, got.EndOffset)
	}
	b.mustAppend(markerBatch(1, 6, record.ControlCommit),
		Append{Now: testNow, Origin: producers.FromCoordinator, Marker: producers.MarkerInfo{Raised: true}})
	aborted, err := b.aborted(0, 4)
	b.must(err)
	if want := []Aborted{{ProducerID: 1, FirstOffset: 0}}; !slices.Equal(aborted, want) {
		t.Errorf("aborted: %v, want %v", aborted, want)
	}
	if got := table(t, b)["k"]; got != "new" {
		t.Errorf("readers see %q", got)
	}
}

// Offsets that are committed in a transaction are written by the group's coordinator, with the
// client's id and epoch and without sequence numbers.
func TestBatchesOfGroupCoordinatorsBelongToTransactions(t *testing.T) {
	c := txnConfig()
	c.SegmentBytes = 300
	b := newFixture(t, vfs.NewMem(), c)
	commit := func(id model.ProducerID, epoch model.ProducerEpoch) error {
		_, err := b.log.Append(keyed(&record.Producer{ID: id, Epoch: epoch, BaseSequence: model.NoSequence}, true, "group", "offset"),
			Append{Now: testNow, Origin: producers.FromCoordinator})
		return err
	}
	for range 8 { // more than the window, over several segments
		b.must(commit(1, 3))
	}
	b.must(commit(2, 0))
	b.append(1)
	b.mustAppend(markerBatch(1, 4, record.ControlAbort),
		Append{Now: testNow, Origin: producers.FromCoordinator, Marker: producers.MarkerInfo{Raised: true}})
	want := []producers.State{
		{ProducerID: 1, ProducerEpoch: 4, LastSequence: model.NoSequence, LastTimestamp: testNow, TxnStartOffset: model.NoOffset},
		{ProducerID: 2, ProducerEpoch: 0, LastSequence: model.NoSequence, LastTimestamp: testNow, CoordinatorEpoch: -1, TxnStartOffset: 8},
	}
	for _, reopen := range []func(){
		func() {},
		func() { b.sync(); b = b.reopen(false) },
		func() { b = b.reopen(true) },
		func() { b.must(b.log.dropSnapshots(func(model.Offset) bool { return true })); b = b.reopen(false) },
	} {
		reopen()
		if got := b.log.Producers(); !slices.Equal(got, want) {
			t.Errorf("producers %+v, want %+v", got, want)
		}
		aborted, err := b.aborted(0, 8)
		b.must(err)
		if lastStable := b.log.LastStableOffset(b.log.EndOffset()); lastStable != 8 ||
			!slices.Equal(aborted, []Aborted{{ProducerID: 1, FirstOffset: 0}}) {
			t.Errorf("stable up to %d, aborted %v", lastStable, aborted)
		}
	}
	if err := commit(1, 3); !errors.Is(err, producers.ErrProducerFenced) {
		t.Errorf("offsets of an epoch that has ended: %v", err)
	}
}

// A coordinator that was replaced may go on sending for a while.
func TestMarkersOfAnOlderCoordinatorAreRefused(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), txnConfig())
	marker := func(coordinator int32) error {
		m := record.ControlBatch(record.Marker{
			Type: record.ControlCommit, Timestamp: testNow, ProducerID: 1, CoordinatorEpoch: coordinator,
		})
		_, err := b.log.Append(m, Append{Now: testNow, Origin: producers.FromCoordinator})
		return err
	}
	b.must(marker(4))
	for _, clean := range []bool{false, true} {
		if err := marker(3); !errors.Is(err, producers.ErrCoordinatorFenced) {
			t.Errorf("a marker of an older coordinator: %v", err)
		}
		b.sync()
		b = b.reopen(clean)
	}
	b.must(marker(4))
}

// A log that moves to another directory stays in its leader epoch, so it must keep its verification tokens and the ids
// of its open transactions.
func TestWhatIsKnownOfTransactionsInMemoryMovesWithTheLog(t *testing.T) {
	m := newMover(t, vfs.NewMem(), txnConfig())
	first := keyed(&record.Producer{ID: 1}, true, "k", "v")
	_, err := m.log.Append(first, Append{Now: testNow})
	stale, _ := errors.AsType[*producers.UnverifiedError](err)
	m.mustAppend(markerBatch(1, 0, record.ControlAbort), Append{Now: testNow, Origin: producers.FromCoordinator}) // 0
	_, err = verifiedAppend(m.fixture, keyed(&record.Producer{ID: 2}, true, "k", "v"), txnID(3, 7))               // 1
	m.must(err)
	m.must(m.move(func(*mover) {}))
	if _, err := m.log.Append(first, Append{Now: testNow, Verified: producers.Verified{Token: stale.Token}}); !isUnverified(err) {
		t.Errorf("a token of before the marker: %v", err)
	}
	late, err := m.log.Append(markerBatch(2, 0, record.ControlCommit),
		Append{Now: testNow, Origin: producers.FromCoordinator, Marker: producers.MarkerInfo{Txn: txnID(3, 6)}})
	if err != nil || !late.Duplicate {
		t.Errorf("the marker of an earlier transaction: %+v, %v", late, err)
	}
	if open := m.log.OpenTransactions(nil); len(open) != 1 ||
		open[0] != (producers.OpenTxn{Producer: 2, First: 1, Last: 1, Since: testNow, CoordinatorEpoch: -1}) {
		t.Errorf("open: %+v", open)
	}
}

func isUnverified(err error) bool {
	_, ok := errors.AsType[*producers.UnverifiedError](err)
	return ok
}

// A replica that begins at its leader's start, within transactions, shows readers of committed
// records what the leader shows them.
func TestANewReplicaShowsTheSameCommittedRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &txnWorld{t: t, mem: vfs.NewMem(), next: map[model.ProducerID]model.Sequence{}, open: map[model.ProducerID]model.Offset{}}
		w.b = newFixture(t, w.mem, txnConfig())
		for range rapid.IntRange(1, 30).Draw(t, "batches") {
			if rapid.Bool().Draw(t, "ends") {
				w.end(t)
			} else {
				w.write(t)
			}
		}
		start := model.Offset(rapid.Int64Range(0, int64(w.b.log.EndOffset())).Draw(t, "start"))
		w.b.must(w.b.log.AdvanceStart(start))
		if rapid.Bool().Draw(t, "retain") { // removes what is wholly below
			_, err := w.b.log.Retain(testNow, w.b.log.EndOffset())
			w.b.must(err)
		}
		if rapid.Bool().Draw(t, "restart") {
			w.restart(t)
		}
		reset := newFixture(t, vfs.NewMem(), txnConfig())
		reset.must(reset.log.TruncateFullyAndStartAt(start))
		r, err := w.b.log.Read(Read{From: start, To: w.b.log.EndOffset(), MaxBytes: 1 << 20})
		reset.must(err)
		if len(r.Batches) > 0 {
			if first, _, _ := record.Split(r.Batches); first.BaseOffset() < start {
				reset.must(reset.log.TruncateFullyAndStartAt(first.BaseOffset()))
			}
			_, err = reset.log.AppendFollower(r.Batches)
			reset.must(err)
		}
		end := w.b.log.EndOffset()
		lastStable := max(w.b.log.LastStableOffset(end), start)
		if got := max(reset.log.LastStableOffset(end), start); got < lastStable {
			t.Fatalf("the new replica is stable up to %d, and the log up to %d", got, lastStable)
		}
		if got, want := committed(reset, start, lastStable), committed(w.b, start, lastStable); !slices.Equal(got, want) {
			t.Fatalf("the new replica shows %v, and the log %v", got, want)
		}
	})
}

// committed returns the offsets of the batches in [from, to) that a consumer with read_committed gives
// to its application.
func committed(b *fixture, from, to model.Offset) (offsets []model.Offset) {
	b.t.Helper()
	for from < to {
		r, err := b.log.Read(Read{From: from, To: to, MaxBytes: 300, MinOneBatch: true, Committed: true})
		b.must(err)
		if len(r.Batches) == 0 {
			return offsets
		}
		offsets = append(offsets, shown(b.t, r)...)
		from = r.NextOffset
	}
	return offsets
}

// shown returns the offsets of a read's batches that are not part of an aborted transaction. It filters as the Java
// client does.
func shown(t tester, r ReadResult) (offsets []model.Offset) {
	t.Helper()
	upcoming, aborted := slices.Clone(r.Aborted), map[model.ProducerID]bool{}
	for _, b := range splitBatches(t, r.Batches) {
		upcoming = slices.DeleteFunc(upcoming, func(a Aborted) bool {
			if a.FirstOffset <= b.LastOffset() {
				aborted[a.ProducerID] = true
			}
			return a.FirstOffset <= b.LastOffset()
		})
		switch {
		case b.Attributes().Control():
			if b.Aborts() {
				delete(aborted, b.ProducerID())
			}
		case !b.Attributes().Transactional() || !aborted[b.ProducerID()]:
			if b.Count() > 0 {
				offsets = append(offsets, b.BaseOffset())
			}
		}
	}
	return offsets
}

// Compaction removes aborted records, and their transaction from the index. A reader must not get the
// records of before with the index of after.
func TestReadersOfALogThatIsCompactedSeeNoAbortedRecord(t *testing.T) {
	c := compacted()
	c.DeleteRetention = 0
	b := newFixture(t, vfs.NewMem(), c)
	var cleaning sync.WaitGroup
	defer cleaning.Wait()
	var next atomic.Int64
	stop := make(chan struct{})
	defer close(stop)
	cleaning.Go(func() {
		for epoch := range model.ProducerEpoch(3000) {
			select {
			case <-stop:
				return
			default:
			}
			_, err := b.log.Append(keyed(&record.Producer{ID: 1, Epoch: epoch}, true, fmt.Sprintf("k%d", epoch), "aborted"),
				Append{Now: testNow, SkipVerification: true})
			if err == nil {
				_, err = b.log.Append(markerBatch(1, epoch+1, record.ControlAbort),
					Append{Now: testNow, Origin: producers.FromCoordinator, Marker: producers.MarkerInfo{Raised: true}})
			}
			if err == nil && epoch%20 == 19 {
				b.sync()
				_, err = b.log.Compactor().Clean(CleanOptions{Now: testNow.Time(), EndOffset: b.log.EndOffset()})
			}
			if err != nil {
				t.Error(err)
				return
			}
			next.Store(int64(epoch))
		}
	})
	for i := 0; next.Load() < 600 && !t.Failed(); i++ {
		from := model.Offset(i) % max(b.log.EndOffset(), 1)
		r, err := b.log.Read(Read{
			From: from, To: b.log.LastStableOffset(b.log.EndOffset()), MaxBytes: 500, MinOneBatch: true, Committed: true,
		})
		b.must(err)
		if seen := shown(t, r); len(seen) > 0 {
			t.Fatalf("readers see the aborted records at %v", seen)
		}
	}
}
