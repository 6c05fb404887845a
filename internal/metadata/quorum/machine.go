package quorum

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// messageBytesMax bounds the entries of one message, unless one entry alone
	// is larger.
	messageBytesMax = 1 << 20
	// messagesInFlightMax limits the unacknowledged messages from a leader to one follower.
	messagesInFlightMax = 64
)

// Machine is the state machine of the metadata quorum. It takes ticks, messages and commands, and produces Readies,
// whose steps its driver carries out before calling Advance. It has no goroutine, clock, disk or socket, and is not
// safe for concurrent use. It is deterministic except for the election timeouts, which raft draws from
// crypto/rand.Reader.
//
// A driver repeats this: deliver an event (Tick, Step, Decide, ...); then, while Ready returns something, perform its
// Steps and call Advance. Events may arrive between Ready and Advance, but commands cannot be decided there
// (CanDecide).
//
// A leader has one entry in flight at a time, so commands are always decided on an image that includes everything
// before them. The commands that queue up meanwhile form the next entry.
//
// Tokens belong to the driver. Each token that Decide, ChangeMembers or Confirm accepts comes back in exactly one
// Reply, unless the machine is abandoned first.
type Machine struct {
	id      uint64
	node    *raft.RawNode
	storage Storage
	logger  *slog.Logger

	image       *meta.Image // as of applied
	applied     uint64
	appliedTerm uint64
	conf        *raftpb.ConfState // as of applied
	// currentReady is the Ready that has not been advanced yet, and incoming is the image of its snapshot.
	currentReady *Ready
	incoming     *meta.Image

	state  *HardState // from the latest Ready
	role   raft.StateType
	leader uint64 // 0: unknown
	term   uint64

	pending  *proposal
	leaving  []Reply // replies to a membership change, until the joint configuration is left
	closing  []Reply // the same replies afterwards, until the next entry is proposed
	confirms confirms

	unconfirmed *unconfirmed // nil unless the node has crashed, and still waits for other voters
	termsToSkip uint64       // see Quorum.SkipTerms

	ticked         int    // ticks since the last resetTicks
	tickGeneration uint64 // calls of resetTicks

	// catchUp is the last index of the log at startup, or less if the leader has truncated the log since. Until it is
	// applied, the image may lack what this node knew before, and is not published.
	catchUp  uint64
	caughtUp bool
	// awaitsLeader is set if only MachineOptions.applied shows the last entry to be committed. The image then still waits for a leader.
	awaitsLeader bool

	// What has been applied since the latest snapshot was started.
	appliedBytes   int
	appliedEntries int
	// snapshotLacks is set if a member needs a snapshot, and the latest one does not include that member.
	snapshotLacks bool
	snapshotConf  *raftpb.ConfState // of the latest snapshot that was started
	// unreadable is set if the snapshot or an applied entry could not be read since the latest snapshot was started,
	// and mending if that snapshot was started for this reason.
	unreadable, mending bool
}

// Reply is the outcome of a command, membership change or confirmation. It may be delivered once the image as of the
// Advance that returned it is published.
type Reply struct {
	Token  any
	Result any
	Err    error
}

// proposal is the entry in flight.
type proposal struct {
	index, term uint64
	kind        raftpb.EntryType
	replies     []Reply // to deliver once it is committed
}

// MachineOptions configures a Machine.
type MachineOptions struct {
	Node    model.NodeID
	Storage Storage     // must follow the contract of Store for reading
	Image   *meta.Image // meta.DecodeSnapshot of the storage's snapshot
	Logger  *slog.Logger
	// Crashed is set if the storage is that of an earlier process which did not stop cleanly.
	Crashed bool

	applied logEnd // the last entry that an earlier process is known to have applied, or zero
}

