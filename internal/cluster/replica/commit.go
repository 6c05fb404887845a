package replica

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// advanceHighWatermark raises the high watermark to the offset that a commit quorum has.
func (r *Replica) advanceHighWatermark() {
	hw := r.committed()
	if hw <= r.hw {
		return
	}
	r.hw = hw
	r.emit(Effect{Kind: Committed, Offset: hw})
}

// committed returns the offset that a commit quorum of the current ISR has. While an ISR change is pending, and so
// may already be in force, a quorum of the proposed ISR must have it too.
func (r *Replica) committed() model.Offset {
	current := r.committedBy(r.view.inSync())
	p := &r.lead.pending
	if !p.open {
		return current
	}
	proposed := r.committedBy(p.members)
	return min(current, proposed)
}

// committedBy returns the offset that a commit quorum of one ISR has.
func (r *Replica) committedBy(set members) model.Offset {
	end := r.quorumEnd(set, isr.CommitQuorum(set.count(), r.view.MinInsync))
	if r.view.otherRacks == 0 {
		return end
	}
	return min(end, r.secondRackEnd(set))
}

// ownEnd returns the offset up to which the leader counts itself for the high watermark. That is 0 until its normal
// epoch is durable, since an election would not prefer its log before then.
func (r *Replica) ownEnd() model.Offset {
	if r.normal < r.view.LeaderEpoch {
		return 0
	}
	return r.durable
}

// quorumEnd returns the greatest offset below which quorum members of a set, including the leader, have every record; 0 if
// the set is too small.
func (r *Replica) quorumEnd(set members, quorum int) model.Offset {
	var ends [8]model.Offset // on the stack, for sets of a common size
	followers := ends[:0]
	for i := range r.view.Members {
		if i != r.self && set.has(i) {
			followers = append(followers, r.lead.progress[i].counted())
		}
	}
	return quorumEndOf(quorum, r.ownEnd(), followers)
}

// quorumEndOf is quorumEnd for the durable log ends of a leader and its followers. It sorts followers.
func quorumEndOf(quorum int, leader model.Offset, followers []model.Offset) model.Offset {
	others := quorum - 1
	switch {
	case others > len(followers):
		return 0
	case others <= 0:
		return leader
	}
	slices.Sort(followers)
	return min(leader, followers[len(followers)-others])
}
