package group

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
)

// Join is a JoinGroup request, and what the machine cannot make itself.
type Join struct {
	Client  Client
	Request *kmsg.JoinGroupRequest
	// Unique goes into the id of a member that has none yet.
	Unique string
}

// Versions of JoinGroup that differ in what the coordinator does.
const (
	joinNeedsID       = 4 // a member must come back with its id (KIP-394)
	joinNullProtocol  = 7 // no protocol is null, not ""
	joinSkipsAssignor = 9 // a static leader that comes back need not assign (KIP-814)
)

// Join has a member join, or rejoin.
func (s *Groups) Join(now time.Time, w *waiter, j Join) outcome {
	r := j.Request
	if code := s.checkJoin(r); code != nil {
		return answer(w, joinError(r, r.MemberID, code))
	}
	c := s.classicOf(r.Group)
	if c != nil {
		return s.joinGroup(now, c, w, j)
	}
	if g := s.groups[r.Group]; g != nil {
		return s.joinManaged(now, g, w, j)
	}
	if r.MemberID != "" {
		return answer(w, joinError(r, r.MemberID, kerr.UnknownMemberID))
	}
	if r.ProtocolType == "" || len(r.Protocols) == 0 {
		return answer(w, joinError(r, "", kerr.InconsistentGroupProtocol))
	}
	g, code := s.create(now, r.Group)
	if code != nil {
		return answer(w, joinError(r, "", code))
	}
	out := s.joinGroup(now, g.classic, w, j)
	// That the group exists is durable before the member hears of it, as in
	// Kafka: tools see it, and its id cannot be lost to another coordinator.
	out.Records = append(out.Records, groupRecord(g.classic))
	out.Failed = func(err error) outcome {
		s.dropClassic(g)
		return answer(w, joinError(r, "", coordinator.CodeOf(err)))
	}
	return out
}

// checkJoin is what needs no group to be wrong.
func (s *Groups) checkJoin(r *kmsg.JoinGroupRequest) *kerr.Error {
	session := millis(r.SessionTimeoutMillis)
	switch {
	case r.Group == "" || len(r.Group) > stringBytesMax:
		return kerr.InvalidGroupID
	case session < s.config.SessionTimeoutMin || session > s.config.SessionTimeoutMax:
		return kerr.InvalidSessionTimeout
	case len(text(r.InstanceID)) > stringBytesMax-uniqueBytesMax || len(r.ProtocolType) > stringBytesMax:
		return kerr.InvalidRequest
	}
	for _, p := range r.Protocols {
		if len(p.Name) > stringBytesMax {
			return kerr.InvalidRequest
		}
	}
	return nil
}

// joinGroup has a member join a group that is there.
func (s *Groups) joinGroup(now time.Time, c *classic, w *waiter, j Join) outcome {
	r := j.Request
	protocols := protocolsOf(r)
	switch {
	case !s.hasRoom(c, r, protocols):
		return answer(w, joinError(r, "", kerr.GroupMaxSizeReached))
	case !c.supports(r.ProtocolType, protocols):
		return answer(w, joinError(r, r.MemberID, kerr.InconsistentGroupProtocol))
	case r.MemberID != "":
		return s.rejoin(now, c, w, j, protocols)
	case text(r.InstanceID) != "":
		if m := c.static[*r.InstanceID]; m != nil {
			return s.replaceStatic(now, c, m, w, j, protocols)
		}
		return s.enter(now, c, newMemberID(*r.InstanceID, j.Unique), w, j, protocols)
	case r.Version >= joinNeedsID:
		return s.handOutID(now, c, w, j)
	}
	return s.enter(now, c, newMemberID(j.Client.ID, j.Unique), w, j, protocols)
}

// hasRoom reports whether the member may be in the group: Kafka's rule, and the
// limits of ours.
func (s *Groups) hasRoom(c *classic, r *kmsg.JoinGroupRequest, protocols []protocol) bool {
	m := c.byID[r.MemberID]
	if m == nil && text(r.InstanceID) != "" && r.MemberID == "" {
		m = c.static[*r.InstanceID]
	}
	bytes := c.protocolBytes + bytesOf(protocols)
	if m != nil {
		bytes -= m.protocolBytes()
	}
	if bytes > protocolBytesMax || len(c.pending) >= pendingMembersMax && r.MemberID == "" {
		return false
	}
	switch c.state {
	case PreparingRebalance:
		// Those who do not rejoin leave: only who has joined counts.
		return m != nil && m.joining != nil || c.joined < s.config.MembersMax
	case CompletingRebalance, Stable:
		return m != nil || len(c.members) < s.config.MembersMax
	case Empty, Dead:
	}
	return true
}

// uniqueBytesMax is the room in a member id for what makes it unique.
const uniqueBytesMax = 64

// newMemberID is an id as Kafka makes them: readable, and unique.
func newMemberID(prefix, unique string) string {
	prefix = prefix[:min(len(prefix), stringBytesMax-uniqueBytesMax)]
	return strings.ToValidUTF8(prefix, "") + "-" + unique
}

// handOutID gives a new dynamic member its id, to come back with: a client that
// gave up on a slow rebalance, and tries again, would otherwise leave a member
// behind each time (KIP-394).
func (s *Groups) handOutID(now time.Time, c *classic, w *waiter, j Join) outcome {
	id := newMemberID(j.Client.ID, j.Unique)
	c.pending[id] = struct{}{}
	s.due.Set(sessionOf(c, id), now.Add(millis(j.Request.SessionTimeoutMillis)))
	return answer(w, joinError(j.Request, id, kerr.MemberIDRequired))
}

