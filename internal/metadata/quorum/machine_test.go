package quorum

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// machineDriver is a machine of three voters, 1, 2 and 3 in raft, on a storage in memory;
// the test plays the other two.
type machineDriver struct {
	t  *testing.T
	m  *Machine
	ms *memoryStore
}

func newMachineDriver(t *testing.T) *machineDriver {
	t.Helper()
	ms := newMemoryStore(0, 1, 2)
	m := mustNewMachine(t, 0, ms)
	return &machineDriver{t: t, m: m, ms: ms}
}

// processReadies carries out the Readies, as the shell would.
func (s *machineDriver) processReadies() (sent []*Message, replies []Reply) {
	s.t.Helper()
	for {
		rd, err := s.m.Ready()
		require.NoError(s.t, err)
		if rd == nil {
			return sent, replies
		}
		sent = append(sent, s.perform(rd)...)
		more, err := s.m.Advance(rd)
		require.NoError(s.t, err)
		replies = append(replies, more...)
	}
}

func (s *machineDriver) perform(rd *Ready) (sent []*Message) {
	s.t.Helper()
	for i := range rd.Steps {
		err := rd.Steps[i].Perform(s.t.Context(), s.ms, func(m []*Message) { sent = append(sent, m...) })
		require.NoError(s.t, err)
	}
	return sent
}

func (s *machineDriver) last() uint64 { return s.ms.last() }

func (s *machineDriver) step(m *raftpb.Message) ([]*raftpb.Message, []Reply) {
	s.t.Helper()
	m.To = new(uint64(1))
	require.NoError(s.t, s.m.node.Step(m))
	return s.processReadies()
}

func (s *machineDriver) elect() {
	s.t.Helper()
	require.NoError(s.t, s.m.node.Campaign())
	s.processReadies()
	s.step(&raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), From: new(uint64(2)), Term: new(s.m.term + 1)})
	s.step(&raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), From: new(uint64(2)), Term: new(s.m.term)})
	if !s.m.Leads() {
		s.t.Fatalf("role is %s", roleName(s.m.role))
	}
}

func (s *machineDriver) acknowledge() []Reply {
	_, replies := s.step(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: new(uint64(2)), Term: new(s.m.term), Index: new(s.last())})
	return replies
}

func (s *machineDriver) decide(command controller.Command) []Reply {
	ready, _ := s.m.Decide([]Proposal{{Command: command}}, controller.Env{})
	return ready
}

// A leader's image may lack entries of earlier leaders until the first entry of
// its own term is committed.
func TestANewLeaderDecidesOnlyOnAllThatCameBefore(t *testing.T) {
	s := newMachineDriver(t)
	s.elect()
	if s.m.CanDecide() {
		t.Fatal("it may decide before an entry of its term is committed")
	}
	s.acknowledge()
	if !s.m.CanDecide() {
		t.Fatal("it may not decide")
	}
	if ready := s.decide(controller.InitCluster{ID: "c"}); len(ready) != 0 {
		t.Fatalf("answered before it was committed: %v", ready)
	}
	s.processReadies()
	if s.m.CanDecide() || s.m.image.ClusterID != "" {
		t.Fatal("it may decide while an entry is on its way, or has applied it")
	}
	replies := s.acknowledge()
	if len(replies) != 1 || replies[0].Err != nil || s.m.image.ClusterID != "c" {
		t.Fatalf("replies %v, cluster %q", replies, s.m.image.ClusterID)
	}
}

// later is a command whose record came with the newest version.
type later struct{}

func (later) Name() string { return "Later" }

func (later) Decide(*meta.Image, controller.Env) ([]meta.Record, any, error) {
	return []meta.Record{&meta.RegisterBrokerRecord{ID: 1, Supports: meta.Supported}}, nil, nil
}

func TestACommandThatNeedsALaterVersionIsRefused(t *testing.T) {
	s := newMachineDriver(t)
	s.elect()
	s.acknowledge()
	ready := s.decide(later{}) // there is no version yet
	refused := new(wire.Error)
	if len(ready) != 1 || !errors.As(ready[0].Err, &refused) || refused.Code != wire.CodeOf(kerr.UnsupportedVersion) ||
		!strings.Contains(refused.Message, "kafka-features upgrade --feature metadata.version=30") {
		t.Fatalf("%+v", ready)
	}
	if !s.m.CanDecide() || s.m.image.Brokers.Len() != 0 {
		t.Fatal("it was carried out")
	}
	s.decide(controller.InitCluster{ID: "c"})
	s.processReadies()
	s.acknowledge()
	if ready := s.decide(later{}); len(ready) != 0 {
		t.Fatalf("%+v", ready)
	}
}

// A command is decided in the term that it was submitted in, or refused. A controller that is
// elected again must not fence brokers for their silence in its earlier term.
func TestACommandOfAnotherTermIsNotDecided(t *testing.T) {
	s := newMachineDriver(t)
	s.elect()
	s.acknowledge()
	ready, left := s.m.Decide([]Proposal{
		{Token: "earlier", Command: controller.InitCluster{ID: "a"}, Term: s.m.term - 1},
		{Token: "now", Command: controller.InitCluster{ID: "b"}, Term: s.m.term},
	}, controller.Env{})
	refused := new(NotLeaderError)
	if len(ready) != 1 || len(left) != 0 || ready[0].Token != "earlier" || !errors.As(ready[0].Err, &refused) {
		t.Fatalf("%+v, left %v", ready, left)
	}
	s.processReadies()
	s.acknowledge()
	if s.m.image.ClusterID != "b" {
		t.Fatalf("cluster %q", s.m.image.ClusterID)
	}
}