// NewMachine returns a machine that resumes from its storage.
func NewMachine(o MachineOptions) (*Machine, error) {
	state, conf, err := o.Storage.InitialState()
	if err != nil {
		return nil, err
	}
	last, err := o.Storage.LastIndex()
	if err != nil {
		return nil, err
	}
	// The log may still have entries below the snapshot, for followers.
	applied := o.Image.Index
	baseTerm, err := o.Storage.Term(applied)
	if err != nil {
		return nil, fmt.Errorf("find entry %d, which the metadata snapshot ends with: %w", applied, err)
	}
	m := &Machine{
		id: raftID(o.Node), storage: o.Storage, logger: o.Logger,
		image: o.Image, applied: applied, appliedTerm: baseTerm, conf: conf, snapshotConf: conf,
		catchUp: last, caughtUp: last == applied,
	}
	if o.Crashed {
		m.unconfirmed = &unconfirmed{ends: map[uint64]logEnd{}}
	}
	if m.state, err = m.stateAtStart(state, last); err != nil {
		return nil, err
	}
	if before := o.applied; before.index > max(m.state.GetCommit(), applied) && before.index <= last {
		if term, err := o.Storage.Term(before.index); err == nil && term == before.term {
			m.state, m.awaitsLeader = hardState(m.state.GetTerm(), m.state.GetVote(), before.index), true
		}
	}
	m.node, err = raft.NewRawNode(&raft.Config{
		ID: m.id, Storage: raftStorage{o.Storage, m}, Applied: applied,
		ElectionTick: electionTicks, HeartbeatTick: heartbeatTicks,
		MaxSizePerMsg: messageBytesMax, MaxInflightMsgs: messagesInFlightMax,
		PreVote: true, CheckQuorum: true,
		// A command must be decided on the leader's own image, which may differ from a follower's.
		DisableProposalForwarding: true,
		// Confirm relies on raft knowing that it no longer leads.
		StepDownOnRemoval: true,
		ReadOnlyOption:    raft.ReadOnlySafe,
		Logger:            raftLogger{o.Logger},
	})
	if err != nil {
		return nil, err
	}
	m.term = m.node.BasicStatus().GetTerm()
	return m, nil
}

// raftStorage is the machine's storage as raft sees it.
type raftStorage struct {
	Storage
	m *Machine
}

// InitialState implements raft.Storage.
func (s raftStorage) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	return s.m.state, s.m.conf, nil
}

// Step handles a message from another node, without modifying it. An error means that the message was dropped.
func (m *Machine) Step(message *Message) error {
	if m.joining() {
		if err := m.checkJoining(message); err != nil {
			return err
		}
	}
	err := cmp.Or(m.checkRemembers(message), m.checkFollowerRemembers(message), m.checkSameHistory(message), m.checkConfirmed(message))
	if err != nil {
		return err
	}
	if m.skipsBeforeElection(message) {
		m.skipAndCampaign()
		return nil
	}
	err = m.node.Step(message)
	if err == nil {
		m.noteHeard(message)
	}
	return err
}

// Campaign starts an election at once, unless this node has won a pre-vote and awaits the votes. Starting over would discard
// those that are under way from distant or busy voters.
func (m *Machine) Campaign() error {
	if m.node.BasicStatus().RaftState == raft.StateCandidate {
		return nil
	}
	return m.node.Campaign()
}

// TransferLeadership makes the leader transfer its leadership to the active voter with the longest log. The transfer is abandoned
// after an election timeout. It does nothing on other nodes, if no other voter is active, or during a transfer, so
// it may be called repeatedly.
func (m *Machine) TransferLeadership() {
	var to, match uint64
	m.node.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		if id != m.id && kind == raft.ProgressTypePeer && p.RecentActive && p.Match > match {
			to, match = id, p.Match
		}
	})
	if m.Leads() && to != 0 && m.node.BasicStatus().LeadTransferee == 0 {
		m.node.TransferLeader(to)
	}
}

// LeaderGone reports that a node's process is known to be dead. If that node was the leader, this node forgets it
// (raft's ForgetLeader), and so grants votes without waiting for the election timeout. If the leader is alive after
// all, its next message restores it.
func (m *Machine) LeaderGone(node model.NodeID) {
	if m.leader == raftID(node) && !m.Leads() {
		if err := m.node.ForgetLeader(); err != nil {
			m.logger.Debug("the leader was not forgotten", "leader", node, "error", err)
		}
	}
}

// ReportUnreachable reports that messages to a node were lost.
func (m *Machine) ReportUnreachable(node model.NodeID) { m.node.ReportUnreachable(raftID(node)) }

// ReportSnapshot reports whether a snapshot has reached a node. Until then the node is sent no entries.
func (m *Machine) ReportSnapshot(node model.NodeID, delivered bool) {
	status := raft.SnapshotFinish
	if !delivered {
		status = raft.SnapshotFailure
	}
	m.node.ReportSnapshot(raftID(node), status)
}

