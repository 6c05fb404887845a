package replica

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// A leader acknowledges records with acks=1 before they are committed, and an election guarantees only committed ones. This file
// keeps them through a planned change of leader. Records with acks=0 count as acknowledged too.
//
// A record is "on a majority" once a majority of the ISR has it durably, and is normal in the leader's epoch. Every clean election
// then keeps it, whatever min.insync.replicas and racks demand for a commit. The leader delays acknowledgements in three cases:
//
//   - It is stopping, or all followers in the ISR are down: until the record is on a majority. The next election may be held without
//     this replica.
//   - The controller has asked for a catch-up: until the catch-up ends. The successor could not catch up with a running producer.
//
// In testkit/scripts/testdata, handover.txt has an example of a catch-up, and handover_stop.txt one of a stop.

// leaderAcks is what a replica knows about the records that it acknowledges as a leader without a commit. It outlasts the leader
// epoch, since the next election asks for it, and is discarded when another replica leads.
type leaderAcks struct {
	// requested is the end of the last record that was appended with acks=0 or acks=1. Those below granted may be acknowledged.
	// Invariant: granted ≤ requested.
	requested, granted model.Offset
	// epoch is the last epoch in which this replica has led. inherited is its log end at that election: an earlier leader may have
	// acknowledged everything below it.
	epoch     model.LeaderEpoch
	inherited model.Offset
}

// end returns the offset below which this leader, or an earlier one, may have acknowledged records without a commit.
func (a *leaderAcks) end() model.Offset { return max(a.granted, a.inherited) }

// catchUp is the controller's request that a leader delay its acknowledgements until a successor has all acknowledged records.
type catchUp struct {
	successor model.NodeID
	// until is when the leader acknowledges records again; zero unless a catch-up is in progress.
	until time.Time
	// asked is set from the first request in a leader epoch on, and reported once the successor has caught up.
	asked, reported bool
}

const (
	// CatchUpMax is how long a leader delays acknowledgements for a catch-up. Followers that still lack records then leave the ISR.
	CatchUpMax = 5 * time.Second
	// electionStartMax is how long it goes on delaying them after the catch-up, while the controller starts the election.
	electionStartMax = time.Second
)

// RequestAck reports that the records below end were appended with acks=0 or acks=1. It follows Appended.
func (r *Replica) RequestAck(end model.Offset, now time.Time) {
	if r.role != leader {
		return
	}
	r.acks.requested = max(r.acks.requested, end)
	r.grantAcks()
	if r.acks.granted < r.acks.requested {
		r.checkISR(now)
	}
}

// Acknowledgeable returns the offset below which a leader may acknowledge records with acks=1.
func (r *Replica) Acknowledgeable() model.Offset { return min(r.durable, r.acks.granted) }

// Stop reports that the node is about to stop. If acknowledged records are not on a majority by the deadline, the followers that lack
// them leave the ISR. The partition then waits for this replica, unless another has them. Only the first call sets the deadline.
func (r *Replica) Stop(deadline, now time.Time) {
	if r.stopBy.IsZero() {
		r.stopBy = deadline
	}
	if r.role == leader {
		r.checkISR(now)
	}
}

// FollowerStops reports that a follower's node is about to stop. Without a metadata quorum, the view would never show that.
func (r *Replica) FollowerStops(node model.NodeID) {
	if p := r.progressOf(node); p != nil {
		p.stops = true
	}
}

// Settled reports whether other nodes, or this one, may stop without endangering a record that this leader has acknowledged. It is
// false while such records have to get on a majority, by replication or by a smaller ISR.
func (r *Replica) Settled() bool {
	return r.role != leader || !r.needsMajority() || r.acks.granted <= r.majorityEnd()
}

// CatchUp handles the controller's request for a catch-up in a leader epoch. The replica replies as in an election once the
// successor and a majority have all acknowledged records. It ignores the request, which is repeated, unless it leads in that epoch.
func (r *Replica) CatchUp(epoch model.LeaderEpoch, successor model.NodeID, now time.Time) {
	if r.role != leader || epoch != r.view.LeaderEpoch {
		return
	}
	c := &r.lead.catchUp
	if !c.asked {
		*c = catchUp{successor: successor, until: now.Add(CatchUpMax), asked: true}
	}
	if c.reported {
		r.reply(epoch)
	}
	r.checkISR(now)
}

