package group

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
)

// rebalance begins a rebalance or, where one is in its join phase, looks whether
// that is over.
func (s *Groups) rebalance(now time.Time, c *classic, reason string) outcome {
	if c.state.may(PreparingRebalance) {
		return s.prepare(now, c, reason)
	}
	return s.maybeEndJoin(now, c)
}

// prepare begins the join phase.
func (s *Groups) prepare(now time.Time, c *classic, reason string) outcome {
	var out outcome
	if c.state == CompletingRebalance {
		out.Answers = s.failSync(now, c, kerr.RebalanceInProgress)
	}
	s.due.Cancel(deadlineKey{kind: syncEnds, group: c.id})
	first := c.state == Empty
	s.become(now, c, PreparingRebalance, reason)
	key := deadlineKey{kind: joinEnds, group: c.id}
	if first {
		// Members of a new group start within a moment of each other: one
		// generation with all is worth the delay (KIP-134).
		delay := s.config.InitialRebalanceDelay
		c.extend, c.initialLeft = false, max(c.rebalanceTimeout()-delay, 0)
		s.due.Set(key, now.Add(delay))
		return out
	}
	if c.allJoined() {
		return out.Join(s.complete(now, c))
	}
	s.due.Set(key, now.Add(c.rebalanceTimeout()))
	return out
}

// failSync ends the sync phase without assignments.
func (s *Groups) failSync(now time.Time, c *classic, code *kerr.Error) []coordinator.Answer {
	var answers []coordinator.Answer
	for _, m := range c.members {
		m.assignment = nil
		if m.syncing != nil {
			answers = append(answers, coordinator.Answer{Waiter: m.syncing, Response: m.syncing.Fail(code)})
			m.syncing = nil
			s.renew(now, c, m)
		}
	}
	return answers
}

// maybeEndJoin ends the join phase once nobody is waited for. The first one of a
// group lasts its delay in any case.
func (s *Groups) maybeEndJoin(now time.Time, c *classic) outcome {
	if c.state == PreparingRebalance && c.previous != Empty && c.allJoined() {
		return s.complete(now, c)
	}
	return outcome{}
}

// endJoin is the deadline of the join phase.
func (s *Groups) endJoin(now time.Time, c *classic) outcome {
	if c.state == PreparingRebalance && c.previous == Empty && c.extend && c.initialLeft > 0 {
		delay := min(s.config.InitialRebalanceDelay, c.initialLeft)
		c.extend, c.initialLeft = false, max(c.initialLeft-s.config.InitialRebalanceDelay, 0)
		s.due.Set(deadlineKey{kind: joinEnds, group: c.id}, now.Add(delay))
		return outcome{}
	}
	return s.complete(now, c)
}

// complete ends the join phase: a member that has not rejoined is out, and a member that has is told
// the new generation.
func (s *Groups) complete(now time.Time, c *classic) outcome {
	joinKey := deadlineKey{kind: joinEnds, group: c.id}
	s.due.Cancel(joinKey)
	waited := now.Sub(c.since).Round(time.Millisecond)
	for _, m := range append([]*member(nil), c.members...) {
		// A static member is not expected before its session ends (KIP-345).
		if m.joining == nil && m.instance == "" {
			s.due.Cancel(sessionOf(c, m.id))
			c.remove(m)
			s.noteGone(now, c.since, c, m.causes(history.PollIntervalPassed, lateBy(waited)))
		}
	}
	if len(c.members) > 0 && !c.electJoined() {
		// Static members only, and none is here: their sessions decide.
		s.due.Set(joinKey, now.Add(c.rebalanceTimeout()))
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
	c.protocol = c.choose()
	c.subscribe()
	s.become(now, c, CompletingRebalance, "the join phase is over")
	var out outcome
	for _, m := range c.members {
		c.unsynced[m.id] = struct{}{}
		m.fresh = false
		s.renew(now, c, m)
		if m.joining != nil {
			out.Answers = append(out.Answers, coordinator.Answer{Waiter: m.joining, Response: joinResponse(c, m, nil)})
			m.joining = nil
		}
	}
	c.joined = 0
	s.due.Set(deadlineKey{kind: syncEnds, group: c.id}, now.Add(c.rebalanceTimeout()))
	return out
}

// endSync is the deadline of the sync phase: a member that has not asked for its assignment
// is out.
func (s *Groups) endSync(now time.Time, c *classic) outcome {
	var out outcome
	for _, id := range slices.Sorted(maps.Keys(c.unsynced)) {
		if m := c.byID[id]; m != nil {
			out = out.Join(s.expel(c, m))
			s.noteGone(now, c.since, c, m.causes(history.PollIntervalPassed, lateBy(m.rebalanceTimeout)))
		}
	}
	return out.Join(s.prepare(now, c, "members have not synced"))
}

// endSession is the deadline of a member's session, or of an id handed out.
func (s *Groups) endSession(now time.Time, c *classic, id string) outcome {
	if _, ok := c.pending[id]; ok {
		delete(c.pending, id)
		return s.maybeEndJoin(now, c)
	}
	m := c.byID[id]
	if m == nil || !m.fresh && (m.joining != nil || m.syncing != nil) {
		return outcome{} // who waits for us is there; the session begins again with the answer
	}
	out := s.expel(c, m)
	s.noteGone(now, now.Add(-m.sessionTimeout), c, m.causes(history.SessionTimedOut, silentFor(m.sessionTimeout)))
	return out.Join(s.afterRemoval(now, c, "a member's session has ended"))
}

// expel removes a member, and tells it so where it waits.
func (s *Groups) expel(c *classic, m *member) outcome {
	s.due.Cancel(sessionOf(c, m.id))
	c.remove(m)
	return outcome{Answers: m.dismiss(kerr.UnknownMemberID)}
}

// afterRemoval goes on without who has been removed.
func (s *Groups) afterRemoval(now time.Time, c *classic, reason string) outcome {
	switch c.state {
	case Stable, CompletingRebalance:
		return s.prepare(now, c, reason)
	case PreparingRebalance:
		return s.maybeEndJoin(now, c)
	case Empty, Dead:
	}
	return outcome{}
}
