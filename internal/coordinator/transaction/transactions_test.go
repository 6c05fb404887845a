package transaction

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

func TestATransactionOfEachVersion(t *testing.T) {
	for _, g := range []Version{Version0, Version2} {
		for _, commit := range []bool{true, false} {
			d, p := withProducer(t)
			if p.Epoch != 0 {
				t.Fatalf("the first epoch is %d", p.Epoch)
			}
			first := d.add(p, 0, 2).ok()
			if again := d.add(p, 2).ok(); again != first {
				t.Errorf("one transaction is %v and %v", first, again)
			}
			next := d.end(p, commit, g).ok()
			if raised := next != p; raised != (g == Version2) {
				t.Errorf("transaction version %d continues with %v after %v", g, next, p)
			}
			m := d.sent()[0]
			if m.Commit != commit || m.Producer != next || len(m.Partitions) != 2 || m.Raised != (g == Version2) || m.Txn != first {
				t.Errorf("markers are %+v", m)
			}
			waiting := d.add(next, 1)
			waiting.MustWait()
			d.markersWritten()
			if second := waiting.ok(); second.Number <= first.Number {
				t.Errorf("the second transaction is %v, the first %v", second, first)
			}
			d.wantState(Ongoing)
		}
	}
}

func TestANewProducerFencesTheOneBefore(t *testing.T) {
	d, old := withOpenTxn(t)
	starting := d.init(NoProducer())
	starting.MustWait()
	if m := d.sent()[0]; m.Commit || m.Producer != old.bumped() || !m.Raised {
		t.Errorf("markers are %+v", m)
	}
	d.end(old, true, Version0).refused(kerr.ProducerFenced)
	d.markersWritten()
	if p := starting.ok(); p.ID != old.ID || p.Epoch != old.Epoch+2 {
		t.Errorf("%v follows %v", p, old)
	}
	d.add(old, 1).refused(kerr.ProducerFenced)
	d.end(old, true, Version2).refused(kerr.ProducerFenced)
	d.end(old, false, Version2).refused(kerr.ProducerFenced)
	d.init(old).refused(kerr.ProducerFenced) // and leaves the other one alone
	d.wantState(Empty)
}

// A producer that begins anew with an epoch that is not the newest must not end the newest
// producer's transaction.
func TestAFencedProducerEndsNothing(t *testing.T) {
	d, old := withProducer(t)
	p := d.init(NoProducer()).ok()
	d.add(p, 0).ok()
	d.init(old).refused(kerr.ProducerFenced)
	d.wantState(Ongoing)
	d.end(p, true, Version2).ok()
}

func TestAnswersThatGotLost(t *testing.T) {
	for _, reload := range []bool{false, true} {
		d, p := withOpenTxn(t)
		next := d.end(p, true, Version2).ok()
		if reload {
			d.reload()
		}
		if again := d.end(p, true, Version2).ok(); again != next {
			t.Errorf("asked again, the end answers %v after %v", again, next)
		}
		d.end(p, false, Version2).refused(kerr.InvalidTxnState)
		d.markersWritten()
		if again := d.end(p, true, Version2).ok(); again != next {
			t.Errorf("asked again after the markers, the end answers %v after %v", again, next)
		}
		d.add(next, 0).ok()
		d.end(p, true, Version2).refused(kerr.ProducerFenced) // late: the next one is open
		d.wantState(Ongoing)

		d = newDriver(t)
		p = d.init(NoProducer()).ok()
		raised := d.init(p).ok()
		if again := d.init(p).ok(); again != raised || raised != p.bumped() {
			t.Errorf("asked again, the producer gets %v after %v", again, raised)
		}
	}
}

func TestInvalidEndTxnRequests(t *testing.T) {
	d := newDriver(t)
	d.end(Producer{ID: 7}, true, Version0).refused(kerr.InvalidProducerIDMapping)
	p := d.init(NoProducer()).ok()
	d.end(Producer{ID: 7}, true, Version0).refused(kerr.InvalidProducerIDMapping)
	d.end(p, true, Version0).refused(kerr.InvalidTxnState)
	d.end(p, false, Version0).refused(kerr.InvalidTxnState)
	d.end(p, true, Version2).refused(kerr.InvalidTxnState)
	next := d.end(p, false, Version2).ok() // an abort of nothing is allowed, and raises the epoch
	if next != p.bumped() || len(d.sent()) != 0 {
		t.Errorf("%v follows %v, with markers %v", next, p, d.sent())
	}
	d.wantState(CompleteAbort)
	d.add(next, 0).ok()
	d.end(next, true, Version0).ok()
	d.end(next, false, Version0).refused(kerr.InvalidTxnState)
	d.end(next, true, Version0).ok()
	d.markersWritten()
	d.end(next, true, Version0).ok()
}

