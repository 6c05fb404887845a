package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
)

// Members of the classic protocol in a consumer group. Their generation is their epoch. None of them
// is told that it leads, so none assigns. JoinGroup does what a heartbeat does for the others,
// SyncGroup hands out the result, and Heartbeat says when to join again.

// join answers at once, since nobody waits for anybody.
func (c *consumers) join(now time.Time, w *waiter, j Join) outcome {
	r, id := j.Request, j.Request.MemberID
	said := member{instance: text(r.InstanceID), client: j.Client, protocols: protocolsOf(r)}
	said.setTimeouts(r)
	p, claim, ok := c.s.classicProfile(&said)
	if !ok || r.ProtocolType != consumerProtocol || !slices.ContainsFunc(p.protocols, func(p protocol) bool { return c.support[p.name] >= c.classics }) {
		return answer(w, joinError(r, id, kerr.InconsistentGroupProtocol))
	}
	if id == "" {
		id = newMemberID(cmp.Or(p.instance, j.Client.ID), j.Unique)
	}
	was, err := c.place(id, p.instance)
	if r.MemberID != "" && p.instance != "" {
		was, err = c.member(id, p.instance)
	}
	switch {
	case err != nil:
		return answer(w, joinError(r, r.MemberID, coordinator.CodeOf(err)))
	case len(id) > stringBytesMax:
		return answer(w, joinError(r, "", kerr.UnknownMemberID))
	case r.MemberID == "" && p.instance == "" && r.Version >= joinNeedsID:
		return answer(w, joinError(r, id, kerr.MemberIDRequired))
	}
	if was == nil || was.id != id {
		claim.owned = holdings{}
	}
	return c.enrol(now, id, was, &p).AndThen(func() outcome {
		m := c.members[id]
		c.renew(now, m)
		// The assignment is not put off: the member would stop for a second join.
		return c.follow(now, m, claim.owned, 0).AndThen(func() outcome {
			m.asked = true // to sync
			c.s.due.Set(c.deadline(joinEnds, m), now.Add(m.rebalanceTimeout))
			resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
			resp.MemberID, resp.Generation, resp.ProtocolType, resp.Protocol = id, m.epoch, new(consumerProtocol), new(m.protocols[0].name)
			return answer(w, resp)
		})
	}).OrFail(w)
}

// classicMember finds the sender of a SyncGroup or Heartbeat.
func (c *consumers) classicMember(id string, instance *string, generation int32) (*consumer, *kerr.Error) {
	switch m, err := c.member(id, text(instance)); {
	case err != nil:
		return nil, coordinator.CodeOf(err)
	case !m.classic():
		return nil, kerr.UnknownMemberID
	case m.epoch != generation:
		return nil, kerr.IllegalGeneration
	default:
		return m, nil
	}
}

func (c *consumers) sync(now time.Time, r *kmsg.SyncGroupRequest) *kmsg.SyncGroupResponse {
	m, code := c.classicMember(r.MemberID, r.InstanceID, r.Generation)
	switch {
	case code != nil:
		return syncError(r, code)
	case r.ProtocolType != nil && *r.ProtocolType != consumerProtocol,
		r.Protocol != nil && !slices.ContainsFunc(m.protocols, func(p protocol) bool { return p.name == *r.Protocol }):
		return syncError(r, kerr.InconsistentGroupProtocol)
	case m.epoch < c.assignmentEpoch && m.state != unrevoked:
		return syncError(r, kerr.RebalanceInProgress)
	}
	m.asked = false
	c.s.due.Cancel(c.deadline(joinEnds, m))
	c.renew(now, m)
	resp := r.ResponseKind().(*kmsg.SyncGroupResponse)
	resp.ProtocolType, resp.Protocol, resp.MemberAssignment = r.ProtocolType, r.Protocol, c.s.classicAssignment(m)
	return resp
}

func (c *consumers) heartbeat(now time.Time, w *waiter, r *kmsg.HeartbeatRequest) outcome {
	m, code := c.classicMember(r.MemberID, r.InstanceID, r.Generation)
	if code != nil {
		return answer(w, heartbeatResponse(r, code))
	}
	c.renew(now, m)
	if out := c.downgrade(now); len(out.Records) > 0 {
		out.Failed = func(error) outcome { return answer(w, heartbeatResponse(r, nil)) }
		return out.AndThen(func() outcome { return c.s.Heartbeat(now, w, r) })
	}
	return c.refresh(now).AndThen(func() outcome {
		// It rejoins once for all partitions that it waits for, since it may stop for each join.
		released := m.state == unreleased && c.advance(m, nil).state != unreleased
		if m.epoch == c.epoch && m.state != unrevoked && !released {
			return answer(w, heartbeatResponse(r, nil))
		}
		if !m.asked {
			m.asked = true
			c.s.due.Set(c.deadline(joinEnds, m), now.Add(m.rebalanceTimeout))
		}
		return answer(w, heartbeatResponse(r, kerr.RebalanceInProgress))
	}).OrFail(w)
}

// leaveGroup removes members of either protocol: administrators use it too.
func (c *consumers) leaveGroup(now time.Time, w *waiter, r *kmsg.LeaveGroupRequest) outcome {
	var out outcome
	gone := make(map[*consumer]bool)
	resp := eachLeaving(r, func(l kmsg.LeaveGroupRequestMember) *kerr.Error {
		id := l.MemberID
		if m := c.static[text(l.InstanceID)]; m != nil && id == "" {
			id = m.id
		}
		m, err := c.member(id, text(l.InstanceID))
		if err != nil {
			return coordinator.CodeOf(err)
		}
		if !gone[m] {
			gone[m] = true
			out = out.AndThen(func() outcome { return c.remove(now, now, m, m.causes(whyLeft(l), text(l.Reason))) })
		}
		return nil
	})
	return out.AndThen(func() outcome { return c.downgradeAndAnswer(now, w, resp) }).OrFail(w)
}
