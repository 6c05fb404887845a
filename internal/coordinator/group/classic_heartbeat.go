package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Heartbeat keeps a member's session alive, and tells it of a rebalance.
func (s *Groups) Heartbeat(now time.Time, w *waiter, r *kmsg.HeartbeatRequest) outcome {
	if c := s.consumersOf(r.Group, Consumer); c != nil {
		return c.heartbeat(now, w, r)
	}
	return answer(w, heartbeatResponse(r, s.heartbeat(now, r)))
}

func (s *Groups) heartbeat(now time.Time, r *kmsg.HeartbeatRequest) *kerr.Error {
	if r.Group == "" {
		return kerr.InvalidGroupID
	}
	c := s.classicOf(r.Group)
	if c == nil {
		return kerr.UnknownMemberID
	}
	if code := c.check(r.MemberID, r.InstanceID); code != nil {
		return code
	}
	if r.Generation != c.generation {
		return kerr.IllegalGeneration
	}
	s.renew(now, c, c.byID[r.MemberID])
	if c.state == PreparingRebalance {
		return kerr.RebalanceInProgress
	}
	// Members beat from their join response on, while others still sync.
	return nil
}

// heard renews a member's session at a sign of life that is no heartbeat. Between the join
// phase and its assignment a member has none.
func (s *Groups) heard(now time.Time, c *classic, id string) {
	if m := c.byID[id]; m != nil && (c.state == Stable || c.state == PreparingRebalance) {
		s.renew(now, c, m)
	}
}

func heartbeatResponse(r *kmsg.HeartbeatRequest, code *kerr.Error) *kmsg.HeartbeatResponse {
	resp := r.ResponseKind().(*kmsg.HeartbeatResponse)
	resp.ErrorCode = numberOf(code)
	return resp
}

// numberOf is an error as it goes over the wire; nil is none.
func numberOf(code *kerr.Error) int16 {
	if code == nil {
		return 0
	}
	return code.Code
}