func TestVerificationAddsNothing(t *testing.T) {
	d, p := withProducer(t)
	d.verify(p, 0).refused(kerr.InvalidTxnState)
	txn := d.add(p, 0).ok()
	if got := d.verify(p, 0).ok(); got != txn {
		t.Errorf("verified for %v, want %v", got, txn)
	}
	d.verify(p, 0, 1).refused(kerr.InvalidTxnState)
	d.end(p, true, Version0).ok()
	d.verify(p, 0).refused(kerr.InvalidTxnState) // decided: a late batch would belong to nothing
}

func TestTimeoutAborts(t *testing.T) {
	d, p := withOpenTxn(t)
	d.Advance(timeout - time.Millisecond)
	d.wantState(Ongoing)
	d.Fail = coordinator.ErrUnavailable // the first abort fails, and only the coordinator can retry it
	d.Advance(time.Millisecond)
	d.wantState(Ongoing)
	d.Advance(time.Second)
	d.wantState(PrepareAbort)
	d.markersWritten()
	d.add(p, 0).refused(kerr.ProducerFenced)
	d.end(p, true, Version0).refused(kerr.ProducerFenced)
	d.end(p, true, Version2).refused(kerr.InvalidTxnState)
	next := d.end(p, false, Version2).ok() // the producer hears of it, and goes on
	d.add(next, 0).ok()
}

func TestANewCoordinatorFinishesWhatIsDecided(t *testing.T) {
	d, p := withProducer(t)
	d.add(p, 0, 1).ok()
	d.reload()
	d.wantState(Ongoing)
	next := d.end(p, true, Version2).ok()
	d.reload() // before a marker is written
	d.wantState(PrepareCommit)
	if len(d.sent()) != 1 || !d.sent()[0].Commit || d.sent()[0].Producer != next || len(d.sent()[0].Partitions) != 2 ||
		d.sent()[0].Txn.CoordinatorEpoch != 3 {
		t.Fatalf("markers are %+v", d.sent())
	}
	waiting := d.add(next, 5)
	waiting.MustWait()
	d.markersWritten()
	waiting.ok()
	d.Advance(2 * timeout)
	d.wantState(PrepareAbort)
}

// The completion record is written with a delay. Until then, a new coordinator would send the markers again.
func TestTheLastRecordOfATransactionIsLate(t *testing.T) {
	d, p := withOpenTxn(t)
	d.end(p, true, Version0).ok()
	before := len(d.Log)
	d.markersWritten()
	d.wantState(CompleteCommit)
	if len(d.Log) != before {
		t.Error("the completion was written without delay")
	}
	d.Fail = errAppend
	d.Advance(staleMax)
	d.Advance(retryAfter)
	if len(d.Log) != before+1 {
		t.Errorf("%d records later on", len(d.Log)-before)
	}
	d.reload()
	d.wantState(CompleteCommit)
	if len(d.sent()) != 0 {
		t.Errorf("markers again: %v", d.sent())
	}
}

// Ids whose record the log refuses leave nothing behind, however many a client tries.
func TestRefusedIDsAreForgotten(t *testing.T) {
	d := newDriver(t)
	for i := range 10 {
		d.Fail = errAppend
		r := Init{ID: fmt.Sprint(i), Timeout: timeout, Expected: NoProducer(), NewProducerID: 1}
		send[Producer](d, func(w *waiter) outcome { return d.M.Init(d.Now, w, r) }).refused(kerr.CoordinatorNotAvailable)
	}
	d.init(NoProducer()).ok()
	if len(d.M.ids) != 1 || d.M.decided != nil {
		t.Errorf("%d ids are known, and %v is to be appended", len(d.M.ids), d.M.decided)
	}
}

