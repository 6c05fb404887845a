package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/history"
)

// replaceStatic handles a static member that joins without a member id after a restart. It keeps its assignment and
// gets a new member id, which fences any client that still uses the old one (KIP-345).
func (s *Groups) replaceStatic(now time.Time, c *classicGroup, m *classicMember, w *waiter, j Join, protocols []protocol) outcome {
	before, leaderBefore := *m, c.leader
	fenced := m.failWaiting(kerr.FencedInstanceID)
	if m.joining != nil {
		c.joined--
	}
	m.joining, m.syncing = nil, nil
	s.deadlines.Cancel(sessionKey(c, m.id))
	c.rename(m, newMemberID(m.instance, j.Unique))
	c.count(m, -1)
	m.client = j.Client
	c.count(m, +1)
	s.recordChange(now, c.id, m.change(history.Returned, ""))
	s.renewSession(now, c, m)
	out := outcome{Answers: fenced}.Join(c.awaitJoin(m, w, j.Request, protocols))

	switch c.state {
	case PreparingRebalance:
		return out.Join(s.maybeEndJoin(now, c))
	case CompletingRebalance:
		// The leader may have the old id already, and would assign to that.
		return out.Join(s.prepareRebalance(now, c, "a static member has been replaced"))
	case Stable:
		if c.selectProtocol() != c.protocol {
			return out.Join(s.prepareRebalance(now, c, "a static member has come back with other protocols"))
		}
	case Empty, Dead:
		panic("group: a static member in a group without members")
	}
	return out.Join(s.resumeStatic(now, c, m, j, staticRollback{before: before, leader: leaderBefore, fenced: fenced}))
}

// staticRollback is the state from before a static member returned, for the rollback if the write fails.
type staticRollback struct {
	before classicMember
	leader string
	fenced []coordinator.Answer
}

// resumeStatic lets a static member continue in the current generation, without a rebalance. Its new id must be committed
// first.
func (s *Groups) resumeStatic(now time.Time, c *classicGroup, m *classicMember, j Join, was staticRollback) outcome {
	w, r := m.joining, j.Request
	c.joined--
	m.joining = nil
	resp := joinResponse(c, m, r)
	if r.Version >= joinSkipsAssignor {
		resp.SkipAssignment = m.id == c.leader
	} else {
		// A leader of an older version would compute an assignment that nobody gets. Naming its old member id as the
		// leader prevents that.
		resp.LeaderID, resp.Members = was.leader, nil
	}
	out := answer(w, resp)
	out.Records = append(out.Records, groupRecord(c))
	out.Failed = func(err error) outcome {
		s.deadlines.Cancel(sessionKey(c, m.id))
		c.count(m, -1)
		c.rename(m, was.before.id)
		m.client, m.protocols = was.before.client, was.before.protocols
		m.rebalanceTimeout, m.sessionTimeout = was.before.rebalanceTimeout, was.before.sessionTimeout
		c.count(m, +1)
		s.renewSession(now, c, m)
		return outcome{Answers: was.fenced}.Join(answer(w, joinError(r, "", memberCodeOf(err))))
	}
	c.subscribe()
	s.maybeEndRebalance(now, c.id)
	return out
}
