package quorum

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Tick reports that TickInterval has passed.
func (m *Machine) Tick() {
	m.ticked++
	m.tickUnconfirmed()
	m.node.Tick()
}

// TicksAhead returns how many ticks may be delivered in one batch, after all of them have passed, without delaying
// anything. A leader has nothing to do before its next heartbeat, nor a follower before that heartbeat is overdue. 0 means
// that no ticks are needed: a leader that is the only member never hears of a higher term, and sends no heartbeats.
//
// A follower's batch ends before its election timeout. However long its process was paused, it then gets only that batch, and has
// the remaining ticks to hear from the leader.
//
// since is the generation of the count. It changes when the leader is heard from or the role changes, and the time
// that has passed until then no longer counts.
func (m *Machine) TicksAhead() (ticks int, since uint64) {
	switch {
	case m.Leads() && m.Alone():
		return 0, m.tickGeneration
	case m.Leads():
		return heartbeatTicks - m.ticked%heartbeatTicks, m.tickGeneration
	case m.HasOtherLeader():
		return max(1, heartbeatTicks+1-m.ticked), m.tickGeneration
	default: // an election is in progress or due
		return 1, m.tickGeneration
	}
}

// resetTicks restarts the count of ticks. It does so when raft does, or later; in that case the machine gets fewer
// ticks than have passed, and the following ones come singly.
func (m *Machine) resetTicks() { m.ticked, m.tickGeneration = 0, m.tickGeneration+1 }

// noteHeard resets the ticks after a message from the leader, as raft does.
func (m *Machine) noteHeard(message *Message) {
	switch message.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap:
	default:
		return
	}
	if now := m.node.BasicStatus(); now.RaftState == raft.StateFollower && message.GetTerm() == now.GetTerm() {
		m.resetTicks()
	}
}
