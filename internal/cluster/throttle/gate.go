package throttle

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Flow says which throttles apply to a partition's data for a follower.
type Flow struct {
	Follower             model.NodeID
	AsLeader, AsFollower bool
	Paced                bool // it belongs to a move of the balancer (Moves)
}

// Throttled reports whether any throttle applies.
func (f Flow) Throttled() bool { return f.AsLeader || f.AsFollower || f.Paced }

// Gate throttles a leader's data for followers outside the ISR. K identifies a partition
// and a follower.
type Gate[K comparable] struct {
	leader    *queue[K]
	paced     *queue[K]
	followers map[model.NodeID]*queue[K]
}

// NewGate returns a Gate without limits.
func NewGate[K comparable]() *Gate[K] {
	return &Gate[K]{leader: newQueue[K](), paced: newQueue[K](), followers: make(map[model.NodeID]*queue[K])}
}

// queues yields the queues of the throttles that apply to a flow.
func (g *Gate[K]) queues(f Flow) func(yield func(*queue[K]) bool) {
	return func(yield func(*queue[K]) bool) {
		if f.AsLeader && !yield(g.leader) {
			return
		}
		if f.Paced && !yield(g.paced) {
			return
		}
		if l := g.followers[f.Follower]; f.AsFollower && l != nil {
			yield(l)
		}
	}
}

// Admit reports whether k may send now, and roughly how many bytes. If not, Call returns it
// later.
func (g *Gate[K]) Admit(k K, f Flow, now time.Time) (bytesMax int, ok bool) {
	bytesMax = pieceBytesMax
	if !f.AsLeader { // the setting has changed: nobody must wait for k there
		delete(g.leader.called, k)
	}
	if !f.Paced {
		delete(g.paced.called, k)
	}
	for l := range g.queues(f) {
		if !l.admit(k, now) {
			return 0, false
		}
		bytesMax = min(bytesMax, l.piece())
	}
	return bytesMax, true
}

// Sent counts what an admitted flow has sent.
func (g *Gate[K]) Sent(f Flow, bytes int, now time.Time) {
	for l := range g.queues(f) {
		l.Spend(bytes, now)
	}
}

// Leave removes k from all queues, because it has nothing throttled to send any more.
func (g *Gate[K]) Leave(k K, follower model.NodeID) {
	g.leader.leave(k)
	g.paced.leave(k)
	if l := g.followers[follower]; l != nil {
		l.leave(k)
	}
}

// SetRates changes the rates at once. Waiting flows keep their places.
func (g *Gate[K]) SetRates(r Rates, now time.Time) {
	g.leader.Reprice(float64(r.Leader), now)
	for node, l := range g.followers {
		if _, limited := r.Followers[node]; !limited {
			l.Reprice(Unlimited, now)
		}
	}
	for node, rate := range r.Followers {
		l := g.followers[node]
		if l == nil {
			l = newQueue[K]()
			g.followers[node] = l
		}
		l.Reprice(float64(rate), now)
	}
}

// SetPace changes the rate for the balancer's moves, for all of this leader's together.
func (g *Gate[K]) SetPace(bytesPerSecond int64, now time.Time) {
	g.paced.Reprice(float64(bytesPerSecond), now)
}

// all yields every queue: the leader's, the balancer's, then the followers' by node id.
func (g *Gate[K]) all(yield func(*queue[K]) bool) {
	if !yield(g.leader) || !yield(g.paced) {
		return
	}
	for _, node := range slices.Sorted(maps.Keys(g.followers)) {
		if !yield(g.followers[node]) {
			return
		}
	}
}

// Next returns when to call Call; ok is false if nobody waits.
func (g *Gate[K]) Next() (at time.Time, ok bool) {
	at, ok = g.leader.next()
	for l := range g.all {
		if other, waits := l.next(); waits && (!ok || other.Before(at)) {
			at, ok = other, true
		}
	}
	return at, ok
}

// Call returns the flows that may try to send now: at most one from each queue, in the order of all.
func (g *Gate[K]) Call(now time.Time) []K {
	var called []K
	for l := range g.all {
		if k, ok := l.call(now); ok {
			called = append(called, k)
		}
	}
	return called
}

// Release empties all queues and returns their flows, so that they ask again after the limits have changed.
func (g *Gate[K]) Release() []K {
	var released []K
	for l := range g.all {
		for len(l.waits) > 0 {
			k := l.first()
			l.leave(k)
			released = append(released, k)
		}
	}
	return released
}

// Waiting returns the number of waiting flows.
func (g *Gate[K]) Waiting() int {
	n := 0
	for l := range g.all {
		n += len(l.waits)
	}
	return n
}
