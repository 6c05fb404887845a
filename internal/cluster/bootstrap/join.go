package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// joinBackoff is the pause between attempts to join.
	joinBackoff = 500 * time.Millisecond
	// joinTimeout bounds an attempt. The response comes when the quorum's membership has changed.
	joinTimeout = 5 * time.Second
	// rejoinAfter is how long a node with metadata waits for a leader before it asks to join too: it may have
	// been removed from the cluster.
	rejoinAfter = 2 * time.Second
)

// join asks other nodes to admit this one, until ctx ends. It asks whenever this node has no metadata, knows no leader or
// awaits admission. It closes admitted at the first success.
func (n *Node) join(ctx context.Context, admitted chan struct{}) {
	noteAdmitted := sync.OnceFunc(func() { close(admitted) })
	wait := time.Duration(0)
	if !n.joins {
		wait = rejoinAfter
	}
	logged := make(map[model.NodeID]string)
	for {
		if retry.Sleep(ctx, wait) != nil {
			return
		}
		wait = joinBackoff
		// A node whose directory was emptied may know a leader that sends it nothing. It asks until a snapshot has
		// arrived. One that has withdrawn gets a copy first.
		follows := n.quorum.Leader() != model.NoNode && len(n.voters()) > 0
		if follows && !n.awaitsAdmission(admitted) || n.quorum.Withdrawn() != nil {
			continue
		}
		for node := range n.Others() {
			err := n.askToJoin(ctx, node)
			if err == nil {
				noteAdmitted()
			}
			if err == nil || ctx.Err() != nil {
				break
			}
			refused, ok := errors.AsType[*wire.Error](err)
			if !n.joins || !ok {
				continue
			}
			// At another address than the configured one, a node of another cluster may have answered (rejections).
			if refused.Code != wire.CodeOf(kerr.NotController) && isOnly(n.Addresses(node), n.o.Peers[node]) {
				n.o.Fail(fmt.Errorf("the cluster refuses to admit this node: %s", n.o.explain(explainUnmigrated(err).Error())))
				return
			}
			// LogWaiting names the nodes that are unreachable, or have not joined either.
			if logged[node] != refused.Error() && !membership.IsNotJoined(refused) {
				n.logger.Info("Not admitted to the cluster yet", "asked", node, "reason", refused.Error())
				logged[node] = refused.Error()
			}
		}
	}
}

// awaitsAdmission reports whether this node has to join (see Node.joins), and no join request has succeeded yet.
//
// Having metadata does not prove admission. A node with an emptied directory is still a learner, so it may get a snapshot and
// register while its request is under way. That request removes the learner and adds it again. If the node gave up in between, it
// would run without being a member, and get no more metadata.
func (n *Node) awaitsAdmission(admitted <-chan struct{}) bool {
	select {
	case <-admitted:
		return false
	default:
		return n.joins
	}
}

func (n *Node) askToJoin(ctx context.Context, node model.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	joined, err := membership.Join(ctx, n.network, node, membership.JoinRequest{
		Registration: n.o.Registration(), Empty: len(n.voters()) == 0,
	})
	if err != nil {
		return err
	}
	if !n.addressBook().movedAway() { // a voter is admitted without a registration, and may get the addresses from before the move
		n.learned.Store(&joined.Addresses)
	}
	if joined.Outdated && len(n.voters()) == 0 {
		return n.quorum.Outdated(ctx, "it has none, and the cluster has this data directory as a voter's")
	}
	return nil
}
