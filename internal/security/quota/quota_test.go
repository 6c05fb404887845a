package quota

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func newMeter() (*Meter, time.Time) {
	return NewMeter(Config{Windows: 11, Window: time.Second, MutationWindows: 2, MutationWindow: time.Second}), time.Unix(1000, 0)
}

func limits(key Key, rate float64) (l Limits) {
	l[key] = Limit{rate, true}
	return l
}

func TestTheMostSpecificQuotaApplies(t *testing.T) {
	user, client, each := Name{Named, "alice"}, Name{Named, "app"}, Name{Kind: Default}
	order := []Entity{
		{User: user, Client: client}, {User: user, Client: each}, {User: user},
		{User: each, Client: client}, {User: each, Client: each}, {User: each},
		{Client: client}, {Client: each},
	}
	table := Table{}
	for i, e := range order {
		table = table.With(e, limits(ProducerByteRate, float64(i)))
	}
	for i, e := range order {
		if q, ok := table.ForClient(ProducerByteRate, "alice", "app"); !ok || q.rate != float64(i) {
			t.Errorf("quota %v applies, and not %d", q.rate, i)
		}
		table = table.With(e, limits(ConsumerByteRate, 1)) // hides no quota of another key
	}
	if _, ok := table.ForClient(ProducerByteRate, "alice", "app"); ok {
		t.Error("a quota applies where none is set")
	}
}

func TestClientsOfAUserShareItsDefault(t *testing.T) {
	table := Table{}.With(Entity{User: Name{Kind: Default}}, limits(ProducerByteRate, 100))
	m, now := newMeter()
	for _, step := range []struct {
		user, client string
		wait         time.Duration
	}{{"alice", "a", 0}, {"bob", "a", 0}, {"alice", "b", 2 * time.Second}} {
		q, _ := table.ForClient(ProducerByteRate, step.user, step.client)
		if wait := m.Charge(q, 600, now); wait != step.wait {
			t.Errorf("%v: waits for %v", step, wait)
		}
	}
}

func TestAClientThatWaitsGetsItsRate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := Quota{rate: rapid.Float64Range(10, 1e6).Draw(t, "rate")}
		m, began := newMeter()
		now, used := began, 0.0
		for _, units := range rapid.SliceOf(rapid.Float64Range(0, 1e6)).Draw(t, "requests") {
			now, used = now.Add(m.Charge(q, units, now)), used+units
		}
		if got, want := now.Sub(began).Seconds(), max(used/q.rate-10, 0); math.Abs(got-want) > 0.001 {
			t.Fatalf("it has waited for %v s, and not %v", got, want)
		}
	})
}

func TestDebtRefusesUntilItIsPaid(t *testing.T) {
	q := Quota{account{key: ControllerMutationRate}, 5}
	m, now := newMeter()
	for _, passes := range []bool{true, false} {
		if wait, ok := m.TryCharge(q, 30, 0, now); ok != passes || wait != 4*time.Second {
			t.Errorf("passes: %t, waits for %v", ok, wait)
		}
	}
	if _, ok := m.Allowance(q, now); ok {
		t.Error("a debt of two bursts has an allowance")
	}
	if _, ok := m.TryCharge(q, 1, 0, now.Add(4*time.Second)); !ok {
		t.Error("refused after the wait")
	}
}

func TestOnlyFullBucketsAreForgotten(t *testing.T) {
	table := Table{}.With(Entity{Client: Name{Kind: Default}}, limits(ProducerByteRate, 1))
	m, now := newMeter()
	debtor, _ := table.ForClient(ProducerByteRate, "", "debtor")
	m.Charge(debtor, 1e6, now)
	for i := range 10 * sweepMin {
		q, _ := table.ForClient(ProducerByteRate, "", strconv.Itoa(i))
		now = now.Add(time.Second)
		m.Charge(q, 1, now)
	}
	if wait := m.Charge(debtor, 0, now); len(m.buckets) > sweepMin || wait == 0 {
		t.Errorf("%d buckets, and the debtor waits for %v", len(m.buckets), wait)
	}
}

