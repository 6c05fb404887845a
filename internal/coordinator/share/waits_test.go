package share

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

const backoff = 10 * time.Second

// withHolder gives the group a back-off, and runs a test when all records are accepted but 0 to 9, which a member holds.
func withHolder(t *testing.T, test func(t *testing.T, l *leader, holder *member)) {
	withLeader(t, func(t *testing.T, l *leader) {
		l.set("share.retry.backoff.ms", "10000")
		holder := l.member("a")
		holder.wantAcquired(100, "[{0 59 1}]")
		holder.acks(inflight.Accept, 10, 59)
		holder.wantAcquired(100, "[{60 99 1}]") // beyond the distance at which Kafka stops
		holder.acks(inflight.Accept, 60, 99)
		test(t, l, holder)
	})
}

// getsAfter fetches, and checks that the records come no earlier than the wait ends, and no later than a few commits after.
func (m *member) getsAfter(since time.Time, wait time.Duration, want string) {
	m.t.Helper()
	m.wantAcquired(100, want)
	if late := time.Since(since) - wait; late < 0 || late > 5*commitTime {
		m.t.Errorf("%s came %v late", want, late)
	}
}

// The topic is quiet, so nothing but the timer can wake the fetch.
func TestFailedDeliveriesBackOffAndOrderlyClosesDoNot(t *testing.T) {
	f := func(name string, event func(holder *member), wait time.Duration) {
		t.Run(name, func(t *testing.T) {
			withHolder(t, func(_ *testing.T, l *leader, holder *member) {
				began := time.Now()
				time.AfterFunc(time.Second, func() { event(holder) })
				l.member("b").getsAfter(began, wait, "[{0 9 2}]")
			})
		})
	}
	f("release", func(m *member) { m.acks(inflight.Release, 0, 9) }, time.Second+backoff)
	f("expiry", func(m *member) { m.acks(inflight.Renew, 0, 9) }, time.Second+lockDuration+backoff)
	f("lost connection", func(m *member) { m.hangUp() }, time.Second+backoff)
	f("lost connection, and a new session", func(m *member) {
		m.hangUp()
		time.AfterFunc(closeWaitMax/2, func() { m.member("a").ask(0) })
	}, time.Second+backoff)
	f("close", func(m *member) { m.close() }, time.Second)
	f("close with releases", func(m *member) { m.close(ack(inflight.Release, 0, 9)) }, time.Second)
	f("close over another connection", func(m *member) {
		m.hangUp()
		time.AfterFunc(closeWaitMax/2, func() { m.close(ack(inflight.Release, 0, 4)) })
	}, time.Second+closeWaitMax/2)
}

func TestTheWaitDoublesUpToItsMaximum(t *testing.T) {
	withHolder(t, func(_ *testing.T, l *leader, a *member) {
		l.set("share.retry.backoff.max.ms", "50000")
		a.acks(inflight.Accept, 1, 9)
		for i, wait := range []time.Duration{backoff, 2 * backoff, 4 * backoff, 5 * backoff} {
			began := time.Now()
			a.acks(inflight.Release, 0, 0)
			a.getsAfter(began, wait, fmt.Sprintf("[{0 0 %d}]", i+2))
		}
	})
}

func TestWaitingRecordsFollowAChangedBackoff(t *testing.T) {
	for value, wait := range map[string]time.Duration{"0": 0, "3000": 3 * time.Second, "20000": 20 * time.Second} {
		withHolder(t, func(_ *testing.T, l *leader, a *member) {
			began := time.Now()
			a.acks(inflight.Release, 0, 9)
			l.set("share.retry.backoff.ms", value)
			a.getsAfter(began, wait, "[{0 9 2}]")
		})
	}
}

func TestARecordThatFallsDueDuringAFetchWakesIt(t *testing.T) {
	withHolder(t, func(t *testing.T, l *leader, a *member) {
		a.acks(inflight.Release, 0, 9)
		a.request.Watch = partition.NewWatch()
		v, err := l.Begin(a.request)
		require.NoError(t, err)
		parts, limits := []Part{{Key: testKey(), Log: l.log}}, Limits{RecordsMax: 100, BytesMax: 1 << 20}
		v.Prepare(t.Context(), nil, parts, 1)
		<-time.After(backoff)
		v.Acquire(parts, limits)
		select {
		case <-a.request.Watch.C():
		default:
			t.Fatal("the fetch is not woken")
		}
		v.Prepare(t.Context(), nil, parts, 1)
		if n, _ := v.Acquire(parts, limits); n != 10 {
			t.Errorf("got %v", parts[0].Acquired)
		}
	})
}

func TestANewLeaderStartsTheWaitAgain(t *testing.T) {
	withHolder(t, func(t *testing.T, old *leader, a *member) {
		a.acks(inflight.Release, 0, 9)
		<-time.After(backoff / 2)
		l := newLeader(t, old.states, 1)
		l.set("share.retry.backoff.ms", "10000")
		l.member("b").getsAfter(time.Now(), backoff, "[{0 9 2}]")
	})
}