// advanceHandover is part of each event of a leader, before it looks at the ISR.
func (r *Replica) advanceHandover(now time.Time) {
	switch c := &r.lead.catchUp; {
	case c.until.IsZero():
	case !c.reported && r.successorCaughtUp():
		c.reported, c.until = true, now.Add(electionStartMax)
		r.reply(r.view.LeaderEpoch)
	case !now.Before(c.until):
		c.until = time.Time{}
		if !c.reported {
			r.expireFollowersBelow(r.acks.end(), now)
		}
	}
	if r.stopIsOverdue(now) && !r.Settled() {
		r.expireFollowersBelow(r.acks.granted, now)
	}
	r.grantAcks()
}

// nextHandoverTick returns the next deadline of a catch-up or a stop, or the zero time.
func (r *Replica) nextHandoverTick(now time.Time) time.Time {
	at := r.lead.catchUp.until
	if r.stopBy.After(now) && (at.IsZero() || r.stopBy.Before(at)) {
		return r.stopBy
	}
	return at
}

func (r *Replica) grantAcks() {
	switch a := &r.acks; {
	case a.granted == a.requested, !r.lead.catchUp.until.IsZero():
	case r.needsMajority():
		a.granted = max(a.granted, min(a.requested, r.majorityEnd()))
	default:
		a.granted = a.requested
	}
}

func (r *Replica) stopping() bool { return !r.stopBy.IsZero() || r.view.Members[r.self].Down }

func (r *Replica) stopIsOverdue(now time.Time) bool {
	return !r.stopBy.IsZero() && !now.Before(r.stopBy)
}

// needsMajority reports whether the leader is stopping, or has followers in the ISR that are all down or about to be.
func (r *Replica) needsMajority() bool {
	if r.stopping() {
		return true
	}
	down := false
	for i := range r.view.Members {
		if m := &r.view.Members[i]; i != r.self && m.InSync {
			if !m.Down && !r.lead.progress[i].stops {
				return false
			}
			down = true
		}
	}
	return down
}

// majorityEnd returns the offset below which records are on a majority of the ISR, and of the proposed one.
func (r *Replica) majorityEnd() model.Offset {
	end := r.majorityEndOf(r.view.inSync())
	if p := &r.lead.pending; p.open {
		end = min(end, r.majorityEndOf(p.members))
	}
	return end
}

func (r *Replica) majorityEndOf(set members) model.Offset {
	return max(r.hw, r.quorumEnd(set, isr.Majority(set.count())))
}

// keepsAcknowledged reports whether the ISR may shrink to next without endangering acknowledged records.
func (r *Replica) keepsAcknowledged(next members) bool {
	return !r.needsMajority() || r.majorityEndOf(next) >= r.acks.granted
}

// lacksAcknowledged reports whether follower i, which is down, has to leave the ISR because of records that it lacks and that are
// acknowledged, or wait for that. A stopping leader gives it time: when all nodes are stopped together, it still replicates.
func (r *Replica) lacksAcknowledged(i int, now time.Time) bool {
	has := max(r.hw, r.lead.progress[i].counted())
	if r.stopping() {
		return r.stopIsOverdue(now) && has < r.acks.granted
	}
	return has < r.acks.requested
}

// successorCaughtUp reports whether an election would now find all acknowledged records on the successor, and on a majority.
func (r *Replica) successorCaughtUp() bool {
	end := r.acks.end()
	if i := r.view.index(r.lead.catchUp.successor); i != r.self && r.trusted(i) && !r.view.Members[i].Down {
		if p := &r.lead.progress[i]; !p.normal || p.acked < end {
			return false
		}
	}
	return r.majorityEnd() >= end
}

// expireFollowersBelow makes the followers that lack records below end count as lagging, so that they leave the ISR.
func (r *Replica) expireFollowersBelow(end model.Offset, now time.Time) {
	for i := range r.lead.progress {
		if p := &r.lead.progress[i]; i != r.self && p.counted() < end {
			r.setLagging(p, now)
		}
	}
}