func BenchmarkCharge(b *testing.B) {
	table := Table{}.With(Entity{User: Name{Kind: Default}}, limits(ProducerByteRate, 1e9))
	m, now := newMeter()
	b.ReportAllocs()
	for b.Loop() {
		q, _ := table.ForClient(ProducerByteRate, "alice", "app")
		m.Charge(q, 1, now)
	}
}

func TestDebtDoesNotGrowForEver(t *testing.T) {
	m, now := newMeter()
	m.Charge(Quota{rate: 1}, 1e6, now)
	if wait := m.Charge(Quota{rate: 1}, 1, now); wait != debtMax+time.Second {
		t.Errorf("it waits for %v", wait)
	}
}

func TestRequestTimeThrottlesForOneWindow(t *testing.T) {
	q := Quota{account{key: RequestPercentage}, 1}
	m, now := newMeter()
	if wait := m.Charge(q, 5000, now); wait != time.Second {
		t.Errorf("it waits for %v", wait)
	}
	if wait := m.Charge(q, 0, now.Add(10*time.Second)); wait != 0 {
		t.Errorf("after all windows it waits for %v", wait)
	}
}

func TestLongClientIDsHaveSmallSeparateAccounts(t *testing.T) {
	table, long := Table{}.With(Entity{Client: Name{Kind: Default}}, limits(ProducerByteRate, 1)), strings.Repeat("c", 30_000)
	a, _ := table.ForClient(ProducerByteRate, "", long+"a")
	b, _ := table.ForClient(ProducerByteRate, "", long+"b")
	if a == b || len(a.entity.Client.Text) > accountNameBytesMax {
		t.Errorf("the same: %t, %d bytes", a == b, len(a.entity.Client.Text))
	}
}

func TestTableFindsEntitiesByTheirParts(t *testing.T) {
	names := []Name{{}, {Kind: Default}, {Named, "a"}, {Named, "ab"}}
	sorted := []Entity{{IP: names[1]}, {IP: names[2]}}
	for i := 1; i < len(names)*len(names); i++ {
		sorted = append(sorted, Entity{User: names[i/len(names)], Client: names[i%len(names)]})
	}
	rapid.Check(t, func(t *rapid.T) {
		table, held := Table{}, map[Entity]bool{}
		for _, e := range rapid.SliceOf(rapid.SampledFrom(sorted)).Draw(t, "toggled") {
			held[e] = !held[e]
			table = table.With(e, Limits{{Set: held[e]}})
		}
		for _, like := range append(sorted[:len(sorted):len(sorted)], Entity{}) {
			differs := func(wanted, has Name) bool { return wanted.Kind != Absent && wanted != has }
			want := slices.DeleteFunc(slices.Clone(sorted), func(e Entity) bool {
				return !held[e] || differs(like.User, e.User) || differs(like.Client, e.Client) || differs(like.IP, e.IP)
			})
			if got := slices.Collect(table.Having(like)); !slices.Equal(got, want) || like == (Entity{}) && table.Len() != len(want) {
				t.Fatalf("like %v: %v of %d, want %v", like, got, table.Len(), want)
			}
		}
	})
}

func TestAPoolLeavesRoomForTheNextUser(t *testing.T) {
	p := NewPool[int](1000)
	for user, want := range []int64{1000, 500, 250, 125} {
		for p.Admits(user, 1, 0) {
			p.Add(user, 1)
		}
		if got, _ := p.Held(user); got != want {
			t.Errorf("user %d holds %d, want %d", user, got, want)
		}
	}
	p = NewPool[int](1000)
	p.Add(0, 1000)
	if !p.Admits(0, 333, 1000) || p.Admits(0, 334, 1000) || !p.Admits(0, 500, All) || p.Admits(0, 501, All) {
		t.Error("a user at its limit does not get a third more for another purpose, and at most a half")
	}
	p.Add(0, 4000)
	if p.Admits(0, 1, All) || !p.Admits(1, 250, 0) || p.Admits(1, 251, 0) {
		t.Error("a user far beyond its limit does not leave half of it to the others")
	}
	p.Add(0, -4000)
	if !p.Admits(1, 500, 0) || p.Admits(1, 501, 0) {
		t.Error("what was given back still counts")
	}
}