// Ready returns the next batch of work, or nil if there is none or the previous one has not been advanced.
func (m *Machine) Ready() (*Ready, error) {
	if m.currentReady != nil {
		return nil, nil
	}
	m.closeChange()
	if !m.node.HasReady() {
		return nil, nil
	}
	rd := m.node.Ready()
	if !raft.IsEmptySnap(rd.Snapshot) {
		// Decode it before it is written: an unreadable snapshot must not replace the current state.
		image, err := meta.DecodeSnapshot(rd.Snapshot.GetData())
		if err != nil {
			return nil, fmt.Errorf("take the leader's snapshot %d: %w", rd.Snapshot.GetMetadata().GetIndex(), err)
		}
		m.incoming = image
	}
	state := m.stateToSave(rd)
	if len(rd.Entries) > 0 {
		m.noteEntries(rd.Entries[len(rd.Entries)-1])
	}
	m.currentReady = &Ready{Steps: steps(rd, state), raft: rd}
	return m.currentReady, nil
}

// stateToSave returns the hard state that must be durable before the rest of a Ready, or nil if term and vote are
// unchanged. A new commit index alone is not worth an fsync.
//
// The saved commit index is capped at what the log holds when the state is written. Raft's commit index may cover
// entries of the same Ready. After a crash before those are written, the log would still hold the entries that they
// replace, and the node would treat those as committed.
func (m *Machine) stateToSave(rd raft.Ready) *HardState {
	before, next := m.state, rd.HardState
	if raft.IsEmptyHardState(next) {
		return nil
	}
	m.state, m.term = next, next.GetTerm()
	if next.GetTerm() == before.GetTerm() && next.GetVote() == before.GetVote() {
		return nil
	}
	commit := next.GetCommit()
	switch {
	case !raft.IsEmptySnap(rd.Snapshot):
		commit = before.GetCommit()
	case len(rd.Entries) > 0:
		commit = min(commit, rd.Entries[0].GetIndex()-1)
	}
	return hardState(next.GetTerm(), next.GetVote(), commit)
}

// noteEntries updates catchUp from the last entry to be appended, and checks the pending proposal's position.
func (m *Machine) noteEntries(last *raftpb.Entry) {
	m.catchUp = min(m.catchUp, last.GetIndex())
	// A proposed entry must get the index that it was decided for.
	if p := m.pending; p != nil && p.term == m.term && m.Leads() {
		if last.GetIndex() != p.index || last.GetType() != p.kind {
			panic(fmt.Sprintf("quorum: entry decided for index %d (%s) stands at %d (%s)",
				p.index, p.kind, last.GetIndex(), last.GetType()))
		}
	}
}

// Alone reports whether this node is the only member.
func (m *Machine) Alone() bool {
	return m.onlyVoter() && len(m.conf.GetLearners())+len(m.conf.GetLearnersNext()) == 0
}

// onlyVoter reports whether this node can elect itself without a message.
func (m *Machine) onlyVoter() bool {
	return slices.Equal(m.conf.GetVoters(), []uint64{m.id}) && !joint(m.conf)
}

// Leads reports whether this node is the leader, as of the last Advance.
func (m *Machine) Leads() bool { return m.role == raft.StateLeader }

// Leader returns the leader, or NoNode.
func (m *Machine) Leader() model.NodeID { return NodeOf(m.leader) }

// HasOtherLeader reports whether another node is the leader, so that this one must reject commands.
func (m *Machine) HasOtherLeader() bool { return m.leader != 0 && !m.Leads() }

// Term is the newest term that this node knows of.
func (m *Machine) Term() uint64 { return m.term }

// Applied is the index of the last entry that the image has.
func (m *Machine) Applied() uint64 { return m.applied }

// Image returns the metadata as of Applied. It may be published once CaughtUp is true.
func (m *Machine) Image() *meta.Image { return m.image }

// CaughtUp reports whether the image has everything that this node knew before it restarted.
func (m *Machine) CaughtUp() bool { return m.caughtUp }

// CanDecide reports whether this node leads and has applied its whole log, so that a new entry directly follows the
// image. That includes the first entry of its term, and any that raft added itself. It is false during a leadership
// transfer.
func (m *Machine) CanDecide() bool {
	return m.Leads() && m.pending == nil && m.currentReady == nil && m.applied == m.lastIndex() &&
		!m.node.HasReady() && m.node.BasicStatus().LeadTransferee == 0
}

// lastIndex returns the index of the last durable entry.
func (m *Machine) lastIndex() uint64 {
	last, err := m.storage.LastIndex()
	if err != nil {
		panic(err) // raft does the same
	}
	return last
}
