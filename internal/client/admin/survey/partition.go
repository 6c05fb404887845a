package survey

import "slices"

// QuorumLost reports whether the metadata is known to be unable to change.
func (s *State) QuorumLost() bool { return s.Lost != nil || s.QuorumErr == nil && s.Leader < 0 }

// Down lists the nodes that partitions cannot count on. An Unreachable node is among them only if the quorum is lost, so
// that nobody can fence it. Otherwise the controller hears it, and it may serve other clients well.
func (s *State) Down() []int32 {
	lost := s.QuorumLost()
	return s.IDs(func(n Node) bool { return n.State == Down || n.State == Unreachable && lost })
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
	return !p.Offline(down) && (p.Refuses || len(p.InSync(down)) < min(p.MinISR, len(p.Replicas)-len(p.Adding)))
}

// LacksSecondRack reports whether the partition rejects acks=all although enough replicas are in sync: they are in one rack.
func (p *Partition) LacksSecondRack(down []int32) bool {
	return p.UnderMinISR(down) && p.MinISR > 1 && len(p.InSync(down)) >= p.MinISR
}

// UnderReplicated reports whether the partition has fewer in-sync replicas than it should.
func (p *Partition) UnderReplicated(down []int32) bool {
	return len(p.InSync(down)) < len(p.Replicas)-len(p.Adding)
}

// HasQuorum reports whether the quorum has a leader, and a majority of its voters has answered us. A plan that changes
// the nodes demands that, which is more than a quorum that is not lost.
func (s *State) HasQuorum() bool {
	return s.Lost == nil && s.Leader >= 0 && len(s.IDs(func(n Node) bool { return n.Votes() && n.State == Up })) > len(s.IDs(Node.Votes))/2
}