// While no member is left, the partition is unloaded.
func TestWaitsGoOnWithoutSessions(t *testing.T) {
	withHolder(t, func(t *testing.T, l *leader, a *member) {
		began := time.Now()
		a.acks(inflight.Release, 0, 4)
		a.close()
		<-time.After(backoff / 2)
		if len(l.allGroups()) > 0 {
			t.Error("the group is still loaded")
		}
		b := l.member("b")
		b.getsAfter(time.Now(), 0, "[{5 9 2}]")
		b.getsAfter(began, backoff, "[{0 4 2}]")
	})
}

func TestIdleWindowsAreBoundedAtTheCostOfTheTenantWithTheMost(t *testing.T) {
	var idle idleWindows
	const room, freed = idleSpansMax / idleWindowSpans, idleSpansFreed / idleWindowSpans
	acls := acl.Set{}.With([]acl.Binding{
		{Type: acl.Group, Name: "quiet", Pattern: acl.Literal, Principal: "User:ann", Host: "*", Operation: acl.Read, Permission: acl.Allow},
	}, nil)
	idle.put(idleKey{group: "quiet"}, new(inflight.Window), acls)
	for i := range room {
		idle.put(idleKey{group: fmt.Sprint(i)}, new(inflight.Window), acls)
	}
	has := func(group any) bool { return idle.byKey[idleKey{group: fmt.Sprint(group)}] != nil }
	if len(idle.byKey) != room-freed || !has("quiet") || has(freed) || !has(freed+1) {
		t.Errorf("%d windows are kept, or not the right ones", len(idle.byKey))
	}
}

func TestAlteredOffsetsLeaveNoWaitBehind(t *testing.T) {
	for _, closes := range []bool{false, true} {
		withHolder(t, func(_ *testing.T, l *leader, a *member) {
			a.acks(inflight.Release, 0, 9)
			if closes {
				a.close()
			}
			l.states.commit(l.states.machine.Alter, []sharestate.State{{Key: testKey(), Start: 0}})
			<-time.After(time.Second)
			l.member("b").wantAcquired(10, "[{0 9 1}]")
		})
	}
}

func TestWaitingRecordsThatAreDeletedAreCountedAndNotDelivered(t *testing.T) {
	withHolder(t, func(t *testing.T, l *leader, a *member) {
		began := time.Now()
		a.acks(inflight.Release, 0, 9)
		l.log.start = 4
		a.getsAfter(began, backoff, "[{4 9 2}]")
		if s := l.Stats(); s.Deleted != 4 {
			t.Errorf("%+v", s)
		}
	})
}

func TestARetryInTheObjectStoreHoldsUpNoOtherRecord(t *testing.T) {
	withLeader(t, func(_ *testing.T, l *leader) {
		l.set("share.retry.backoff.ms", "10000")
		a := l.member("a")
		a.wantAcquired(20, "[{0 19 1}]")
		a.acks(inflight.Release, 0, 19)
		l.log.local = 10
		<-time.After(backoff)
		a.wantAcquired(20, "[{10 19 2} {20 29 1}]")
		l.log.local = 0
		a.wantAcquired(10, "[{0 9 2}]")
	})
}

func TestTheDelayEndsAtTheFirstBatchThatIsTooYoung(t *testing.T) {
	const delay, slack = 20 * time.Second, 100 * time.Millisecond
	withLeader(t, func(_ *testing.T, l *leader) {
		l.set("share.delivery.delay.ms", "20000")
		began := time.Now()
		for i, age := range map[int]time.Duration{1: 0, 3: -5 * time.Second, 5: -time.Hour, 7: -time.Hour} {
			l.log.batches[i] = batchOfTenAt(model.Offset(10*i), model.TimestampOf(began.Add(-age)))
		}
		a := l.member("a")
		a.getsAfter(began, 0, "[{0 9 1}]")
		a.acks(inflight.Release, 0, 9)
		a.getsAfter(time.Now(), 0, "[{0 9 2}]")
		a.acks(inflight.Accept, 0, 9)
		a.getsAfter(began, delay+slack, "[{10 29 1}]")
		a.getsAfter(began, 5*time.Second+delay+slack, "[{30 49 1}]")
		a.acks(inflight.Accept, 10, 49)
		a.wantAcquired(100, "[]") // the batch that is dated in the future holds back the older one after it
		l.log.start = 60
		a.getsAfter(time.Now(), 0, "[{60 69 1}]")
		l.set("share.delivery.delay.ms", "0")
		a.getsAfter(time.Now(), 0, "[{70 99 1}]")
	})
}

func TestGroupsThatDiscardRecordsAreReported(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		f := func(want int64) {
			t.Helper()
			if got := l.Discards(); len(got) != int(min(want, 1)) || want > 0 && got[0].Records != want {
				t.Errorf("got %+v, want %d records", got, want)
			}
		}
		l.set("errors.deadletterqueue.topic.name", "")
		l.set("share.delivery.count.limit", "2")
		a := l.member("a")
		for range 2 {
			f(0)
			a.ask(10)
			a.acks(inflight.Release, 0, 9)
		}
		f(10)
		l.set("share.retry.backoff.ms", "1")
		f(0)
		l.set("share.retry.backoff.ms", "0")
		f(10)
		<-time.After(discardsKept + time.Second)
		synctest.Wait()
		f(0)
		for i := range discardingGroupsMax + 1 {
			l.countDiscards(fmt.Sprint(i), 1)
		}
		if got := len(l.Discards()); got != discardingGroupsMax {
			t.Errorf("%d groups are kept", got)
		}
	})
}
