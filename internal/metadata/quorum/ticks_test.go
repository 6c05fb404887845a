package quorum

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/testkit/require"
)

// A follower needs no tick before a heartbeat is overdue, and a leader none before its next heartbeat. A node without a
// leader needs every tick.
func TestTicksAreDeliveredOnlyWhenTheyMatter(t *testing.T) {
	s := newMachineDriver(t)
	since := uint64(0)
	is := func(what string, want int, again bool) {
		t.Helper()
		ticks, now := s.m.TicksAhead()
		if ticks != want || again != (now != since) {
			t.Errorf("%s: %d ticks, since %d after %d; want %d, counted anew: %t", what, ticks, now, since, want, again)
		}
		since = now
	}
	hear := func(kind raftpb.MessageType, term uint64) {
		t.Helper()
		m := &Message{Type: kind.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(term)}
		require.NoError(t, s.m.Step(m))
		s.processReadies()
	}
	is("nobody leads", 1, false)
	hear(raftpb.MsgHeartbeat, 5)
	is("a leader is heard of", heartbeatTicks+1, true)
	s.m.Tick()
	is("a tick later", heartbeatTicks, false)
	hear(raftpb.MsgHeartbeat, 5)
	is("it is heard of again", heartbeatTicks+1, true)
	s.m.Tick()
	hear(raftpb.MsgHeartbeat, 4)
	is("one of an older term is", heartbeatTicks, false)
	for range electionTicks - 1 {
		s.m.Tick()
	}
	is("any tick may call an election", 1, false)

	s.elect()
	s.acknowledge()
	is("it leads", heartbeatTicks, true)
	s.m.Tick()
	is("a tick later", heartbeatTicks-1, false)
	for range heartbeatTicks - 1 {
		s.m.Tick()
	}
	is("heartbeats are out", heartbeatTicks, false)
}

// A paused process gets one batch of ticks when it resumes, before it reads the leader's messages.
func TestAFollowerThatWasPausedStillSupportsItsLeader(t *testing.T) {
	s := newMachineDriver(t)
	require.NoError(t, s.m.Step(&Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(5))}))
	s.processReadies()
	ticks, _ := s.m.TicksAhead()
	for range ticks + 1 { // the next tick may follow at once
		s.m.Tick()
	}
	preVote := &Message{Type: raftpb.MsgPreVote.Enum(), From: new(uint64(3)), To: new(uint64(1)), Term: new(uint64(6))}
	require.NoError(t, s.m.Step(preVote))
	if s.m.node.HasReady() {
		t.Errorf("it sends %v", s.m.node.Ready().Messages)
	}
}
