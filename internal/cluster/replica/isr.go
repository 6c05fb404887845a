package replica

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// pendingISR is a proposed ISR that may already be in force. It ends only when metadata with a newer partition epoch is
// applied. The controller bumps that epoch for every proposal that is not outdated, even if it refuses the ISR, so
// that no duplicate of the proposal can take effect after the leader has dropped it.
type pendingISR struct {
	open     bool
	change   Change
	members  members
	proposed time.Time
}

// proposalTimeout is the timeout after which an unanswered proposal is sent again: the controller may have died
// meanwhile.
const proposalTimeout = 500 * time.Millisecond

// maybeCommitted returns the offset up to which records may have been committed, by this leader or, without its knowledge, by
// an earlier one. A follower must have reached it to join the ISR, and so must a majority of the remaining members
// before one is dropped.
func (r *Replica) maybeCommitted() model.Offset { return max(r.hw, r.lead.electedEnd) }

// Tick handles timeouts: it drops lagging followers from the ISR, and repeats unanswered messages.
func (r *Replica) Tick(now time.Time) {
	switch {
	case r.role == leader:
		r.checkISR(now)
	case r.role == asking && now.Sub(r.follow.asked) >= positionTimeout:
		r.sendPosition(now)
	}
}

// NextTick returns when Tick next has something to do, unless an event comes first; ok is false if never. A follower
// that already lags needs no timer: it is dropped by the event that shows that the others have everything committed.
func (r *Replica) NextTick(now time.Time) (at time.Time, ok bool) {
	switch r.role {
	case asking:
		return r.follow.asked.Add(positionTimeout), true
	case idle, truncating, replicating, refusing:
		return time.Time{}, false
	case leader:
	}
	if p := &r.lead.pending; p.open {
		return p.proposed.Add(proposalTimeout), true
	}
	end := r.log.EndOffset()
	for i := range r.lead.progress {
		p := &r.lead.progress[i]
		if i == r.self || !r.view.Members[i].InSync || p.normal && p.acked >= end {
			continue
		}
		if lagging := p.caughtUp.Add(r.lagMax); lagging.After(now) && (!ok || lagging.Before(at)) {
			at, ok = lagging, true
		}
	}
	return at, ok
}

// checkISR proposes a new ISR if one is due. Only one proposal is pending at a time.
func (r *Replica) checkISR(now time.Time) {
	if r.lead.pending.open {
		r.maybeProposeAgain(now)
		return
	}
	if r.normal < r.view.LeaderEpoch {
		return
	}
	current := r.view.inSync()
	next, readmits := members(0), false
	for i := range r.view.Members {
		if r.belongsInISR(i, now) {
			next.add(i)
		}
		readmits = readmits || r.readmits(i)
	}
	if next != current {
		next |= r.lastFollower(next)
	}
	if drops := current &^ next; drops != 0 && !(r.safeToShrink(next) && r.keepsSecondRack(next)) {
		next |= current // followers may still join, but the lagging ones have to stay
	}
	if next != current || readmits {
		r.propose(next, now)
	}
}

// lastFollower returns a follower that stays in the ISR although its broker is down, if next has no other and dropping it would
// commit nothing. Without it, stopping all nodes would leave only the last one in the ISR, and the partition would depend on that
// one disk although another has every committed record (ADR 39).
func (r *Replica) lastFollower(next members) (last members) {
	if next.count() > 1 || r.awaitsSmallerISR() {
		return 0
	}
	best := -1
	for i := range r.view.Members {
		m := &r.view.Members[i]
		if i != r.self && m.Down && !m.Removing && r.trusted(i) && (best < 0 || r.hasCommitted(i) && !r.hasCommitted(best)) {
			best = i
		}
	}
	if best >= 0 {
		last.add(best)
	}
	return last
}

// awaitsSmallerISR reports whether a record waits that this leader could commit if it were alone in the ISR. A leader that is
// stopping leaves that to the next one.
func (r *Replica) awaitsSmallerISR() bool {
	commitsAlone := r.view.MinInsync <= 1 && !r.view.Members[r.self].Down
	return commitsAlone && r.hw < r.log.EndOffset()
}

func (r *Replica) maybeProposeAgain(now time.Time) {
	p := &r.lead.pending
	if now.Sub(p.proposed) < proposalTimeout {
		return
	}
	p.proposed = now
	r.emit(Effect{Kind: Propose, Change: &p.change})
}

// belongsInISR reports whether member i should be in the ISR.
func (r *Replica) belongsInISR(i int, now time.Time) bool {
	m, p := &r.view.Members[i], &r.lead.progress[i]
	switch {
	case i == r.self:
		return true
	case m.Removing && (!m.InSync || r.view.Replaced):
		return false
	case m.InSync:
		return !m.Down && now.Sub(r.caughtUp(i, now)) < r.lagMax
	default:
		return !m.Down && r.hasCommitted(i) && p.stream.BrokerEpoch == m.BrokerEpoch
	}
}

// caughtUp returns the last time that member i had all of the leader's records, which is now if it still has.
func (r *Replica) caughtUp(i int, now time.Time) time.Time {
	p := &r.lead.progress[i]
	if p.normal && p.acked >= r.log.EndOffset() {
		return now
	}
	return p.caughtUp
}

// hasCommitted reports whether follower i has every record that may be committed.
func (r *Replica) hasCommitted(i int) bool {
	p := &r.lead.progress[i]
	return p.agreed && p.normal && p.acked >= r.maybeCommitted()
}

// readmits reports whether member i is marked as Lost and has every record again, so that the mark can be removed.
func (r *Replica) readmits(i int) bool {
	m, p := &r.view.Members[i], &r.lead.progress[i]
	if !m.Lost || m.Down {
		return false
	}
	if i == r.self {
		return r.durable >= r.maybeCommitted()
	}
	return r.hasCommitted(i) && p.stream.BrokerEpoch == m.BrokerEpoch
}

// safeToShrink reports whether a majority of the smaller ISR next has every record that may be committed. With {1,2,3}
// a record may be committed on {1,3}; dropping 3 before 2 has it could lose it.
func (r *Replica) safeToShrink(next members) bool {
	return r.quorumEnd(next, isr.Majority(next.count())) >= r.maybeCommitted()
}

// commitsMeanwhile reports whether the members that stay in the ISR can commit by themselves while a change to next is pending.
func (r *Replica) commitsMeanwhile(next members) bool {
	current := r.view.inSync()
	staying := current & next
	hasRacks := r.view.otherRacks == 0 || staying&r.view.otherRacks != 0
	return hasRacks && staying.count() >= isr.CommitQuorum(current.count(), r.view.MinInsync)
}

func (r *Replica) propose(next members, now time.Time) {
	change := Change{LeaderEpoch: r.view.LeaderEpoch, PartitionEpoch: r.view.PartitionEpoch, Urgent: !r.commitsMeanwhile(next)}
	for i := range r.view.Members {
		if !next.has(i) {
			continue
		}
		m := &r.view.Members[i]
		epoch := m.BrokerEpoch
		if i != r.self && (!m.InSync || r.readmits(i)) {
			epoch = r.lead.progress[i].stream.BrokerEpoch
		}
		change.ISR = append(change.ISR, ChangeMember{Node: m.Node, BrokerEpoch: epoch})
		if m.Lost && !r.readmits(i) {
			change.Lost = append(change.Lost, m.Node)
		}
	}
	r.lead.pending = pendingISR{open: true, change: change, members: next, proposed: now}
	r.emit(Effect{Kind: Propose, Change: &r.lead.pending.change})
}
