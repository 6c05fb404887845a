package group

import (
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/history"
)

// A classic group stands still as a whole: from the moment at which its first member stops to
// rejoin, or was last heard of, until all have their assignment.

func (m *member) causes(cause history.Cause, detail string) history.Change {
	return by(cause, m.id, m.instance, m.client, detail)
}

// noteGone remembers a member that has been removed, and has read nothing since a time.
func (s *Groups) noteGone(now, since time.Time, c *classic, change history.Change) {
	s.note(now, c.id, change)
	s.historyOf(c.id).Stop(since)
}

// whyRejoined finds out why a member begins a rebalance. Only some clients say so.
func (s *Groups) whyRejoined(c *classic, m *member, r *kmsg.JoinGroupRequest, protocols []protocol) history.Change {
	if c.protocolType != consumerProtocol {
		return m.causes(history.Rejoined, text(r.Reason))
	}
	before, after := make(map[string]struct{}), make(map[string]struct{})
	if addSubscription(before, m.protocols[0].metadata) && addSubscription(after, protocols[0].metadata) && !maps.Equal(before, after) {
		return m.causes(history.SubscriptionChanged, text(r.Reason))
	}
	if change, ok := s.shapesOf(maps.Keys(c.subscribed)).since(c.shapes); ok {
		return change
	}
	return m.causes(history.Rejoined, text(r.Reason))
}

// whyLeft goes by the words of Java's consumer, which leaves by itself after max.poll.interval.ms
// (KIP-800).
func whyLeft(l kmsg.LeaveGroupRequestMember) history.Cause {
	switch reason := text(l.Reason); {
	case l.MemberID == "" || strings.Contains(reason, "removed by an admin"):
		return history.Removed
	case strings.Contains(reason, "poll timeout"):
		return history.PollIntervalPassed
	}
	return history.Left
}
