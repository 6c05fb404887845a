package quorum

import (
	"math/rand/v2"
	"slices"
	"sort"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"

	"github.com/chronik/chronik/internal/testkit/require"
)

// BenchmarkFailover measures how long three voters cannot decide after their leader dies silently. Time is virtual: an
// fsync takes 2 ms, a message 0.5 ms, and the nodes' ticks are out of phase.
func BenchmarkFailover(b *testing.B) {
	var took []time.Duration
	for b.Loop() {
		took = append(took, failover(b, uint64(len(took))))
	}
	slices.Sort(took)
	for _, p := range []struct {
		perMille int
		name     string
	}{{500, "p50-ms"}, {990, "p99-ms"}, {995, "p99.5-ms"}, {999, "p99.9-ms"}} {
		b.ReportMetric(float64(took[(len(took)-1)*p.perMille/1000].Milliseconds()), p.name)
	}
}

// Goal: a leader that falls silent is replaced in little more than a second, of virtual
// time. Nodes that count their ticks from the leader's last message call elections at the
// same moments, split the votes, and take three.
func TestASilentLeaderIsReplacedInTime(t *testing.T) {
	const runs, lateMax = 400, 12
	late := 0
	for seed := range uint64(runs) {
		if took := failover(t, seed); took > 2*electionTicks*TickInterval {
			late++
		}
	}
	if late > lateMax {
		t.Errorf("%d of %d took longer than %v", late, runs, 2*electionTicks*TickInterval)
	}
}

const (
	benchSync    = 2 * time.Millisecond
	benchMessage = time.Millisecond / 2
)

type timedNode struct {
	m     *Machine
	store *memoryStore
	busy  bool

	began time.Duration // of ticks
	// The timer delivers ticks when it is due. Like the loop's, it allocates nothing when it is set.
	due   time.Duration
	ticks int
	since uint64 // what Machine.TicksAhead returned with ticks
	fire  func()
}

type timedEvent struct {
	at time.Duration
	do func()
}

type timedCluster struct {
	b      testing.TB
	now    time.Duration
	events []timedEvent // in order
	nodes  []*timedNode // nil: dead
}

func (c *timedCluster) after(d time.Duration, do func()) {
	i := sort.Search(len(c.events), func(i int) bool { return c.events[i].at > c.now+d })
	c.events = slices.Insert(c.events, i, timedEvent{c.now + d, do})
}

// setTimer schedules a node's next ticks, as the quorum's loop does.
func (c *timedCluster) setTimer(id int) {
	n := c.nodes[id]
	if n == nil {
		return
	}
	ticks, since := n.m.TicksAhead()
	if n.ticks > 0 && since == n.since {
		return
	}
	wait := time.Duration(ticks)*TickInterval - (c.now-n.began)%TickInterval
	n.ticks, n.since, n.due = ticks, since, c.now+wait
	c.after(wait, n.fire)
}

// fire delivers a node's ticks, unless its timer has been set again.
func (c *timedCluster) fire(id int) {
	n := c.nodes[id]
	if n == nil || n.due != c.now {
		return
	}
	for ; n.ticks > 0; n.ticks-- {
		n.m.Tick()
	}
	c.setTimer(id)
	c.drive(id)
}

// drive carries out a Ready, in the time that it takes.
func (c *timedCluster) drive(id int) {
	n := c.nodes[id]
	if n == nil || n.busy {
		return
	}
	c.setTimer(id)
	rd, err := n.m.Ready()
	require.NoError(c.b, err)
	if rd == nil {
		return
	}
	n.busy = true
	var syncs time.Duration
	for i := range rd.Steps {
		if rd.Steps[i].Kind != SendMessages {
			syncs += benchSync
		}
	}
	c.after(syncs, func() {
		for i := range rd.Steps {
			require.NoError(c.b, rd.Steps[i].Perform(c.b.Context(), n.store, c.send))
		}
		if _, err := n.m.Advance(rd); err != nil {
			c.b.Fatal(err)
		}
		n.busy = false
		c.drive(id)
	})
}

func (c *timedCluster) send(messages []*Message) {
	for _, m := range messages {
		to := int(NodeOf(m.GetTo()))
		c.after(benchMessage, func() {
			if n := c.nodes[to]; n != nil {
				_ = n.m.Step(m) // it may drop what it likes
				c.drive(to)
			}
		})
	}
}

// lead runs until a node can decide, and tells which.
func (c *timedCluster) lead() int {
	for {
		e := c.events[0]
		c.now, c.events = e.at, slices.Delete(c.events, 0, 1)
		e.do()
		for id, n := range c.nodes {
			if n != nil && n.m.CanDecide() {
				return id
			}
		}
	}
}

func failover(b testing.TB, seed uint64) time.Duration {
	rng := rand.New(rand.NewPCG(seed, 6))
	c := &timedCluster{b: b}
	for id := range 3 {
		store := newMemoryStore(0, 1, 2)
		m := mustNewMachine(b, model.NodeID(id), store)
		c.nodes = append(c.nodes, &timedNode{m: m, store: store, began: -time.Duration(rng.Int64N(int64(TickInterval)))})
		c.nodes[id].fire = func() { c.fire(id) }
		c.setTimer(id)
	}
	// The leader dies at any moment, and not at the next event: how long ago the last heartbeat was decides the result.
	end := time.Second + time.Duration(rng.Int64N(int64(time.Second)))
	c.after(end, func() {})
	leader := c.lead()
	for c.now < end {
		leader = c.lead()
	}
	c.nodes[leader] = nil
	died := c.now
	c.lead()
	return c.now - died
}
