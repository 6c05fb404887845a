package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
)

// This file serves members of the classic protocol in a consumer group. Their generation is their member epoch. None
// of them is named as the leader, so none assigns. JoinGroup does what a heartbeat does for the other members,
// SyncGroup returns the result, and Heartbeat says when to rejoin.

// classicJoin handles a classic member's JoinGroup. It answers at once, since there is no join phase to wait for.
func (c *consumerGroup) classicJoin(now time.Time, w *waiter, j Join) outcome {
	r, id := j.Request, j.Request.MemberID
	if v := &c.s.settingsOf(c.id).Consumer; !v.Upgrade && !v.Downgrade { // group.consumer.migration.policy=disabled
		return answer(w, joinError(r, "", kerr.InconsistentGroupProtocol))
	}
	joiner := classicMember{instance: text(r.InstanceID), client: j.Client, protocols: protocolsOf(r)}
	joiner.setTimeouts(r)
	p, claim, ok := c.s.classicMetadata(&joiner)
	if !ok || r.ProtocolType != consumerProtocol ||
		!slices.ContainsFunc(p.protocols, func(p protocol) bool { return c.support[p.name] >= c.classicCount }) {
		return answer(w, joinError(r, "", kerr.InconsistentGroupProtocol))
	}
	if id == "" {
		id = newMemberID(cmp.Or(p.instance, j.Client.ID), j.Unique)
	}
	was, err := c.findReplaced(id, p.instance)
	if r.MemberID != "" && p.instance != "" {
		was, err = c.findMember(id, p.instance)
	}
	switch {
	case err != nil:
		return answer(w, joinError(r, "", coordinator.CodeOf(err)))
	case len(id) > stringBytesMax:
		return answer(w, joinError(r, "", kerr.UnknownMemberID))
	case r.MemberID == "" && p.instance == "" && r.Version >= joinNeedsID:
		return answer(w, joinError(r, id, kerr.MemberIDRequired))
	}
	if was == nil || was.id != id {
		claim.owned = partitionSet{}
	} else {
		p.instance = was.instance
	}
	return c.updateMember(now, id, was, &p).AndThen(func() outcome {
		m := c.members[id]
		c.renewSession(now, m)
		// The assignment interval is ignored: otherwise the member would have to stop for a second join.
		return c.assignAndReconcile(now, m, claim.owned, 0).AndThen(func() outcome {
			m.awaitingRejoin = true // it has to sync next
			c.s.deadlines.SetTimeout(c.deadline(joinDeadline, m.id), now, m.rebalanceTimeout)
			resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
			resp.MemberID, resp.Generation, resp.ProtocolType, resp.Protocol = id, m.epoch, new(consumerProtocol), new(m.protocols[0].name)
			return answer(w, resp)
		})
	}).OrFail(w)
}

// findClassicMember finds the sender of a SyncGroup or Heartbeat.
func (c *consumerGroup) findClassicMember(id string, instance *string, generation int32) (*consumerMember, *kerr.Error) {
	switch m, err := c.findMember(id, text(instance)); {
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

func (c *consumerGroup) classicSync(now time.Time, r *kmsg.SyncGroupRequest) *kmsg.SyncGroupResponse {
	m, code := c.findClassicMember(r.MemberID, r.InstanceID, r.Generation)
	switch {
	case code != nil:
		return syncError(r, code)
	case r.ProtocolType != nil && *r.ProtocolType != consumerProtocol,
		r.Protocol != nil && !slices.ContainsFunc(m.protocols, func(p protocol) bool { return p.name == *r.Protocol }):
		return syncError(r, kerr.InconsistentGroupProtocol)
	case m.epoch < c.assignmentEpoch && m.state != unrevoked:
		return syncError(r, kerr.RebalanceInProgress)
	}
	m.awaitingRejoin = false
	c.s.deadlines.Cancel(c.deadline(joinDeadline, m.id))
	c.renewSession(now, m)
	resp := r.ResponseKind().(*kmsg.SyncGroupResponse)
	resp.ProtocolType, resp.Protocol, resp.MemberAssignment = r.ProtocolType, r.Protocol, c.s.classicAssignment(m)
	return resp
}

func (c *consumerGroup) classicHeartbeat(now time.Time, w *waiter, r *kmsg.HeartbeatRequest) outcome {
	m, code := c.findClassicMember(r.MemberID, r.InstanceID, r.Generation)
	if code != nil {
		return answer(w, heartbeatResponse(r, code))
	}
	c.renewSession(now, m)
	if out := c.downgrade(now); len(out.Records) > 0 {
		out.Failed = func(error) outcome { return answer(w, heartbeatResponse(r, nil)) }
		return out.AndThen(func() outcome { return c.s.Heartbeat(now, w, r) })
	}
	return c.checkTopics(now).AndThen(func() outcome {
		// The member rejoins only when all partitions that it waits for are released, since each join may stop its
		// consumption.
		released := m.state == unreleased && c.nextAssignment(m, nil).state != unreleased
		if m.epoch == c.epoch && m.state != unrevoked && !released {
			return answer(w, heartbeatResponse(r, nil))
		}
		if !m.awaitingRejoin {
			m.awaitingRejoin = true
			c.s.deadlines.SetTimeout(c.deadline(joinDeadline, m.id), now, m.rebalanceTimeout)
		}
		return answer(w, heartbeatResponse(r, kerr.RebalanceInProgress))
	}).OrFail(w)
}

// leaveGroup handles LeaveGroup. It removes members of either protocol, since administrators use it too.
func (c *consumerGroup) leaveGroup(now time.Time, w *waiter, r *kmsg.LeaveGroupRequest) outcome {
	var out outcome
	gone := make(map[*consumerMember]bool)
	resp := forEachLeaving(r, func(l kmsg.LeaveGroupRequestMember) *kerr.Error {
		id := l.MemberID
		if m := c.static[text(l.InstanceID)]; m != nil && id == "" {
			id = m.id
		}
		m, err := c.findMember(id, text(l.InstanceID))
		if err != nil {
			return coordinator.CodeOf(err)
		}
		if !gone[m] {
			gone[m] = true
			out = out.AndThen(func() outcome { return c.remove(now, now, m, m.change(whyLeft(l), text(l.Reason))) })
		}
		return nil
	})
	return out.AndThen(func() outcome { return c.downgradeAndAnswer(now, w, resp) }).OrFail(w)
}