func TestASnapshotInPlaceOfTheEntryLeavesItsOutcomeOpen(t *testing.T) {
	s := newMachineDriver(t)
	s.elect()
	s.acknowledge()
	s.decide(controller.InitCluster{ID: "c"})
	s.processReadies()
	image := &meta.Image{Index: s.last() + 10}
	snap := &snapshot{index: image.Index, term: s.m.term + 1, conf: s.m.conf, data: meta.EncodeSnapshot(image)}
	m := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: new(uint64(2)), Term: new(snap.term), Snapshot: snap.raft()}
	m.To = new(uint64(1))
	require.NoError(t, s.m.node.Step(m))
	_, replies := s.processReadies()
	if len(replies) != 1 || !errors.Is(replies[0].Err, ErrOutcomeUnknown) {
		t.Fatal(replies)
	}
	if s.m.image.Index != image.Index || s.m.applied != image.Index || s.m.Leader() != 1 {
		t.Fatalf("image %d, applied %d, leader %d", s.m.image.Index, s.m.applied, s.m.Leader())
	}
}

func TestWhatCannotBeReadIsNotTaken(t *testing.T) {
	s := newMachineDriver(t)
	snap := &snapshot{index: 9, term: 2, conf: s.m.conf, data: []byte{99}}
	err := s.m.node.Step(&raftpb.Message{Type: raftpb.MsgSnap.Enum(), To: new(uint64(1)), From: new(uint64(2)),
		Term: new(uint64(2)), Snapshot: snap.raft()})
	require.NoError(t, err)
	if _, err := s.m.Ready(); !errors.Is(err, meta.ErrCorrupt) {
		t.Fatalf("a snapshot that cannot be read: %v", err)
	}
	for name, e := range map[string]*raftpb.Entry{
		"format":            {Index: new(uint64(2)), Data: []byte{7}},
		"a later type":      {Index: new(uint64(2)), Data: []byte{entryFormat, 0, 99, 1, 0}},
		"a v1 conf change":  {Index: new(uint64(2)), Type: raftpb.EntryConfChange.Enum()},
		"change of members": {Index: new(uint64(2)), Type: raftpb.EntryConfChangeV2.Enum(), Data: []byte{7}},
		"what does not fit": {Index: new(uint64(2)),
			Data: appendEntry(nil, meta.AppendRecords(nil, []meta.Record{&meta.RemoveTopicRecord{}}, meta.Newest))},
	} {
		if err := s.m.apply(e); err == nil {
			t.Errorf("%s: applied", name)
		}
	}
	if s.m.image.Index != 1 {
		t.Fatalf("image is of %d", s.m.image.Index)
	}
}

// mustNewMachine starts a machine on a store that has only the bootstrap snapshot.
func mustNewMachine(t testing.TB, node model.NodeID, s Store) *Machine {
	t.Helper()
	m, err := NewMachine(MachineOptions{Node: node, Storage: s, Image: &meta.Image{Index: 1}, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return m
}

// Otherwise the two nodes exchange the same append and rejection as fast as the network allows.
func TestAFollowerThatHasLostItsLogIsProbedOnlyAfterHeartbeats(t *testing.T) {
	s := newMachineDriver(t)
	s.elect()
	s.acknowledge()
	acknowledged := s.last()
	s.m.ReportUnreachable(NodeOf(2))
	s.decide(controller.InitCluster{ID: "c"})
	s.processReadies()
	err := s.m.Step(&raftpb.Message{
		Type: raftpb.MsgAppResp.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(s.m.term), Index: &acknowledged, Reject: new(true),
	})
	if sent, _ := s.processReadies(); len(sent) > 0 || !errors.Is(err, errFollowerForgot) {
		t.Errorf("the rejection is answered with %v: %v", sent, err)
	}
	sent, _ := s.step(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: new(uint64(2)), Term: new(s.m.term)})
	if len(sent) != 1 || sent[0].GetType() != raftpb.MsgApp {
		t.Errorf("the heartbeat's response is answered with %v", sent)
	}
}

func TestARepeatedCampaignKeepsTheVotesThatAreUnderWay(t *testing.T) {
	s := newMachineDriver(t)
	require.NoError(t, s.m.Campaign())
	s.processReadies()
	s.step(&raftpb.Message{Type: raftpb.MsgPreVoteResp.Enum(), From: new(uint64(2)), Term: new(s.m.term + 1)})
	require.NoError(t, s.m.Campaign())
	s.processReadies()
	s.step(&raftpb.Message{Type: raftpb.MsgVoteResp.Enum(), From: new(uint64(2)), Term: new(s.m.term)})
	if !s.m.Leads() {
		t.Errorf("role is %s", roleName(s.m.role))
	}
}
