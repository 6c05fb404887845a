package inflight

import (
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/require"
)

func backingOff(first time.Duration) Rules {
	return Rules{LockDuration: time.Hour, DeliveryLimit: 5, LocksMax: 100, Renew: true, Backoff: settings.Backoff{First: first, Max: time.Hour}}
}

// queue is a window on an endless log, whose writes go to the real stored state.
type queue struct {
	*testing.T
	*Window
	now    time.Time
	states *sharestate.States
	// markers makes every other offset a transaction's marker.
	markers bool
}

func newQueue(t *testing.T, rules Rules) *queue {
	q := &queue{T: t, now: noon(), states: sharestate.NewStates()}
	q.commit(q.states.Initialize(q.now, new(coordinator.Waiter), "g", []sharestate.Key{{}}))
	q.Window = New(q.now, q.stored(), 0, rules)
	return q
}

func (q *queue) commit(o coordinator.Outcome) (result sharestate.Result) {
	for _, r := range o.Records {
		require.NoError(q, q.states.Replay(r))
	}
	if results, ok := o.Answers[0].Response.([]sharestate.Result); ok {
		result = results[0]
	}
	if result.Err != nil {
		q.Fatal(result.Err)
	}
	return result
}

func (q *queue) stored() sharestate.State {
	return q.commit(q.states.Read(q.now, new(coordinator.Waiter), "g", []sharestate.State{{}})).State
}

// work acquires records, gives each the verdict on it, and stores the result. It returns how many it has got.
func (q *queue) work(records int, verdict func(o model.Offset, deliveries int16) int8) int {
	c := Claim{Member: "a", RecordsMax: records}
	for first, end, ok := q.Next(&c); ok; first, end, ok = q.Next(&c) {
		var read []Batch
		for o := first; o < end; o++ {
			read = append(read, Batch{First: o, Last: o, Skip: q.markers && o%2 == 1})
		}
		q.Acquire(q.now, &c, first, end, read)
	}
	var acks []Ack
	for _, r := range c.Ranges {
		a := Ack{First: r.First, Last: r.Last}
		for o := r.First; o <= r.Last; o++ {
			a.Types = append(a.Types, verdict(o, r.Deliveries))
		}
		acks = append(acks, a)
	}
	_, err := q.Acknowledge(q.now, "a", acks)
	require.NoError(q, err)
	require.NoError(q, q.Check())
	if write, ok := q.Unwritten(q.now); ok {
		q.commit(q.states.Write(q.now, new(coordinator.Waiter), "g", []sharestate.State{write.State}))
		q.Written(write)
	}
	return c.Records
}

func (q *queue) pass(d time.Duration) {
	q.now = q.now.Add(d)
	q.Expire(q.now)
}

func TestAnOutageShorterThanAllWaitsArchivesNothing(t *testing.T) {
	f := func(rules Rules, outage time.Duration, wantArchived bool) {
		t.Helper()
		q := newQueue(t, rules)
		for q.Start() < 500 {
			got := q.work(30, func(o model.Offset, _ int16) int8 {
				if q.now.Sub(noon()) >= outage {
					return Accept
				}
				if o >= 100 && !wantArchived {
					t.Fatalf("record %d is delivered while 100 are unfinished", o)
				}
				return Release
			})
			if got == 0 {
				q.pass(100 * time.Millisecond)
			}
		}
		if q.Counts.Exhausted > 0 != wantArchived {
			t.Errorf("%+v, an outage of %v: %+v", rules.Backoff, outage, q.Counts)
		}
	}
	f(backingOff(2*time.Second), 30*time.Second, false)
	f(backingOff(2*time.Second), 31*time.Second, true)
	f(backingOff(0), time.Millisecond, true)
}

// Accepted and rejected records, markers and records that failed once alternate behind offset 0.
func TestFinishedRecordsBehindAnUnfinishedOneTakeNoRoom(t *testing.T) {
	q := newQueue(t, backingOff(time.Millisecond))
	q.markers = true
	for q.end < 3*sharestate.BatchesMax {
		got := q.work(40, func(o model.Offset, deliveries int16) int8 {
			switch {
			case o == 0: // it stays unfinished
				return Renew
			case o%10 == 0 && deliveries == 1:
				return Release
			case o%6 == 0:
				return Reject
			}
			return Accept
		})
		if got == 0 {
			t.Fatalf("delivery stops at %d", q.end)
		}
		q.pass(time.Millisecond)
	}
	stored := q.stored()
	if unfinished := q.end - model.Offset(stored.Complete); len(q.spans) > 20 || len(stored.Batches) > 20 || stored.Start != 0 || unfinished > 10 {
		t.Errorf("%d spans, stored as %+v", len(q.spans), stored)
	}
}

// A window that is full of finished spans from before the back-off was set takes only as many more as can be stored.
func TestTheSpansHaveAHardLimit(t *testing.T) {
	const before = 26_000
	stored := sharestate.State{}
	for o := model.Offset(1); o < before; o++ {
		stored.Batches = append(stored.Batches, sharestate.Batch{First: o, Last: o, State: sharestate.Acknowledged, Deliveries: int16(1 + o%2)})
	}
	rules := backingOff(time.Second)
	rules.LocksMax = 10_000
	w := New(noon(), stored, 0, rules)
	c := Claim{Member: "a", RecordsMax: 500}
	fetchFrom(w, noon(), &c, []Batch{{First: 0, Last: 99_999}}, 100_000, 1)
	require.NoError(t, w.Check())
	if _, _, more := w.Next(&Claim{RecordsMax: 1}); w.end != spansMax || more {
		t.Errorf("the window ends at %d, and offers more: %t", w.end, more)
	}
}

// Consumers crash on one record, at different times. So its neighbours fall due at different times too.
func TestAPoisonRecordIsArchivedAloneWhenDueTimesDiffer(t *testing.T) {
	for poison := range model.Offset(40) {
		w, now := New(noon(), sharestate.State{}, 0, backingOff(time.Second)), noon()
		for i := 0; w.Start() < 40; i++ {
			now = now.Add(170 * time.Millisecond)
			w.Expire(now)
			c := Claim{Member: "a", RecordsMax: 7 + i%30, Strict: true}
			fetchFrom(w, now, &c, []Batch{{First: 0, Last: 19}, {First: 20, Last: 39}}, 40, 2)
			if slices.ContainsFunc(c.Ranges, func(r Range) bool { return r.First <= poison && poison <= r.Last }) {
				w.ReleaseAll("a", now)
				continue
			}
			for _, r := range c.Ranges {
				w.Acknowledge(now, "a", []Ack{{r.First, r.Last, []int8{Accept}}})
			}
		}
		if w.Counts.Accepted != 39 || w.Counts.Exhausted != 1 {
			t.Errorf("poison at %d: %+v", poison, w.Counts)
		}
	}
}

func TestOneAcknowledgementGivesOneDueTime(t *testing.T) {
	q := newQueue(t, backingOff(time.Second))
	q.work(100, func(model.Offset, int16) int8 { return Release })
	if due, _ := q.Window.Deadline(); len(q.spans) != 1 || due != noon().Add(time.Second) {
		t.Errorf("%+v", q.spans)
	}
}
