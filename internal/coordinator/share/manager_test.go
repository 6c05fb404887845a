package share

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share/deadletter"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/wire"
)

func wantCode(t *testing.T, err error, want *kerr.Error) {
	t.Helper()
	if got, ok := errors.AsType[*wire.Error](err); !ok || got.Code != wire.CodeOf(want) {
		t.Errorf("got %v, want %s", err, want.Message)
	}
}

// One member holds all record locks. Another waits in a fetch, and the event happens after a second.
func TestAWaitingFetchWakesAtOnce(t *testing.T) {
	f := func(name string, event func(holder *member), after time.Duration, want string) {
		withLeader(t, func(t *testing.T, l *leader) {
			holder := l.member("a")
			holder.wantAcquired(100, "[{0 59 1}]")
			began := time.Now()
			time.AfterFunc(time.Second, func() { event(holder) })
			l.member("b").wantAcquired(10, want)
			if late := time.Since(began) - after; late < 0 || late > commitTime {
				t.Errorf("%s: %v late", name, late)
			}
		})
	}
	f("expiry", func(*member) {}, lockDuration, "[{0 9 2}]")
	f("renewal", func(m *member) { m.acks(inflight.Renew, 0, 59) }, time.Second+lockDuration, "[{0 9 2}]")
	f("release", func(m *member) { m.acks(inflight.Release, 15, 16) }, time.Second, "[{15 16 2}]")
	f("room", func(m *member) { m.acks(inflight.Accept, 0, 9) }, time.Second, "[{60 69 1}]")
	f("lost connection", func(m *member) { m.hangUp() }, time.Second, "[{0 9 2}]")
}

func TestADeposedLeaderDoesNotDeliverWhatWasAcknowledged(t *testing.T) {
	withLeader(t, func(t *testing.T, old *leader) {
		a := old.member("a")
		a.wantAcquired(10, "[{0 9 1}]")
		a.acks(inflight.Accept, 3, 9)
		b := newLeader(t, old.states, 1).member("b")
		b.wantAcquired(10, "[{0 2 1} {10 19 1}]")
		b.acks(inflight.Accept, 10, 19)
		if p := a.ask(10); len(p.Acquired) > 0 || !errors.Is(p.Err, partition.ErrNotLeader) {
			t.Errorf("the old leader answers %v, %v", p.Acquired, p.Err)
		}
	})
}

func TestADeposedLeaderConfirmsNoAcknowledgement(t *testing.T) {
	withLeader(t, func(t *testing.T, old *leader) {
		a := old.member("a")
		a.wantAcquired(10, "[{0 9 1}]")
		newLeader(t, old.states, 1).member("b").wantAcquired(10, "[{0 9 1}]")
		if p := a.ask(10, ack(inflight.Accept, 0, 9)); len(p.Acquired) > 0 || !errors.Is(p.AckErr, partition.ErrNotLeader) {
			t.Errorf("the old leader answers %v, %v", p.Acquired, p.AckErr)
		}
	})
}

func TestAnAcknowledgementSucceedsOnlyOnceItIsStored(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		a := l.member("a")
		a.wantAcquired(10, "[{0 9 1}]")
		l.states.failFor(3*storeWaitMax + time.Second)
		for range 2 { // the second is below the start
			wantCode(t, a.ask(0, ack(inflight.Accept, 0, 9)).AckErr, kerr.CoordinatorNotAvailable)
		}
		wantCode(t, a.ask(10).Err, kerr.OffsetNotAvailable)
		a.acks(inflight.Accept, 0, 9)
		newLeader(t, l.states, 1).member("b").wantAcquired(10, "[{10 19 1}]")
	})
}

func TestAcknowledgementsShareWritesAndAnIdleGroupHasNone(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		var acknowledgers []func()
		for i := range model.Offset(6) {
			m := l.member(fmt.Sprint(i))
			m.ask(10)
			acknowledgers = append(acknowledgers, func() { m.acks(inflight.Accept, 10*i, 10*i+9) })
		}
		before := l.Stats().Writes
		var all sync.WaitGroup
		for _, f := range acknowledgers {
			all.Go(f)
		}
		all.Wait()
		if s := l.Stats(); s.Writes > before+2 || s.Accepted != 60 {
			t.Errorf("%+v after %d writes", s, before)
		}
		a := l.member("a")
		a.ask(100)
		a.acks(inflight.Accept, 60, 99)
		before = l.Stats().Writes
		a.wantAcquired(10, "[]")
		if l.Stats().Writes != before {
			t.Error("a fetch that finds nothing has written")
		}
	})
}

func TestANewSessionSeesAlteredOffsets(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		l.member("lingers").wantAcquired(10, "[{0 9 1}]")
		l.states.commit(l.states.machine.Alter, []sharestate.State{{Key: testKey(), Start: 45}})
		l.member("b").wantAcquired(1, "[{45 49 1}]")
	})
}

