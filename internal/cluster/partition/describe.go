package partition

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Follower is what a leader knows about another replica.
type Follower struct {
	Node model.NodeID
	// Known is set once the follower has reported its position. End is its durable log end offset, and CaughtUp the
	// last time that it had all of the leader's records.
	Known    bool
	End      model.Offset
	CaughtUp time.Time
	// Down is set if its broker is fenced, stopping or not registered.
	Down bool
	// Stalled is since when it has made no progress, if it is up, out of sync, and has made none for
	// replica.lag.time.max.ms. Otherwise it is zero. Waiting for a throttle does not count.
	Stalled time.Time
}

// Followers appends to to the state of the other replicas, if this node is the leader.
func (p *Partition) Followers(to []Follower) []Follower {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, leads := p.mu.replica.Leads(); !leads {
		return to
	}
	now := time.Now()
	for _, m := range p.mu.replica.View().Members {
		if m.Node == p.set.node {
			continue
		}
		f := Follower{Node: m.Node, Down: m.Down, Stalled: p.catchUps.stalledSinceLocked(m.Node, now)}
		f.End, f.CaughtUp, f.Known = p.mu.replica.Known(m.Node, now)
		to = append(to, f)
	}
	return to
}

// FollowerServes reports whether this leader knows that an offset is in a follower's log, or is its end.
func (p *Partition) FollowerServes(node model.NodeID, offset model.Offset) bool {
	if offset < p.Offsets().Start {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	end, _, known := p.mu.replica.Known(node, time.Now())
	return known && offset <= end
}

// isrChanged reports a change of the ISR of a partition that this node leads.
func (h *host) isrChanged(before *State, isr []model.NodeID) {
	if !before.Leading {
		return
	}
	has := func(set []model.NodeID) func(model.NodeID) bool {
		return func(n model.NodeID) bool { return slices.Contains(set, n) }
	}
	if h.options.Shrunk != nil && !all(before.ISR, has(isr)) {
		h.options.Shrunk()
	}
	if h.options.Expanded != nil && !all(isr, has(before.ISR)) {
		h.options.Expanded()
	}
}

func all(nodes []model.NodeID, holds func(model.NodeID) bool) bool {
	return !slices.ContainsFunc(nodes, func(n model.NodeID) bool { return !holds(n) })
}

// Directory returns the partition's log directory, as clients are told.
func (p *Partition) Directory() string { return p.dir.Load().Name }

// SizeBytes returns the size of the log on disk.
func (p *Partition) SizeBytes() int64 { return p.log().Size() }
