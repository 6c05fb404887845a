package group

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/history"
)

// Join is a JoinGroup request with the inputs that a pure state machine cannot produce.
type Join struct {
	Client  Client
	Request *kmsg.JoinGroupRequest
	// Unique is the random part of the id for a member that has none yet.
	Unique string
}

// Versions of JoinGroup that differ in what the coordinator does.
const (
	joinNeedsID       = 4 // a member must come back with its id (KIP-394)
	joinNullProtocol  = 7 // no protocol is null, not ""
	joinSkipsAssignor = 9 // a static leader that comes back need not assign (KIP-814)
)

// Join lets a member join or rejoin a group.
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
	g := newGroup(r.Group, now)
	s.groups[g.id] = g
	out := s.joinGroup(now, g.classic, w, j)
	// As in Kafka, the new group is committed before the member gets its response: tools then see it, and it survives
	// a change of coordinator.
	out.Records = append(out.Records, groupRecord(g.classic))
	out.Failed = func(err error) outcome {
		s.dropClassic(g)
		return answer(w, joinError(r, "", memberCodeOf(err)))
	}
	return out
}

// checkJoin makes the checks that do not depend on the group.
func (s *Groups) checkJoin(r *kmsg.JoinGroupRequest) *kerr.Error {
	session := millis(r.SessionTimeoutMillis)
	switch {
	case r.Group == "" || len(r.Group) > stringBytesMax:
		return kerr.InvalidGroupID
	case session < s.config.SessionTimeoutMin || session > s.config.SessionTimeoutMax:
		return kerr.InvalidSessionTimeout
	case len(text(r.InstanceID)) > stringBytesMax || len(r.ProtocolType) > stringBytesMax:
		return kerr.UnknownServerError // Kafka's JoinGroup has no INVALID_REQUEST
	}
	for _, p := range r.Protocols {
		if len(p.Name) > stringBytesMax {
			return kerr.UnknownServerError
		}
	}
	return nil
}

// joinGroup lets a member join an existing classic group.
func (s *Groups) joinGroup(now time.Time, c *classicGroup, w *waiter, j Join) outcome {
	r := j.Request
	protocols := protocolsOf(r)
	defer s.reserve(c) // accounts for the memory that the group uses after the join
	switch {
	case !s.hasRoom(c, r, protocols):
		return answer(w, joinError(r, "", kerr.GroupMaxSizeReached))
	case !s.hasMemory(c, j, protocols):
		return answer(w, joinError(r, r.MemberID, kerr.GroupMaxSizeReached))
	case !c.supports(r.ProtocolType, protocols):
		return answer(w, joinError(r, r.MemberID, kerr.InconsistentGroupProtocol))
	case r.MemberID != "":
		return s.rejoin(now, c, w, j, protocols)
	case text(r.InstanceID) != "":
		if m := c.static[*r.InstanceID]; m != nil {
			return s.replaceStatic(now, c, m, w, j, protocols)
		}
		return s.addClassicMember(now, c, newMemberID(*r.InstanceID, j.Unique), w, j, protocols)
	case r.Version >= joinNeedsID:
		return s.issueMemberID(now, c, w, j)
	}
	return s.addClassicMember(now, c, newMemberID(j.Client.ID, j.Unique), w, j, protocols)
}

// sender returns the member that a JoinGroup is from or that it replaces, or nil.
func (c *classicGroup) sender(r *kmsg.JoinGroupRequest) *classicMember {
	if r.MemberID == "" {
		return c.static[text(r.InstanceID)]
	}
	return c.byID[r.MemberID]
}

// hasRoom reports whether a member fits into the group, by group.max.size and by chronik's own limits.
func (s *Groups) hasRoom(c *classicGroup, r *kmsg.JoinGroupRequest, protocols []protocol) bool {
	m := c.sender(r)
	bytes := c.protocolBytes + bytesOf(protocols)
	if m != nil {
		bytes -= m.protocolBytes()
	}
	if bytes > protocolBytesMax || len(c.pending) >= pendingMembersMax && r.MemberID == "" {
		return false
	}
	switch c.state {
	case PreparingRebalance:
		// Members that do not rejoin are removed, so only those that have joined count.
		return m != nil && m.joining != nil || c.joined < s.config.MembersMax
	case CompletingRebalance, Stable:
		return m != nil || len(c.members) < s.config.MembersMax
	case Empty, Dead:
	}
	return true
}

// newMemberID returns a member id in Kafka's form: a readable prefix and a random suffix.
func newMemberID(prefix, unique string) string {
	const prefixBytesMax = 255
	prefix = prefix[:min(len(prefix), prefixBytesMax)]
	return strings.ToValidUTF8(prefix, "") + "-" + unique
}

