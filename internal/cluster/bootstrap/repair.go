package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// fetchBackoff is the pause between rounds of asking the other nodes for a copy of the metadata.
	fetchBackoff = 200 * time.Millisecond
	// outdatedText ends the rejection of a node with outdated metadata. Other releases match it: do not change it.
	outdatedText = "its data directory is an old copy, or has lost metadata"
)

// Repair is quorum.Options.Repair.
func (n *Node) Repair() *quorum.Repair {
	return &quorum.Repair{Member: n.o.Dir.ClusterID() != "", Fetch: n.fetchCopy, Distrust: n.distrustReplicas}
}

// distrustReplicas has the node's replicas counted as lost: the disk that has lost metadata may have lost records too.
// That does not follow once this run has registered, since it has found the metadata in order before.
func (n *Node) distrustReplicas(oldCopy bool) error {
	switch {
	case n.registered.Load():
		return nil
	case oldCopy:
		return n.o.Dir.MarkOldCopy()
	}
	return n.o.Dir.MarkIncomplete()
}

// logged returns Hello.Logged. A node that has never applied a registration of its own makes no claim, because
// UnsyncedSince proves nothing about it (see mustHaveLogged).
func (n *Node) logged() uint64 {
	if !n.ranBefore && !n.registered.Load() {
		return 0
	}
	return n.quorum.Logged()
}

// mustHaveLogged returns an index that a node had on disk before it started as the given incarnation, or 0.
//
// A run is unfenced only after it has applied its registration, and UnsyncedSince is then the index of that. Until a
// node's first unfencing it is the index of its first registration, which the node has once it has applied any.
func mustHaveLogged(registered *meta.Broker, starting model.Incarnation) uint64 {
	if registered == nil || registered.Incarnation == starting && registered.UnsyncedSince == registered.Epoch {
		return 0
	}
	return uint64(registered.UnsyncedSince)
}

// rejectOutdated rejects a node whose log ends before an entry that it has had, or returns nil. Any committed image
// proves that, however old it is. So an old copy of a node and a node that lags never form a majority.
//
// term is that of this node's last applied entry. A shorter log with a later term is no old copy: it has gone on without this node.
func rejectOutdated(h peer.Hello, registered *meta.Broker, term uint64) *peer.Rejection {
	had := mustHaveLogged(registered, h.Incarnation)
	if h.Logged == 0 || h.Logged >= had || h.AppliedTerm > term {
		return nil
	}
	return &peer.Rejection{Reason: fmt.Sprintf("node %d has had entry %d of the metadata log, and its log ends at %d: %s",
		h.Node, had, h.Logged, outdatedText)}
}

func isOutdated(r *peer.Rejection) bool { return strings.HasSuffix(r.Reason, outdatedText) }

// checkCaughtUp makes the comparison of rejectOutdated for this node, once it has registered. A node that lags
// cannot make it. The log has caught up by now, but the replicas have not.
func (n *Node) checkCaughtUp() error {
	had := mustHaveLogged(n.quorum.Image().Brokers.ByID(n.o.Node), n.o.Incarnation)
	if n.loggedAtStart == 0 || n.loggedAtStart >= had {
		return nil
	}
	n.logger.Warn("This node has started on an old copy of its data directory; its replicas count again when they have caught up",
		"metadata_index", n.loggedAtStart, "had", had)
	return n.o.Dir.MarkOldCopy()
}

// fetchCopy is quorum.Repair.Fetch. It asks all nodes in turn, since this one does not know the leader.
func (n *Node) fetchCopy(ctx context.Context) ([]byte, error) {
	if n.gaveWay.Swap(false) && n.hasRun() { // the copy lacks the registration of this run
		n.o.Fail(ErrRestart)
		return nil, ErrRestart
	}
	for {
		var unreached []model.NodeID
		for _, node := range slices.Sorted(n.Others()) {
			file, err := membership.FetchCopy(ctx, n.network, node)
			if err == nil {
				n.contacts.forget() // the others have to be asked again, with the new metadata
				n.start.copiesEnd.Store(0)
				return file, nil
			}
			if _, answered := errors.AsType[*peer.RemoteError](err); !answered {
				unreached = append(unreached, node)
			}
			n.logger.Debug("a node has not given a copy of the metadata", "asked", node, "error", err)
		}
		n.unreached.Store(&unreached)
		if retry.Sleep(ctx, fetchBackoff) != nil {
			return nil, ctx.Err()
		}
	}
}

// HandleCopy serves membership.KindCopy.
func (n *Node) HandleCopy(ctx context.Context, from model.NodeID, body []byte) ([]byte, error) {
	return n.copies.Handle(from, body, func() ([]byte, error) {
		switch leader, state := n.quorum.Leader(), n.state(); {
		case leader == n.o.Node:
			n.followed.Store(true)
			return n.quorum.Copy(ctx)
		case state == peer.StateStarting,
			state == peer.StateRunning && !slices.Contains(n.voters(), n.o.Node) && (leader == model.NoNode || leader == from):
			return n.copyWithoutLeader(ctx)
		default:
			return nil, &quorum.NotLeaderError{Leader: leader}
		}
	})
}

// logWithdrawn logs why a node with damaged or outdated metadata has no copy yet.
func (n *Node) logWithdrawn(why error) {
	silent := slices.Sorted(n.Others())
	if unreached := n.unreached.Load(); unreached != nil {
		silent = *unreached
	}
	advice := fmt.Sprintf("start the silent nodes, which may have the newest metadata; one without a vote is awaited for at most %s. "+
		"If this message stays, and most of the voters are damaged or gone for good, %s", copyWait, n.o.Syntax.recoverAdvice())
	n.logger.Warn("Waiting for a copy of the metadata from the other nodes", "reason", why, "silent", n.withAddresses(silent...), "advice", advice)
}
