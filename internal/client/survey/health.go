package survey

import (
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/client"
)

// Status is the overall health of a cluster.
type Status string

// The statuses.
const (
	Healthy Status = "healthy"
	// Degraded clusters serve everything, but with fewer replicas or nodes than they should have.
	Degraded Status = "degraded"
	// Unavailable clusters refuse some reads, writes or changes.
	Unavailable Status = "unavailable"
	// Unknown means that the cluster could not be queried.
	Unknown Status = "unknown"
)

// Health is a Status with its reasons.
type Health struct {
	Status          Status   `json:"status"`
	Reasons         []string `json:"reasons"`
	Nodes           int      `json:"nodes"`
	Partitions      int      `json:"partitions"`
	QuorumLeader    int32    `json:"quorum_leader"`
	NodesDown       []int32  `json:"nodes_down"`
	Offline         []string `json:"offline_partitions"`
	UnderMinISR     []string `json:"under_min_isr_partitions"`
	UnderReplicated []string `json:"under_replicated_partitions"`
	Stalled         []string `json:"stalled_partitions"`
}

// UnknownHealth returns the health of a cluster that could not be queried. That is Unavailable if the quorum is lost.
func UnknownHealth(why error) Health {
	h := (&State{Leader: -1}).Health()
	h.Status, h.Reasons = Unknown, []string{why.Error()}
	if errors.As(why, new(*client.NoQuorumError)) {
		h.Status = Unavailable
	}
	return h
}

// Health evaluates the state. It counts nodes that do not answer as down even if the metadata does not, because without
// a quorum nobody can fence them.
func (s *State) Health() Health {
	down := s.IDs(func(n Node) bool { return n.State != Up })
	h := Health{
		Status: Healthy, Reasons: []string{}, Nodes: len(s.Nodes), Partitions: len(s.Partitions), QuorumLeader: s.Leader, NodesDown: down,
		Offline:         s.Names(func(p *Partition) bool { return p.Offline(down) }),
		UnderMinISR:     s.Names(func(p *Partition) bool { return p.UnderMinISR(down) }),
		UnderReplicated: s.Names(func(p *Partition) bool { return p.UnderReplicated(down) }),
		Stalled:         s.Names(func(p *Partition) bool { return len(p.Stalled) > 0 }),
	}
	// Conditions are added worst first, and the first that applies decides the status.
	add := func(applies bool, status Status, format string, args ...any) {
		if !applies {
			return
		}
		h.Reasons = append(h.Reasons, fmt.Sprintf(format, args...))
		if h.Status == Healthy {
			h.Status = status
		}
	}
	add(s.QuorumErr == nil && !s.HasQuorum(), Unavailable, "the metadata quorum has no leader with a majority of the voters (%s)",
		Some(s.IDs(Node.Votes)))
	add(len(h.Offline) > 0, Unavailable, "partitions without a leader: %s", Some(h.Offline))
	add(len(h.UnderMinISR) > 0, Unavailable, "partitions below min.insync.replicas, which refuse acks=all: %s", Some(h.UnderMinISR))
	add(len(down) > 0, Degraded, "nodes that are down or do not answer: %s", Some(down))
	add(len(h.Stalled) > 0, Degraded, "partitions with stalled replicas, which make no progress (see chronik doctor): %s", Some(h.Stalled))
	add(len(h.UnderReplicated) > 0, Degraded, "partitions with replicas out of sync: %s", Some(h.UnderReplicated))
	add(s.QuorumErr != nil, Unknown, "the metadata quorum could not be checked: %v", s.QuorumErr)
	return h
}

// InSync returns the in-sync replicas that are not on nodes that are down.
func (p *Partition) InSync(down []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return slices.Contains(down, id) })
}

// Offline reports whether the partition has no leader that is up.
func (p *Partition) Offline(down []int32) bool {
	return p.Leader < 0 || slices.Contains(down, p.Leader)
}

// UnderMinISR reports whether the partition has a leader, but rejects acks=all. Replicas that a reassignment adds do not
// raise the minimum.
func (p *Partition) UnderMinISR(down []int32) bool {
	return !p.Offline(down) && len(p.InSync(down)) < min(p.MinISR, len(p.Replicas)-len(p.Adding))
}

// UnderReplicated reports whether the partition has fewer in-sync replicas than it should.
func (p *Partition) UnderReplicated(down []int32) bool {
	return len(p.InSync(down)) < len(p.Replicas)-len(p.Adding)
}

// HasQuorum reports whether the metadata quorum has a leader and a majority of its voters is up.
func (s *State) HasQuorum() bool {
	return s.Leader >= 0 && len(s.IDs(func(n Node) bool { return n.Votes() && n.State == Up })) > len(s.IDs(Node.Votes))/2
}
