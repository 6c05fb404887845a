package group

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/history"
)

// rebalance starts a rebalance or, during a join phase, checks whether that phase is complete.
func (s *Groups) rebalance(now time.Time, c *classicGroup, reason string) outcome {
	if c.state.canBecome(PreparingRebalance) {
		return s.prepareRebalance(now, c, reason)
	}
	return s.maybeEndJoin(now, c)
}

// prepareRebalance starts the join phase of a rebalance.
func (s *Groups) prepareRebalance(now time.Time, c *classicGroup, reason string) outcome {
	var out outcome
	if c.state == CompletingRebalance {
		out.Answers = s.failSync(now, c, kerr.RebalanceInProgress)
	}
	s.deadlines.Cancel(deadlineKey{kind: syncDeadline, group: c.id})
	first := c.state == Empty
	s.become(now, c, PreparingRebalance, reason)
	key := deadlineKey{kind: joinDeadline, group: c.id}
	if first {
		// The members of a new group start at about the same time. A delay lets them share one rebalance (KIP-134).
		delay := s.config.InitialRebalanceDelay
		c.joinedInDelay, c.delayLeft = false, max(c.rebalanceTimeout()-delay, 0)
		s.deadlines.Set(key, now.Add(delay))
		return out
	}
	if c.allJoined() {
		return out.Join(s.completeJoin(now, c))
	}
	s.deadlines.SetTimeout(key, now, c.rebalanceTimeout())
	return out
}

// failSync ends the sync phase without assignments.
func (s *Groups) failSync(now time.Time, c *classicGroup, code *kerr.Error) []coordinator.Answer {
	var answers []coordinator.Answer
	for _, m := range c.members {
		m.assignment = nil
		if m.syncing != nil {
			answers = append(answers, coordinator.Answer{Waiter: m.syncing, Response: m.syncing.Fail(code)})
			m.syncing = nil
			s.renewSession(now, c, m)
		}
	}
	return answers
}

// maybeEndJoin ends the join phase if all members have rejoined. The first join phase of a group always lasts for the
// initial delay.
func (s *Groups) maybeEndJoin(now time.Time, c *classicGroup) outcome {
	if c.state == PreparingRebalance && c.previous != Empty && c.allJoined() {
		return s.completeJoin(now, c)
	}
	return outcome{}
}

// endJoin handles the timeout of the join phase. It extends the initial delay if members are still arriving.
func (s *Groups) endJoin(now time.Time, c *classicGroup) outcome {
	if c.state == PreparingRebalance && c.previous == Empty && c.joinedInDelay && c.delayLeft > 0 {
		delay := min(s.config.InitialRebalanceDelay, c.delayLeft)
		c.joinedInDelay, c.delayLeft = false, max(c.delayLeft-s.config.InitialRebalanceDelay, 0)
		s.deadlines.Set(deadlineKey{kind: joinDeadline, group: c.id}, now.Add(delay))
		return outcome{}
	}
	return s.completeJoin(now, c)
}

// completeJoin ends the join phase. It removes the dynamic members that have not rejoined, and sends the others the new
// generation.
func (s *Groups) completeJoin(now time.Time, c *classicGroup) outcome {
	joinKey := deadlineKey{kind: joinDeadline, group: c.id}
	s.deadlines.Cancel(joinKey)
	waited := now.Sub(c.since).Round(time.Millisecond)
	for _, m := range append([]*classicMember(nil), c.members...) {
		// A static member stays until its session times out (KIP-345).
		if m.joining == nil && m.instance == "" {
			s.deadlines.Cancel(sessionKey(c, m.id))
			c.remove(m)
			s.recordRemoval(now, c.since, c, m.change(history.PollIntervalPassed, rebalanceTimeoutDetail(waited)))
		}
	}
	if len(c.members) > 0 && !c.electJoined() {
		// Only static members are left, and none has rejoined: wait until one does, or their sessions time out.
		s.deadlines.SetTimeout(joinKey, now, c.rebalanceTimeout())
		return outcome{}
	}
	c.generation++
	clear(c.unsynced)
	if len(c.members) == 0 {
		c.protocol = ""
		c.subscribe()
		s.become(now, c, Empty, "all members are gone")
		return outcome{Records: []coordinator.Record{groupRecord(c)}}
	}
	c.protocol = c.selectProtocol()
	c.subscribe()
	s.become(now, c, CompletingRebalance, "the join phase is over")
	var out outcome
	for _, m := range c.members {
		c.unsynced[m.id] = struct{}{}
		m.isNew = false
		if m.joining != nil { // an absent static member's session runs on, or frequent rebalances would keep a dead one for ever
			s.renewSession(now, c, m)
			out.Answers = append(out.Answers, coordinator.Answer{Waiter: m.joining, Response: joinResponse(c, m, nil)})
			m.joining = nil
		}
	}
	c.joined = 0
	s.deadlines.SetTimeout(deadlineKey{kind: syncDeadline, group: c.id}, now, c.rebalanceTimeout())
	return out
}

// endSync handles the timeout of the sync phase: it removes the members that have not sent SyncGroup.
func (s *Groups) endSync(now time.Time, c *classicGroup) outcome {
	var out outcome
	for _, id := range slices.Sorted(maps.Keys(c.unsynced)) {
		if m := c.byID[id]; m != nil {
			out = out.Join(s.removeClassicMember(c, m))
			s.recordRemoval(now, c.since, c, m.change(history.PollIntervalPassed, rebalanceTimeoutDetail(m.rebalanceTimeout)))
		}
	}
	return out.Join(s.prepareRebalance(now, c, "members have not synced"))
}

// endSession handles the session timeout of a member or of a pending member id.
func (s *Groups) endSession(now time.Time, c *classicGroup, id string) outcome {
	if _, ok := c.pending[id]; ok {
		delete(c.pending, id)
		s.reserve(c)
		return s.maybeEndJoin(now, c)
	}
	m := c.byID[id]
	if m == nil || !m.isNew && (m.joining != nil || m.syncing != nil) {
		return outcome{} // a member with a waiting request is alive; the response restarts its session
	}
	out := s.removeClassicMember(c, m)
	s.recordRemoval(now, now.Add(-m.sessionTimeout), c, m.change(history.SessionTimedOut, sessionTimeoutDetail(m.sessionTimeout)))
	return out.Join(s.afterRemoval(now, c, "a member's session has ended"))
}

// removeClassicMember removes a member, and fails its waiting requests.
func (s *Groups) removeClassicMember(c *classicGroup, m *classicMember) outcome {
	s.deadlines.Cancel(sessionKey(c, m.id))
	c.remove(m)
	return outcome{Answers: m.failWaiting(kerr.UnknownMemberID)}
}

// afterRemoval starts or continues the rebalance after members have been removed.
func (s *Groups) afterRemoval(now time.Time, c *classicGroup, reason string) outcome {
	switch c.state {
	case Stable, CompletingRebalance:
		return s.prepareRebalance(now, c, reason)
	case PreparingRebalance:
		return s.maybeEndJoin(now, c)
	case Empty, Dead:
	}
	return outcome{}
}
