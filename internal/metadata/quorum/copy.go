package quorum

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// ErrForgotten rejects a heartbeat that shows this node to have acknowledged entries which it does not have.
var ErrForgotten = errors.New("this node has acknowledged entries that its log lacks")

// checkRemembers returns ErrForgotten if a leader's heartbeat commits entries beyond the log. A leader commits on a
// follower only what that has acknowledged, and raft would panic.
func (m *Machine) checkRemembers(message *Message) error {
	if message.GetType() != raftpb.MsgHeartbeat || message.GetTerm() < m.node.BasicStatus().GetTerm() {
		return nil
	}
	if last := m.lastIndex(); message.GetCommit() > last {
		return fmt.Errorf("%w: it ends at %d, and node %d knows of %d", ErrForgotten, last, NodeOf(message.GetFrom()), message.GetCommit())
	}
	return nil
}

// errFollowerForgot drops a follower's rejection of an entry that it has acknowledged.
var errFollowerForgot = errors.New("the follower lacks entries that it has acknowledged")

// checkFollowerRemembers is checkRemembers for the leader. Raft never probes below what a follower has acknowledged, so it would answer
// each such rejection with the same append, without a pause, until the follower has withdrawn or joined anew.
func (m *Machine) checkFollowerRemembers(message *Message) (err error) {
	isRejection := message.GetType() == raftpb.MsgAppResp && message.GetReject()
	if !isRejection || message.GetTerm() != m.node.BasicStatus().GetTerm() {
		return nil
	}
	m.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id == message.GetFrom() && p.State == tracker.StateProbe && message.GetIndex() <= p.Match {
			err = errFollowerForgot
		}
	})
	return err
}

// proposeBarrier proposes an entry without records. It may be called if CanDecide is true. Unless it returns an error,
// the token's reply comes when the entry is committed.
func (m *Machine) proposeBarrier(token any) error {
	if err := m.node.Propose(appendEntry([]string{"CopyMetadata"}, nil)); err != nil {
		return &NotLeaderError{Leader: m.Leader()}
	}
	m.pending = &proposal{index: m.applied + 1, term: m.term, kind: raftpb.EntryNormal, replies: []Reply{{Token: token}}}
	return nil
}

// abandon returns the replies of all tokens that the machine holds. It must not be used afterwards.
func (m *Machine) abandon() []Reply {
	replies := m.becomeRole(&raft.SoftState{RaftState: raft.StateFollower})
	if m.pending != nil {
		replies = append(replies, m.failPending(ErrOutcomeUnknown)...)
	}
	return replies
}

// Copy returns the metadata for a node that has withdrawn (Repair.Fetch). It returns a *NotLeaderError if another node
// leads.
//
// It first commits an entry, the barrier, and the copy includes that. The withdrawn node acknowledges nothing, so a
// majority has the barrier without it. That makes up for all that the node has forgotten:
//
//   - Every entry that it has acknowledged and that can still be committed precedes the barrier, and is in the copy.
//     So the leader's record of its progress is true again.
//   - A candidate that it has voted for, and that has not won yet, lacks the barrier. That candidate needs a vote from
//     the barrier's majority, and gets none.
//   - An earlier leader that it has promised not to follow has a term below the barrier's, which the node adopts.
func (q *Quorum) Copy(ctx context.Context) ([]byte, error) {
	r := newRequest(ctx)
	r.barrier, r.followed = true, true
	if _, err := q.queue(r); err != nil {
		return nil, err
	}
	return q.CopyApplied(ctx)
}

// CopyApplied is Copy without the barrier. It is only for a quorum that has no leader, and can elect none: the caller must know that
// no voter has applied more than this node.
func (q *Quorum) CopyApplied(ctx context.Context) ([]byte, error) {
	var snap snapshot
	var image *meta.Image
	taken := newRequest(ctx)
	err := q.enqueue(ctx, func(m *Machine) {
		if q.Withdrawn() != nil {
			taken.done <- Reply{Err: &NotLeaderError{Leader: m.Leader()}}
			return
		}
		snap, image = snapshot{index: m.applied, term: m.appliedTerm, conf: m.conf}, m.image
		taken.done <- Reply{}
	})
	if err == nil {
		_, err = q.await(taken)
	}
	if err != nil {
		return nil, err
	}
	snap.data = meta.EncodeSnapshot(image)
	return encodeSnapshot(&snap), nil
}

// CheckCopy returns an error unless file is a whole result of Copy.
func CheckCopy(file []byte) error {
	_, err := decodeSnapshot(file)
	return err
}
