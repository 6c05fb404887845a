package replication

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A follower is silent if batches are in flight, and it has sent nothing for silentAfter. After silentUntil the stream's own heartbeats
// have shown that it is reached, or the stream would have ended.
const (
	silentAfter = 300 * time.Millisecond
	silentUntil = 10 * time.Second
)

// SilentFollower reports whether a follower has stopped acknowledging. The time is measured between calls, so that streams need not
// read the clock.
func (s *Streams) SilentFollower() (silent bool) {
	now := time.Now()
	for _, f := range s.ends.Load().allLeading() {
		f.mu.Lock()
		switch waited := now.Sub(f.mu.awaitedSince); {
		case f.mu.bytes == 0:
			f.mu.awaitedSince = time.Time{}
		case f.mu.awaitedSince.IsZero():
			f.mu.awaitedSince = now
		case waited >= silentAfter && waited < silentUntil:
			silent = true
		}
		f.mu.Unlock()
	}
	return silent
}

// UnconnectedLeaders returns the nodes that this one has to follow, and has no stream to.
func (s *Streams) UnconnectedLeaders() (leaders []model.NodeID) {
	for leader, u := range s.ends.Load().upstreams {
		if u.unconnected.Load() {
			leaders = append(leaders, leader)
		}
	}
	return leaders
}
