package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
)

// The runtime counts the memory that records stand for. The members of a classic group take more: the log has only one
// protocol of each, and nothing of those that are still joining.

const (
	// memberOverheadBytes estimates a classic member, or a pending id, without what its client has chosen.
	memberOverheadBytes = 1 << 10
	// protocolOverheadBytes estimates a protocol without its name and metadata.
	protocolOverheadBytes = 128
)

// UseLedger implements coordinator.Reserving.
func (s *Groups) UseLedger(l *coordinator.Ledger) {
	s.ledger, s.historyAllowance, s.saved.Allowance = l, l.NewAllowance(), l.NewAllowance()
}

// WeightOf is coordinator.Options.Weight.
func WeightOf(r coordinator.Record) int {
	switch kind, _ := kindOf(r); kind {
	case historyKey, undo.Kind:
		return 0 // they have allowances, at which the oldest are dropped
	case consumerKeys.target, consumerKeys.current, shareKeys.target, shareKeys.current, streamsTargetKey, streamsCurrentKey:
		return 24 // a partition is four bytes in the record, and an entry of several maps and lists in memory
	}
	return coordinator.UsualWeight
}

// AdmissionOf says when a request is refused for lack of memory: members that join go first.
func AdmissionOf(request kmsg.Request) coordinator.Admission {
	var starts bool
	switch r := request.(type) {
	case *kmsg.JoinGroupRequest:
		starts = r.MemberID == ""
	case *kmsg.ConsumerGroupHeartbeatRequest:
		starts = r.MemberEpoch == joinEpoch
	case *kmsg.ShareGroupHeartbeatRequest:
		starts = r.MemberEpoch == joinEpoch
	case *kmsg.StreamsGroupHeartbeatRequest:
		starts = r.MemberEpoch == joinEpoch
	case *kmsg.OffsetCommitRequest:
		starts = r.Generation < 0
	case *kmsg.LeaveGroupRequest, *kmsg.OffsetDeleteRequest:
		return coordinator.Always
	}
	if starts {
		return coordinator.AsNew
	}
	return coordinator.AsGrowth
}

func memberBytes(instance string, client Client) int {
	return memberOverheadBytes + len(instance) + len(client.ID)
}

// memoryBytes estimates the memory of a group's members and pending ids.
func (c *classicGroup) memoryBytes() int {
	return c.protocolBytes + c.memberBytes + len(c.pending)*memberOverheadBytes
}

// reserve brings the ledger up to date with a group.
func (s *Groups) reserve(c *classicGroup) { s.ledger.Reserve(groupKeyOf(c.id), int64(c.memoryBytes())) }

// hasMemory reports whether the ledger admits a member that joins, or rejoins with other protocols.
func (s *Groups) hasMemory(c *classicGroup, j Join, protocols []protocol) bool {
	more := memberBytes(text(j.Request.InstanceID), j.Client) + bytesOf(protocols)
	if m := c.sender(j.Request); m != nil {
		more -= memberBytes(m.instance, m.client) + m.protocolBytes()
	}
	return more <= 0 || s.ledger.Admits(groupKeyOf(c.id), int64(c.memoryBytes()+more), AdmissionOf(j.Request))
}
