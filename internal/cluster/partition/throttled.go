package partition

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Throttled reports whether the topic's settings throttle what this node, as the leader, sends to
// a follower that is not in sync. It takes no lock.
func (s *Streams) Throttled(follower model.NodeID) (asLeader, asFollower bool) {
	values := s.p.values.Load()
	if values == nil {
		return false, false // it has no role yet
	}
	return values.Throttled(int32(s.p.name.Partition), int32(s.p.set.node), int32(follower))
}

// ThrottledHere reports whether the topic's settings throttle what this node receives as a follower outside the ISR.
// It takes no lock.
func (s *Streams) ThrottledHere() bool {
	p := s.p
	values, state := p.values.Load(), p.state.Load()
	return values != nil && values.FollowerThrottled.Has(int32(p.name.Partition), int32(p.set.node)) &&
		!slices.Contains(state.ISR, p.set.node)
}