func TestEpochsRunOut(t *testing.T) {
	const lastEpoch = math.MaxInt16 - 1
	t.Run("end", func(t *testing.T) {
		d := newDriver(t)
		p := d.initAt(lastEpoch)
		d.add(p, 0).ok()
		next := d.end(p, true, Version2).ok()
		if next.ID == p.ID || next.Epoch != 0 {
			t.Fatalf("%v follows %v", next, p)
		}
		if m := d.sent()[0]; m.Producer != p.bumped() {
			t.Errorf("the markers are of %v", m.Producer)
		}
		waiting := d.add(next, 1)
		waiting.MustWait()
		if again := d.end(p, true, Version2).ok(); again != next {
			t.Errorf("asked again, %v follows", again)
		}
		d.markersWritten()
		waiting.ok()
	})
	t.Run("init", func(t *testing.T) {
		d := newDriver(t)
		p := d.initAt(lastEpoch)
		next := d.init(p).ok()
		if next.ID == p.ID || next.Epoch != 0 {
			t.Fatalf("%v follows %v", next, p)
		}
		if again := d.init(p).ok(); again != next {
			t.Errorf("asked again, %v follows, not %v", again, next)
		}
	})
	t.Run("fenced", func(t *testing.T) {
		d := newDriver(t)
		p := d.initAt(lastEpoch)
		d.add(p, 0).ok()
		starting := d.init(NoProducer())
		d.markersWritten()
		if next := starting.ok(); next.ID == p.ID || next.Epoch != 0 {
			t.Errorf("%v follows %v", next, p)
		}
	})
	t.Run("timeout", func(t *testing.T) {
		d := newDriver(t)
		p := d.initAt(lastEpoch)
		d.add(p, 0).ok()
		d.Advance(timeout)
		d.markersWritten()
		fencing := p.bumped() // no client was given this epoch, and it cannot be bumped
		d.add(fencing, 0).refused(kerr.ProducerFenced)
		d.end(fencing, false, Version2).refused(kerr.ProducerFenced)
		d.end(p, false, Version2).refused(kerr.ProducerFenced) // no epoch is left to go on with
		if next := d.init(p).ok(); next.ID == p.ID {
			t.Errorf("%v follows %v", next, p)
		}
	})
}

func TestWaitingHasLimits(t *testing.T) {
	d, p := withOpenTxn(t)
	d.end(p, true, Version0).ok()
	var waiting []pending[Producer]
	for range waitersMax {
		waiting = append(waiting, d.init(NoProducer()))
	}
	d.init(NoProducer()).refused(kerr.ConcurrentTransactions)
	d.Advance(WaitMax)
	for _, w := range waiting {
		w.refused(kerr.ConcurrentTransactions)
	}
	one, two := d.init(NoProducer()), d.init(NoProducer())
	d.markersWritten()
	if one.ok().Epoch+1 != two.ok().Epoch {
		t.Error("waiting requests were not served in order")
	}
}

func TestUnusedIDsExpire(t *testing.T) {
	d, p := withProducer(t)
	d.Advance(d.M.config.IDExpiration - time.Minute)
	d.add(p, 0).ok()
	d.Advance(d.M.config.ExpiryCheckInterval)
	d.markersWritten()
	d.wantState(CompleteAbort)
	d.Advance(d.M.config.IDExpiration + d.M.config.ExpiryCheckInterval)
	if len(d.M.ids) != 0 {
		t.Errorf("left: %v", d.M.ids)
	}
	d.reload()
	if len(d.M.ids) != 0 {
		t.Errorf("loaded: %v", d.M.ids)
	}
}

func TestRefusedAppendsChangeNothing(t *testing.T) {
	d, p := withProducer(t)
	d.Fail = errAppend
	d.add(p, 0).refused(kerr.CoordinatorNotAvailable)
	d.wantState(Empty)
	d.add(p, 0).ok()
	d.Fail = errAppend
	d.end(p, true, Version2).refused(kerr.CoordinatorNotAvailable)
	d.wantState(Ongoing)
	if len(d.sent()) != 0 {
		t.Error("markers of an outcome that is not in the log")
	}
	d.end(p, false, Version2).ok()
}