// enter makes a new member.
func (s *Groups) enter(now time.Time, c *classic, id string, w *waiter, j Join, protocols []protocol) outcome {
	m := &member{
		id: id, instance: text(j.Request.InstanceID), client: j.Client,
		protocols: protocols, joining: w, fresh: true,
	}
	m.setTimeouts(j.Request)
	if c.state == PreparingRebalance && c.previous == Empty {
		c.extend = true
	}
	if len(c.members) == 0 {
		c.protocolType = j.Request.ProtocolType
	}
	c.add(m)
	s.due.Set(sessionOf(c, id), now.Add(newMemberTimeout))
	s.note(now, c.id, m.causes(history.Joined, ""))
	return s.rebalance(now, c, "a member has joined")
}

func (m *member) setTimeouts(r *kmsg.JoinGroupRequest) {
	m.sessionTimeout = millis(r.SessionTimeoutMillis)
	m.rebalanceTimeout = millis(r.RebalanceTimeoutMillis)
	if r.Version < 1 || r.RebalanceTimeoutMillis < 0 {
		m.rebalanceTimeout = m.sessionTimeout
	}
}

// rejoin is a join by somebody who has an id.
func (s *Groups) rejoin(now time.Time, c *classic, w *waiter, j Join, protocols []protocol) outcome {
	r := j.Request
	if _, ok := c.pending[r.MemberID]; ok {
		if text(r.InstanceID) != "" { // ids are handed out to dynamic members only
			return answer(w, joinError(r, r.MemberID, kerr.InvalidRequest))
		}
		return s.enter(now, c, r.MemberID, w, j, protocols)
	}
	if code := c.check(r.MemberID, r.InstanceID); code != nil {
		return answer(w, joinError(r, r.MemberID, code))
	}
	m := c.byID[r.MemberID]
	changed := !m.matches(protocols)
	switch c.state {
	case PreparingRebalance:
		return s.update(now, c, m, w, r, protocols, "a member has rejoined")
	case CompletingRebalance:
		if changed {
			return s.update(now, c, m, w, r, protocols, "a member has rejoined with other metadata")
		}
		// The response was lost: here it is again.
		return answer(w, joinResponse(c, m, r))
	case Stable:
		// The leader rejoins where it has seen that topics have changed.
		if m.id == c.leader || changed {
			return s.update(now, c, m, w, r, protocols, "a member has rejoined")
		}
		return answer(w, joinResponse(c, m, r))
	case Empty, Dead:
	}
	return answer(w, joinError(r, r.MemberID, kerr.UnknownMemberID))
}

// update gives a member that joins again its new protocols.
func (s *Groups) update(now time.Time, c *classic, m *member, w *waiter, r *kmsg.JoinGroupRequest, protocols []protocol, reason string) outcome {
	if c.state != PreparingRebalance {
		s.note(now, c.id, s.whyRejoined(c, m, r, protocols))
	}
	if !m.fresh {
		s.historyOf(c.id).Stop(now)
	}
	out := c.park(m, w, r, protocols)
	return out.Join(s.rebalance(now, c, reason))
}

// park has a member wait in the join phase. A request that it waits with
// already is answered: its connection may have others in line behind it.
func (c *classic) park(m *member, w *waiter, r *kmsg.JoinGroupRequest, protocols []protocol) outcome {
	var out outcome
	if m.joining != nil {
		out = answer(m.joining, m.joining.Fail(kerr.RebalanceInProgress))
	}
	c.count(m, -1)
	m.protocols, m.joining = protocols, w
	m.setTimeouts(r)
	c.count(m, +1)
	return out
}

// joinError is the response to a member that could not join.
func joinError(r *kmsg.JoinGroupRequest, id string, code *kerr.Error) *kmsg.JoinGroupResponse {
	resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
	resp.ErrorCode, resp.MemberID, resp.Generation = code.Code, id, noGeneration
	if r.Version < joinNullProtocol {
		resp.Protocol = new(string)
	}
	return resp
}

// joinResponse is the response to a member of the current generation.
func joinResponse(c *classic, m *member, r *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	resp := kmsg.NewPtrJoinGroupResponse()
	if r != nil {
		resp = r.ResponseKind().(*kmsg.JoinGroupResponse)
	}
	resp.Generation, resp.MemberID, resp.LeaderID = c.generation, m.id, c.leader
	protocolType, name := c.protocolType, c.protocol
	resp.ProtocolType, resp.Protocol = &protocolType, &name
	if m.id == c.leader {
		resp.Members = memberList(c)
	}
	return resp
}

// memberList is what the leader assigns from.
func memberList(c *classic) []kmsg.JoinGroupResponseMember {
	list := make([]kmsg.JoinGroupResponseMember, len(c.members))
	for i, m := range c.members {
		list[i] = kmsg.NewJoinGroupResponseMember()
		list[i].MemberID, list[i].InstanceID = m.id, instancePointer(m.instance)
		list[i].ProtocolMetadata = m.metadata(c.protocol)
	}
	return list
}

func millis(n int32) time.Duration { return time.Duration(n) * time.Millisecond }

var _ coordinator.Machine = (*Groups)(nil)