// issueMemberID gives a new dynamic member an id to join with (KIP-394). Otherwise a client that times out in a slow
// rebalance and retries would leave a member behind each time.
func (s *Groups) issueMemberID(now time.Time, c *classicGroup, w *waiter, j Join) outcome {
	id := newMemberID(j.Client.ID, j.Unique)
	c.pending[id] = struct{}{}
	s.deadlines.SetTimeout(sessionKey(c, id), now, millis(j.Request.SessionTimeoutMillis))
	return answer(w, joinError(j.Request, id, kerr.MemberIDRequired))
}

// addClassicMember adds a new member, and starts a rebalance.
func (s *Groups) addClassicMember(now time.Time, c *classicGroup, id string, w *waiter, j Join, protocols []protocol) outcome {
	m := &classicMember{
		id: id, instance: text(j.Request.InstanceID), client: j.Client,
		protocols: protocols, joining: w, isNew: true,
	}
	m.setTimeouts(j.Request)
	if c.state == PreparingRebalance && c.previous == Empty {
		c.joinedInDelay = true
	}
	if len(c.members) == 0 {
		c.protocolType = j.Request.ProtocolType
	}
	c.add(m)
	s.deadlines.SetTimeout(sessionKey(c, id), now, newMemberTimeout)
	s.recordChange(now, c.id, m.change(history.Joined, ""))
	return s.rebalance(now, c, "a member has joined")
}

func (m *classicMember) setTimeouts(r *kmsg.JoinGroupRequest) {
	m.sessionTimeout = millis(r.SessionTimeoutMillis)
	m.rebalanceTimeout = millis(r.RebalanceTimeoutMillis)
	if r.Version < 1 || r.RebalanceTimeoutMillis < 0 {
		m.rebalanceTimeout = m.sessionTimeout
	}
}

// rejoin handles a JoinGroup that has a member id.
func (s *Groups) rejoin(now time.Time, c *classicGroup, w *waiter, j Join, protocols []protocol) outcome {
	r := j.Request
	if _, ok := c.pending[r.MemberID]; ok {
		if text(r.InstanceID) != "" { // ids are handed out to dynamic members only
			return answer(w, joinError(r, r.MemberID, kerr.UnknownServerError))
		}
		return s.addClassicMember(now, c, r.MemberID, w, j, protocols)
	}
	if code := c.checkMember(r.MemberID, r.InstanceID); code != nil {
		return answer(w, joinError(r, r.MemberID, code))
	}
	m := c.byID[r.MemberID]
	changed := !m.matches(protocols)
	switch c.state {
	case PreparingRebalance:
		return s.updateClassicMember(now, c, m, w, r, protocols, "a member has rejoined")
	case CompletingRebalance:
		if changed {
			return s.updateClassicMember(now, c, m, w, r, protocols, "a member has rejoined with other metadata")
		}
		// The member has missed the response, so it gets it again.
		return answer(w, joinResponse(c, m, r))
	case Stable:
		// The leader rejoins when it has seen that topics have changed.
		if m.id == c.leader || changed {
			return s.updateClassicMember(now, c, m, w, r, protocols, "a member has rejoined")
		}
		return answer(w, joinResponse(c, m, r))
	case Empty, Dead:
	}
	return answer(w, joinError(r, r.MemberID, kerr.UnknownMemberID))
}

// updateClassicMember stores the protocols of a member that rejoins, and starts or continues a rebalance.
func (s *Groups) updateClassicMember(
	now time.Time, c *classicGroup, m *classicMember, w *waiter, r *kmsg.JoinGroupRequest, protocols []protocol, reason string,
) outcome {
	if c.state != PreparingRebalance {
		s.recordChange(now, c.id, s.whyRejoined(c, m, r, protocols))
	}
	if !m.isNew {
		s.historyOf(c.id).BeginStandstill(now) // the history counts from here how long partitions have no consumer
	}
	out := c.awaitJoin(m, w, r, protocols)
	return out.Join(s.rebalance(now, c, reason))
}

// awaitJoin makes a member wait in the join phase. An earlier JoinGroup of it that still waits is answered, since other
// requests may be queued behind that on its connection.
func (c *classicGroup) awaitJoin(m *classicMember, w *waiter, r *kmsg.JoinGroupRequest, protocols []protocol) outcome {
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

// joinResponse returns the response for a member of the current generation. r is nil if the request's version is set
// later.
func joinResponse(c *classicGroup, m *classicMember, r *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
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

// memberList returns the members and their subscriptions, for the leader to assign from.
func memberList(c *classicGroup) []kmsg.JoinGroupResponseMember {
	list := make([]kmsg.JoinGroupResponseMember, len(c.members))
	for i, m := range c.members {
		list[i] = kmsg.NewJoinGroupResponseMember()
		list[i].MemberID, list[i].InstanceID = m.id, nullIfEmpty(m.instance)
		list[i].ProtocolMetadata = m.metadata(c.protocol)
	}
	return list
}

func millis(n int32) time.Duration { return time.Duration(n) * time.Millisecond }