func TestDescribeAndList(t *testing.T) {
	d, p := withProducer(t)
	d.add(p, 1, 0).ok()
	d.Advance(10 * time.Second)
	described := send[description](d, func(w *waiter) outcome { return d.M.Describe(w, "t") }).ok()
	if described.State != "Ongoing" || len(described.Topics) != 1 || described.StartTimestamp != d.Now.Add(-10*time.Second).UnixMilli() {
		t.Errorf("described as %+v", described)
	}
	send[description](d, func(w *waiter) outcome { return d.M.Describe(w, "u") }).refused(kerr.TransactionalIDNotFound)
	for _, c := range []struct {
		f    Filter
		want int
	}{
		{Filter{OpenFor: -1}, 1},
		{Filter{OpenFor: 9 * time.Second}, 1},
		{Filter{OpenFor: 10 * time.Second}, 0},
		{Filter{OpenFor: -1, States: []State{Empty}}, 0},
		{Filter{OpenFor: -1, States: []State{Empty, Ongoing}, Producers: []model.ProducerID{p.ID}}, 1},
		{Filter{OpenFor: -1, Producers: []model.ProducerID{p.ID + 1}}, 0},
	} {
		if got := send[[]listed](d, func(w *waiter) outcome { return d.M.List(d.Now, w, &c.f) }).ok(); len(got) != c.want {
			t.Errorf("%+v lists %v", c.f, got)
		}
	}
	// As in Kafka, the duration also chooses transactions that have ended.
	d.end(p, true, Version0).ok()
	d.markersWritten()
	if got := send[[]listed](d, func(w *waiter) outcome { return d.M.List(d.Now, w, &Filter{OpenFor: time.Second}) }).ok(); len(got) != 1 {
		t.Errorf("listed %v", got)
	}
}

// addOn adds partition 0 to the transaction, on a given connection.
func (d *driver) addOn(connection int64, p Producer) pending[producers.TxnID] {
	r := Add{ID: "t", Producer: p, Partitions: inTopic("a", 0), Connection: connection}
	return send[producers.TxnID](d, func(w *waiter) outcome { return d.M.Add(d.Now, w, r) })
}

// commitOn commits the transaction, on a given connection.
func (d *driver) commitOn(connection int64, p Producer) pending[Producer] {
	r := End{ID: "t", Producer: p, Commit: true, Connection: connection}
	return send[Producer](d, func(w *waiter) outcome { return d.M.End(d.Now, w, r) })
}

// A producer that takes over an id need not have the newest connection.
func TestTheNextProducerMayHaveConnectedEarlier(t *testing.T) {
	d, p := withProducer(t)
	for _, connection := range []int64{9, 7} {
		d.addOn(connection, p).ok()
		d.commitOn(connection, p).ok()
		d.markersWritten()
		p = d.init(NoProducer()).ok()
	}
}

// An old client's delayed EndTxn must not end its next transaction.
func TestADelayedEndIsOvertaken(t *testing.T) {
	d, p := withProducer(t)
	d.addOn(7, p).ok()
	d.commitOn(9, p).ok()
	d.markersWritten()
	d.addOn(9, p).ok()
	d.commitOn(7, p).refused(ErrStaleConnection)
	d.wantState(Ongoing)
	d.addOn(7, p).refused(ErrStaleConnection)

	// A newer connection takes over even if its partition is in the transaction already.
	d.addOn(11, p).ok()
	d.commitOn(9, p).refused(ErrStaleConnection)
	d.commitOn(11, p).ok()
	d.markersWritten()
	d.addOn(9, p).refused(ErrStaleConnection) // it would begin a transaction that nobody ends
	d.wantState(CompleteCommit)
}

func TestOnlyStoredIDsMayBeLong(t *testing.T) {
	d, long := newDriver(t), strings.Repeat("t", newIDBytesMax+1)
	initialize := func(w *waiter) outcome {
		return d.M.Init(d.Now, w, Init{ID: long, Timeout: time.Minute, Expected: NoProducer(), NewProducerID: 7})
	}
	send[Producer](d, initialize).refused(kerr.InvalidRequest)
	d.Log = append(d.Log, record(&txn{id: long, state: Empty, previousID: model.NoProducerID, nextID: model.NoProducerID, updated: d.Now}))
	d.reload()
	send[Producer](d, initialize).ok()
}
