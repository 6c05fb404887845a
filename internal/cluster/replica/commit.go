package replica

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// How a record is committed
//
// The leader keeps one number for each member of the ISR: the offset below which that member has every record on disk. The high
// watermark is the greatest offset that a commit quorum of these numbers has reached, the leader's own included. A producer with
// acks=all is answered when the high watermark has passed its batch, and consumers read only below it.
//
// An example, with the ISR A (the leader), B and C, and min.insync.replicas=2. The commit quorum is 2, and all logs end at 10.
//
//	                                             on disk: A   B   C    high watermark
//	1. A appends two records, and sends them              10  10  10   10
//	2. B fsyncs them and acknowledges (receiveAck)        10  12  10   10   the leader has to be among the two
//	3. A's own fsync ends (Synced)                        12  12  10   12   the producer is answered
//	4. C acknowledges                                     12  12  12   12
//
// testkit/scripts/testdata/commit.txt runs this example.
//
// The leader sends before its own fsync has ended, so a commit takes about one fsync and one round trip. Kafka would wait for step
// 4. Not waiting has a price: after step 3, C is in the ISR and lacks a committed record. So the controller cannot elect just any
// member of the ISR. It first asks enough of them to meet one of every quorum (isr.ElectionAnswers), and compares their logs.
//
// If the replicas are in three or more racks, the quorum may also have to span two of them (racks.go).
//
// Two rules keep that election right:
//
//   - A member counts only once it is normal in the leader's epoch (progress.counted, ownEnd). Elections compare normal epochs
//     before log ends, so the records of a member that is not normal yet would not make it win.
//   - While a change of the ISR is proposed, the old and the new ISR both need their quorum (committed). The leader cannot know
//     which of the two the next election will use.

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
