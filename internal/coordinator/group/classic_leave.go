package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/history"
)

// leaveNamesMembers is the first version of LeaveGroup in which several members may leave at once, static ones by
// instance id (KIP-345).
const leaveNamesMembers = 3

// Leave removes members from a group, without waiting for their sessions to time out.
func (s *Groups) Leave(now time.Time, w *waiter, r *kmsg.LeaveGroupRequest) outcome {
	if r.Group == "" {
		return answer(w, leaveError(r, kerr.InvalidGroupID))
	}
	if c := s.consumerGroupOf(r.Group, Consumer); c != nil {
		return c.leaveGroup(now, w, r)
	}
	c := s.classicOf(r.Group)
	var out outcome
	left := false
	resp := forEachLeaving(r, func(l kmsg.LeaveGroupRequestMember) *kerr.Error {
		if c == nil {
			return kerr.UnknownMemberID
		}
		removal, code := s.leave(now, c, l)
		out = out.Join(removal)
		left = left || code == nil
		return code
	})
	if left {
		out = out.Join(s.afterRemoval(now, c, "a member has left"))
	}
	return out.Join(answer(w, resp))
}

// forEachLeaving answers a request of any version by calling leave for each of its members.
func forEachLeaving(r *kmsg.LeaveGroupRequest, leave func(kmsg.LeaveGroupRequestMember) *kerr.Error) *kmsg.LeaveGroupResponse {
	resp := r.ResponseKind().(*kmsg.LeaveGroupResponse)
	if r.Version < leaveNamesMembers {
		resp.ErrorCode = errorCode(leave(kmsg.LeaveGroupRequestMember{MemberID: r.MemberID}))
		return resp
	}
	for _, l := range r.Members {
		resp.Members = append(resp.Members,
			kmsg.LeaveGroupResponseMember{MemberID: l.MemberID, InstanceID: l.InstanceID, ErrorCode: errorCode(leave(l))})
	}
	return resp
}

// leave removes one member. An administrator names a static member by its instance id alone.
func (s *Groups) leave(now time.Time, c *classicGroup, l kmsg.LeaveGroupRequestMember) (outcome, *kerr.Error) {
	id := l.MemberID
	if m := c.static[text(l.InstanceID)]; m != nil && id == "" {
		id = m.id
	}
	if _, ok := c.pending[id]; ok {
		delete(c.pending, id)
		s.reserve(c) // shrinks the group's memory reservation
		s.deadlines.Cancel(sessionKey(c, id))
		if c.state != Empty {
			s.recordChange(now, c.id, history.Change{Cause: history.Left, Member: id, Detail: text(l.Reason)})
		}
		return outcome{}, nil
	}
	if code := c.checkMember(id, l.InstanceID); code != nil {
		return outcome{}, code
	}
	m := c.byID[id]
	out := s.removeClassicMember(c, m)
	s.recordRemoval(now, now, c, m.change(whyLeft(l), text(l.Reason)))
	return out, nil
}

func leaveError(r *kmsg.LeaveGroupRequest, code *kerr.Error) *kmsg.LeaveGroupResponse {
	resp := r.ResponseKind().(*kmsg.LeaveGroupResponse)
	resp.ErrorCode = code.Code
	return resp
}
