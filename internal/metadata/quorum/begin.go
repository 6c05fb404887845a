package quorum

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// BeginningIndex is the index of the image that Begin starts a cluster with. A voter that started with Bootstrap is
// behind that index, and gets the image from the others.
const BeginningIndex = bootstrapIndex + 1

// ErrBegun reports that the node already belongs to a quorum, and cannot start another.
var ErrBegun = errors.New("this node has the metadata of a cluster already")

// Begin makes a node that is waiting to be added (Options.Join) a voter of a new cluster. All voters get the same
// image, which is installed like a leader's first snapshot, but without naming a leader.
func (m *Machine) Begin(voters []model.NodeID, image *meta.Image) error {
	if !m.joining() {
		return ErrBegun
	}
	if image.Index != BeginningIndex {
		return fmt.Errorf("a cluster begins with index %d, and this image has %d", BeginningIndex, image.Index)
	}
	_, snap := Bootstrap(voters)
	snap.Metadata.Index, snap.Data = new(image.Index), meta.EncodeSnapshot(image)
	term := max(bootstrapTerm, m.node.BasicStatus().GetTerm())
	err := m.node.Step(&Message{Type: raftpb.MsgSnap.Enum(), From: new(m.id), To: new(m.id), Term: new(term), Snapshot: snap})
	if err != nil {
		return err
	}
	return m.node.ForgetLeader()
}

// Begin calls Machine.Begin. It returns before the result is durable; Members shows when it is.
func (q *Quorum) Begin(ctx context.Context, voters []model.NodeID, image *meta.Image) error {
	done := make(chan error, 1)
	begin := func(m *Machine) {
		if q.Withdrawn() != nil {
			done <- ErrBegun
			return
		}
		done <- m.Begin(voters, image)
	}
	if err := q.enqueue(ctx, begin); err != nil {
		return err
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-q.stopped:
		return q.stopError()
	}
}
