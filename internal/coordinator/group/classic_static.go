package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
)

// replaceStatic has a static member come back without its id, after a restart:
// it gets another id, which fences who still runs under the old one, and its old
// assignment (KIP-345).
func (s *Groups) replaceStatic(now time.Time, c *classic, m *member, w *waiter, j Join, protocols []protocol) outcome {
	before, leaderBefore := *m, c.leader
	fenced := m.dismiss(kerr.FencedInstanceID)
	if m.joining != nil {
		c.joined--
	}
	m.joining, m.syncing = nil, nil
	s.due.Cancel(sessionOf(c, m.id))
	c.rename(m, newMemberID(m.instance, j.Unique))
	m.client = j.Client
	s.note(now, c.id, m.causes(history.Returned, ""))
	s.renew(now, c, m)
	out := outcome{Answers: fenced}.Join(c.park(m, w, j.Request, protocols))

	switch c.state {
	case PreparingRebalance:
		return out.Join(s.maybeEndJoin(now, c))
	case CompletingRebalance:
		// The leader may have the old id already, and would assign to that.
		return out.Join(s.prepare(now, c, "a static member has been replaced"))
	case Stable:
		if c.choose() != c.protocol {
			return out.Join(s.prepare(now, c, "a static member has come back with other protocols"))
		}
	case Empty, Dead:
		panic("group: a static member in a group without members")
	}
	return out.Join(s.resume(now, c, m, j, resume{before: before, leader: leaderBefore, fenced: fenced}))
}

// resume is how a static member was before it came back.
type resume struct {
	before member
	leader string
	fenced []coordinator.Answer
}

// resume lets a static member go on in the running generation, without a
// rebalance. Its new id must be durable first.
func (s *Groups) resume(now time.Time, c *classic, m *member, j Join, was resume) outcome {
	w, r := m.joining, j.Request
	c.joined--
	m.joining = nil
	resp := joinResponse(c, m, r)
	if r.Version >= joinSkipsAssignor {
		resp.SkipAssignment = m.id == c.leader
	} else {
		// An older leader would assign, and nobody would hear of it. It does not
		// where another is named: its own old id.
		resp.LeaderID, resp.Members = was.leader, nil
	}
	out := answer(w, resp)
	out.Records = append(out.Records, groupRecord(c))
	out.Failed = func(err error) outcome {
		s.due.Cancel(sessionOf(c, m.id))
		c.count(m, -1)
		c.rename(m, was.before.id)
		m.client, m.protocols = was.before.client, was.before.protocols
		m.rebalanceTimeout, m.sessionTimeout = was.before.rebalanceTimeout, was.before.sessionTimeout
		c.count(m, +1)
		s.renew(now, c, m)
		return outcome{Answers: was.fenced}.Join(answer(w, joinError(r, "", coordinator.CodeOf(err))))
	}
	c.subscribe()
	s.settle(now, c.id)
	return out
}
