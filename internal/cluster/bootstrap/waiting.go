package bootstrap

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// LogWaiting logs what the start is waiting for. It is called repeatedly until the node has registered.
func (n *Node) LogWaiting() {
	leader, voters, lacked := n.quorum.Leader(), n.quorum.Members().Voters, n.blockingLack()
	switch why := n.quorum.Withdrawn(); {
	case why != nil:
		n.logWithdrawn(why)
	case len(voters) == 0 && n.exists.Load():
		n.logger.Warn("Waiting to join: this node's data directory is empty, and other nodes have its cluster's data",
			"nodes", n.withAddresses(slices.Sorted(n.Others())...),
			"advice", lostDiskAdvice(n.o.Node)+". To found a new cluster instead, stop the old one's nodes, and restart this one")
	case len(voters) == 0 && n.o.Agreement && !n.o.Adopted:
		n.logBlockers()
	case len(voters) == 0:
		n.logger.Info("Waiting to join the cluster of these nodes",
			"nodes", n.withAddresses(slices.Sorted(n.Others())...), "advice", n.joinAdvice())
	case leader == model.NoNode && lacked != nil:
		n.logLack(lacked)
	case leader == model.NoNode && n.addressBook().movedAway():
		n.logger.Info("Waiting for other nodes: this node has a new address and so have its peers, so it dials only those",
			"voters", voters, "nodes", n.withAddresses(slices.Sorted(n.Others())...),
			"advice", "start them, or correct "+n.o.Syntax.Peers+"; if most of the voters are not coming, "+n.o.Syntax.recoverAdvice())
	case leader == model.NoNode:
		down := slices.DeleteFunc(n.voters(), func(v model.NodeID) bool { return v == n.o.Node || !n.network.Refused(v) })
		n.logger.Info("Waiting for other nodes: a majority of the voters is needed", "voters", voters, "silent", n.withAddresses(down...),
			"advice", "start them; if most of the voters are gone for good, "+n.o.Syntax.recoverAdvice())
	default:
		n.logger.Info("Waiting for the controller to accept the registration", "controller", leader)
	}
}

func (n *Node) joinAdvice() string {
	if n.o.Syntax.OneVoter {
		for node, address := range n.o.Peers {
			return fmt.Sprintf("node %d accepts other nodes if it is started with peers=%[1]d@%s, and with bootstrap=true if it is new",
				node, address)
		}
	}
	if n.o.Syntax.QuorumVoters {
		return "if there is no cluster yet, it is founded once all of these nodes are up"
	}
	return "if there is no cluster yet, start its first nodes with " + n.o.Syntax.bootstrap()
}

// logBlockers logs why no cluster has been founded by agreement yet.
func (n *Node) logBlockers() {
	switch b := n.blockers.Load(); {
	case b.inCluster != model.NoNode:
		n.logger.Info("Waiting to join the cluster", "of", n.withAddresses(b.inCluster))
	case b.disagreeing != model.NoNode:
		n.logger.Warn(
			"Cannot found the cluster: another node was given other voters; fix controller.quorum.voters to be the same on all nodes",
			"node", b.disagreeing, "its_voters", b.itsVoters, "voters", n.InitialVoters())
	case len(b.silent) > 0:
		n.logger.Info("Waiting for nodes that have not answered: a new cluster is founded once all of its voters are up",
			"nodes", n.withAddresses(b.silent...))
	default:
		n.logger.Info("Waiting for the voter with the lowest id to found the cluster", "node", n.withAddresses(n.InitialVoters()[0]))
	}
}
