package replica

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Who is in sync
//
// The leader decides, and the controller records its proposal in the metadata. A follower leaves the ISR when its broker is down, or
// when it has lacked records or a connection for replica.lag.time.max.ms. It joins when it has caught up. The last follower may
// stay although it is down (lastFollower). A member is "lost" while its disk is known to lack records, which catching up ends too.
//
// An election trusts the ISR in the metadata, and relies on this: a majority of the ISR has every committed record. A new leader does not
// know what was committed, so it changes the ISR only if that holds for all that may have been (maybeCommitted).
//
// For example, in the ISR {1, 2, 3}, the leader 1 and node 3 have committed up to offset 10, and node 2 is at 8.
//
//  1. Node 3 dies. The leader may not drop it yet (safeToShrink). An election in {1, 2} takes one answer, which could be node 2's.
//  2. Node 2 acknowledges 10. The leader proposes {1, 2}, and until it sees the result, commits only by a quorum of both sets.
//  3. Node 3 returns. It joins once it has all that may be committed (mayJoin), so the larger set's majority has that too.
//
// testkit/scripts/testdata/isr.txt runs this example.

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

// joinLagMax is how long ago a follower must have had all of the leader's records, to join the ISR while a producer with acks=1 keeps
// the leader ahead of it.
const joinLagMax = time.Second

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
	at = r.nextHandoverTick(now)
	ok = !at.IsZero()
	if p := &r.lead.pending; p.open {
		if again := p.proposed.Add(proposalTimeout); !ok || again.Before(at) {
			at = again
		}
		return at, true
	}
	end := r.log.EndOffset()
	for i := range r.lead.progress {
		p := &r.lead.progress[i]
		if i == r.self || !r.view.Members[i].InSync || p.agreed && p.has(end) {
			continue
		}
		if due := p.lag.Due(); due.After(now) && (!ok || due.Before(at)) {
			at, ok = due, true
		}
	}
	return at, ok
}

// checkISR ends each event of a leader. It proposes a new ISR if one is due. Only one proposal is pending at a time.
func (r *Replica) checkISR(now time.Time) {
	r.advanceHandover(now)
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
		readmits = readmits || r.readmits(i, now)
	}
	if next != current {
		next |= r.lastFollower(next, now)
	}
	if drops := current &^ next; drops != 0 && !(r.safeToShrink(next) && r.keepsSecondRack(next) && r.keepsAcknowledged(next)) {
		next |= current // followers may still join, but the lagging ones have to stay
	}
	if next != current || readmits {
		r.propose(next, now)
	}
}

// lastFollower returns a follower that stays in the ISR although its broker is down. There is one only if the leader would be alone in
// next, no waiting record would be committed by that, and the follower has every acknowledged record.
//
// Without this rule, stopping all nodes would leave only the last one in the ISR. The partition would then depend on that one disk,
// although another has all that clients were promised (ADR 39).
func (r *Replica) lastFollower(next members, now time.Time) (last members) {
	if next.count() > 1 || r.awaitsSmallerISR() {
		return 0
	}
	best := -1
	for i := range r.view.Members {
		m := &r.view.Members[i]
		mayStay := i != r.self && m.Down && !m.Removing && r.trusted(i) && !r.lacksAcknowledged(i, now)
		if mayStay && (best < 0 || r.lead.progress[i].counted() > r.lead.progress[best].counted()) {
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
	commitsAlone := r.view.MinInsync <= 1 && !r.stopping()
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
	m := &r.view.Members[i]
	switch {
	case i == r.self:
		return true
	case m.Removing && (!m.InSync || r.view.Replaced):
		return false
	case m.InSync:
		return !m.Down && !r.lags(i, now)
	default:
		return r.mayJoin(i, now)
	}
}

// lags reports whether follower i has lacked records, or a stream, for replica.lag.time.max.ms. A pause of this process does not
// make it lag.
func (r *Replica) lags(i int, now time.Time) bool {
	p := &r.lead.progress[i]
	return !(p.agreed && p.has(r.log.EndOffset())) && p.lag.Expired(now)
}

// mayJoin reports whether follower i has caught up, so that it may join the ISR or is no longer lost. Having all committed records is not
// enough. While the ISR is below min.insync.replicas nothing more is committed, so a follower that was dropped for its silence has them.
func (r *Replica) mayJoin(i int, now time.Time) bool {
	m, p := &r.view.Members[i], &r.lead.progress[i]
	recent := now.Sub(r.caughtUp(i, now)) < r.lagMax
	return recent && !m.Down && p.stream.BrokerEpoch == m.BrokerEpoch && r.hasCommitted(i) && r.keepsUp(i, now)
}

// keepsUp reports whether follower i has the records that were acknowledged without a commit. The high watermark does not show that:
// it stands still while the ISR is below min.insync.replicas. Unless a change of leader is near, it may lack those of the last moment.
func (r *Replica) keepsUp(i int, now time.Time) bool {
	p := &r.lead.progress[i]
	if p.acked >= r.acks.granted {
		return true
	}
	return p.measured && now.Sub(p.caughtUp) < min(joinLagMax, r.lagMax) && !r.needsMajority() && r.lead.catchUp.until.IsZero()
}

// caughtUp returns the last time that member i had all of the leader's records, which is now if it still has.
func (r *Replica) caughtUp(i int, now time.Time) time.Time {
	p := &r.lead.progress[i]
	if p.has(r.log.EndOffset()) {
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
func (r *Replica) readmits(i int, now time.Time) bool {
	if m := &r.view.Members[i]; !m.Lost || m.Down {
		return false
	}
	if i == r.self {
		return r.durable >= r.maybeCommitted()
	}
	return r.mayJoin(i, now)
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
	urgent := !r.commitsMeanwhile(next) || !r.Settled()
	change := Change{LeaderEpoch: r.view.LeaderEpoch, PartitionEpoch: r.view.PartitionEpoch, Urgent: urgent}
	for i := range r.view.Members {
		if !next.has(i) {
			continue
		}
		m := &r.view.Members[i]
		epoch := m.BrokerEpoch
		if i != r.self && (!m.InSync || r.readmits(i, now)) {
			epoch = r.lead.progress[i].stream.BrokerEpoch
		}
		change.ISR = append(change.ISR, ChangeMember{Node: m.Node, BrokerEpoch: epoch})
		if m.Lost && !r.readmits(i, now) {
			change.Lost = append(change.Lost, m.Node)
		}
	}
	r.lead.pending = pendingISR{open: true, change: change, members: next, proposed: now}
	r.emit(Effect{Kind: Propose, Change: &r.lead.pending.change})
}
