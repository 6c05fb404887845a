package bootstrap

import (
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Two voters that both lack a committed entry do not hear each other, so neither can be elected. Raft sees to that by itself unless a disk
// has gone back in time. For example, voter 2 is an old copy, voter 3 lags, voter 1 is down, and a broker has applied what only 1 has.

// lack is a committed entry that this voter lacks.
type lack struct {
	// proof is the answer of the node that has applied the entry.
	proof peer.Hello
	// voters are those that are not known to have the entry, including this one. silent are those of them that have not answered.
	voters, silent []model.NodeID
}

// noteLack compares the voters with the newest entry that any node has shown in this run. That node may have stopped since, as it does
// for a recovery.
func (n *Node) noteLack(ctx context.Context, s survey) {
	w := &n.start
	fresh := isNewer(s.newest(), w.proof)
	if fresh {
		w.proof = s.newest()
	}
	l := s.lackOf(w.proof)
	if fresh && l != nil && len(l.voters)-len(l.silent) > 1 { // a voter may have got the entry just after its answer
		answers, _ := n.askNodes(ctx, true)
		l = n.newSurvey(answers).lackOf(w.proof)
	}
	w.lack.Store(l)
}

// lacksWith reports whether this node and another are voters that both lack a committed entry, as of the last survey.
func (n *Node) lacksWith(other model.NodeID) bool {
	l := n.start.lack.Load()
	return l != nil && slices.Contains(l.voters, other) && n.state() == peer.StateStarting
}

// blockingLack returns the lack that keeps the voters from an election although most of them are up, or nil.
func (n *Node) blockingLack() *lack {
	l, voters := n.start.lack.Load(), len(n.voters())
	if l == nil || len(l.voters) < voters || 2*len(l.silent) >= voters {
		return nil
	}
	return l
}

func (n *Node) logLack(l *lack) {
	n.logger.Warn("Waiting for a voter with the newest metadata: those that are up lack committed changes, so one is on an old copy of its disk",
		"reason", fmt.Sprintf("node %d has applied entry %d, and this node's log ends at %d", l.proof.Node, l.proof.Applied, n.quorum.Logged()),
		"silent", n.withAddresses(l.silent...),
		"advice", fmt.Sprintf("start the silent voters; if there are none, or they are gone for good, stop node %d, leave all others running, "+
			"and run `chronik-server recover` with that node's settings", l.proof.Node))
}
