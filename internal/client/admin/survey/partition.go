package survey

import "slices"

// Down lists the nodes that partitions cannot count on. Nodes that do not answer are among them even if the metadata has
// them as up, because without a quorum nobody can fence them; but see TrustFencing.
func (s *State) Down() []int32 {
	trusted := s.TrustFencing && s.Lost == nil && (s.Leader >= 0 || s.QuorumErr != nil)
	return s.IDs(func(n Node) bool { return n.State == Down || n.State == Unreachable && !trusted })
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

// HasQuorum reports whether the metadata quorum has a leader and a majority of its voters is up.
func (s *State) HasQuorum() bool {
	return s.Leader >= 0 && len(s.IDs(func(n Node) bool { return n.Votes() && n.State == Up })) > len(s.IDs(Node.Votes))/2
}
