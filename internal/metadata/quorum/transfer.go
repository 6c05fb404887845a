package quorum

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/chronik/chronik/internal/kafka/model"
)

// TransferLeadershipAvoiding hands the leadership to the recently active voter with the longest log, other than the given
// nodes. It does not wait, not even for room in the loop's queue: a leader whose loop hangs is replaced by an election.
func (q *Quorum) TransferLeadershipAvoiding(nodes []model.NodeID) {
	select {
	case q.steps <- func(m *Machine) { m.transferLeadershipAvoiding(nodes) }:
	default:
	}
}

func (m *Machine) transferLeadershipAvoiding(nodes []model.NodeID) {
	var to, match uint64
	m.node.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		if id != m.id && kind == raft.ProgressTypePeer && p.RecentActive && p.Match > match && !slices.Contains(nodes, NodeOf(id)) {
			to, match = id, p.Match
		}
	})
	if m.Leads() && to != 0 && m.node.BasicStatus().LeadTransferee == 0 {
		m.node.TransferLeader(to)
	}
}