func TestAnAnswerHasOnlyBatchesWithAcquiredRecords(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		l.log.batches = []record.Batch{batchOfTen(10), record.ControlBatch(record.Marker{BaseOffset: 20}), batchOfTen(30), batchOfTen(40)}
		a := l.member("a")
		f := func(p Part, want ...record.Batch) {
			t.Helper()
			if !bytes.Equal(slices.Concat(p.Records...), slices.Concat(want...)) {
				t.Errorf("other batches than those of %v", p.Acquired)
			}
		}
		f(a.wantAcquired(100, "[{10 19 1} {30 49 1}]"), batchOfTen(10), batchOfTen(30), batchOfTen(40))
		a.ask(0, ack(inflight.Release, 11, 11), ack(inflight.Release, 13, 13), ack(inflight.Release, 45, 45))
		f(a.wantAcquired(100, "[{11 11 2} {13 13 2} {45 45 2}]"), batchOfTen(10), batchOfTen(40))
		a.ask(100, ack(inflight.Accept, 10, 19), ack(inflight.Accept, 30, 49))
		if got := l.states.Read(t.Context(), "g", []sharestate.State{{Key: testKey()}})[0]; got.Start != 100 {
			t.Errorf("the start has not passed the gaps: %+v", got)
		}
	})
}

func TestSessionsBelongToTheirPrincipal(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		a, impostor := l.member("a"), l.member("a")
		a.wantAcquired(10, "[{0 9 1}]")
		impostor.request.Principal.Name, impostor.request.Epoch = "other", 1
		wantCode(t, impostor.ask(0).Err, kerr.ShareSessionNotFound)
		impostor.request.Epoch = OpenEpoch
		wantCode(t, impostor.ask(0, ack(inflight.Accept, 0, 9)).AckErr, kerr.InvalidRecordState)
		a.acks(inflight.Accept, 0, 9)
	})
}

func TestAReopenedSessionKeepsItsLocksAndOutlivesTheOldConnection(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		first, second := l.member("a"), l.member("a")
		first.wantAcquired(10, "[{0 9 1}]")
		second.wantAcquired(10, "[{10 19 1}]")
		first.hangUp()
		<-time.After(time.Second)
		second.acks(inflight.Accept, 0, 19)
	})
}

func TestSessionsAreBoundedAndIdleOnesLeaveNothing(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		for i := range 10 {
			l.member(fmt.Sprint(i)).ask(i % 2)
		}
		wantCode(t, l.member("more").ask(0).Err, kerr.ShareSessionLimitReached)
		other, err := l.Begin(Request{Group: "other", Member: "m", Principal: model.Principal{Type: "User", Name: "bob"}, Connection: t.Context()})
		if err != nil {
			t.Fatalf("one user has taken the sessions of all: %v", err)
		}
		other.End(true)
		<-time.After(sessionIdleMax + lockDuration + time.Second)
		if s := l.Stats(); s.Sessions != 0 || s.Expired != 50 || len(l.allGroups()) != 0 {
			t.Errorf("%+v, %d groups", s, len(l.allGroups()))
		}
		l.member("more").wantAcquired(10, "[{0 9 2}]")
	})
}

func TestDeadLettersOutliveALeaderAndDoNotStopTheQueue(t *testing.T) {
	withLeader(t, func(t *testing.T, old *leader) {
		a := old.member("a")
		a.wantAcquired(10, "[{0 9 1}]")
		a.acks(inflight.Reject, 0, 9)
		old.stop()
		l := newLeader(t, old.states, 1)
		b := l.member("b")
		b.wantAcquired(100, "[{10 59 1}]")
		l.deadLetters <- context.DeadlineExceeded
		l.deadLetters <- nil
		b.wantAcquired(100, "[{60 69 1}]")
		b.acks(inflight.Reject, 10, 29)
		l.deadLetters <- deadletter.ErrRefused
		b.wantAcquired(100, "[{70 89 1}]")
		if s := l.Stats(); s.DeadLetters != 10 || s.DeadLettersDropped != 20 {
			t.Errorf("%+v", s)
		}
	})
}

// The timers of a process that is paused fire late.
func TestAPausedLeaderKeepsSessionsAndLocks(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		a := l.member("a")
		a.wantAcquired(10, "[{0 9 1}]")
		g := l.allGroups()[0]
		var timers []*time.Timer
		g.mu.Lock()
		for _, s := range g.sessions {
			timers = append(timers, s.idle)
		}
		for _, sp := range g.partitions {
			timers = append(timers, sp.expiry)
		}
		for _, timer := range timers {
			timer.Reset(time.Hour)
		}
		g.unlock()
		<-time.After(time.Hour + time.Second)
		if s := l.Stats(); s.Sessions != 1 || s.Expired != 0 {
			t.Fatalf("%+v", s)
		}
		a.acks(inflight.Accept, 0, 9)
	})
}
