package group

import (
	"bytes"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
)

// syncNamesProtocol is the version of SyncGroup from which a member must say
// which protocol it believes in (KIP-559).
const syncNamesProtocol = 5

// Sync gives a member its assignment: at once, or when the leader brings it.
func (s *Groups) Sync(now time.Time, w *waiter, r *kmsg.SyncGroupRequest) outcome {
	if c := s.consumersOf(r.Group, Consumer); c != nil {
		return answer(w, c.sync(now, r))
	}
	c := s.classicOf(r.Group)
	if code := checkSync(c, r); code != nil {
		return answer(w, syncError(r, code))
	}
	m := c.byID[r.MemberID]
	switch c.state {
	case PreparingRebalance:
		return answer(w, syncError(r, kerr.RebalanceInProgress))
	case CompletingRebalance:
		return s.syncCompleting(now, c, m, w, r)
	case Stable:
		s.synced(c, m)
		s.renew(now, c, m)
		return answer(w, syncResponse(c, m))
	case Empty, Dead:
	}
	return answer(w, syncError(r, kerr.UnknownMemberID))
}

func checkSync(c *classic, r *kmsg.SyncGroupRequest) *kerr.Error {
	switch {
	case r.Version >= syncNamesProtocol && (r.ProtocolType == nil || r.Protocol == nil):
		return kerr.InconsistentGroupProtocol
	case r.Group == "":
		return kerr.InvalidGroupID
	case c == nil:
		return kerr.UnknownMemberID
	}
	if code := c.check(r.MemberID, r.InstanceID); code != nil {
		return code
	}
	switch {
	case r.Generation != c.generation:
		return kerr.IllegalGeneration
	case r.ProtocolType != nil && *r.ProtocolType != c.protocolType,
		r.Protocol != nil && *r.Protocol != c.protocol:
		return kerr.InconsistentGroupProtocol
	}
	return nil
}

// synced notes that a member has asked; once all have, none can be late.
func (s *Groups) synced(c *classic, m *member) {
	delete(c.unsynced, m.id)
	if len(c.unsynced) == 0 {
		s.due.Cancel(deadlineKey{kind: syncEnds, group: c.id})
	}
}

func (s *Groups) syncCompleting(now time.Time, c *classic, m *member, w *waiter, r *kmsg.SyncGroupRequest) outcome {
	var out outcome
	if m.syncing != nil { // asked twice: the first has been given up
		out = answer(m.syncing, m.syncing.Fail(kerr.RebalanceInProgress))
	}
	m.syncing = w
	s.synced(c, m)
	if m.id != c.leader {
		return out
	}
	return out.Join(s.assign(now, c, r.GroupAssignment))
}

// assign makes the leader's assignments the group's, once they are durable.
func (s *Groups) assign(now time.Time, c *classic, assignments []kmsg.SyncGroupRequestGroupAssignment) outcome {
	for _, m := range c.members {
		m.assignment = []byte{} // who was forgotten has nothing to do
	}
	for _, a := range assignments {
		if m := c.byID[a.MemberID]; m != nil {
			m.assignment = bytes.Clone(a.MemberAssignment)
		}
	}
	s.become(now, c, Stable, "the leader has assigned")
	out := outcome{Records: []coordinator.Record{groupRecord(c)}}
	var waiting []*waiter
	for _, m := range c.members {
		if m.syncing == nil {
			continue
		}
		waiting = append(waiting, m.syncing)
		out.Answers = append(out.Answers, coordinator.Answer{Waiter: m.syncing, Response: syncResponse(c, m)})
		m.syncing = nil
		s.renew(now, c, m)
	}
	out.Failed = func(err error) outcome {
		var failed outcome
		for _, w := range waiting {
			failed = failed.Join(answer(w, w.Fail(err)))
		}
		for _, m := range c.members {
			m.assignment = nil
		}
		return failed.Join(s.prepare(now, c, "the assignment could not be written"))
	}
	return out
}

func syncResponse(c *classic, m *member) *kmsg.SyncGroupResponse {
	resp := kmsg.NewPtrSyncGroupResponse()
	protocolType, name := c.protocolType, c.protocol
	resp.ProtocolType, resp.Protocol = &protocolType, &name
	resp.MemberAssignment = m.assignment
	return resp
}

func syncError(r *kmsg.SyncGroupRequest, code *kerr.Error) *kmsg.SyncGroupResponse {
	resp := r.ResponseKind().(*kmsg.SyncGroupResponse)
	resp.ErrorCode = code.Code
	resp.MemberAssignment = []byte{}
	return resp
}
