package node

import (
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/survey"
)

// A plan follows from the cluster's state alone, and nothing is remembered between runs. So every planner keeps this
// invariant: after any of its steps, planning again yields exactly the remaining steps.

// action is the kind of a step. The names are part of the JSON output.
type action string

const (
	awaitNode    action = "await_node"
	awaitSync    action = "await_sync"
	addVote      action = "add_vote"
	removeVote   action = "remove_vote"
	cordon       action = "cordon"
	uncordon     action = "uncordon"
	drain        action = "drain"
	rebalanceAll action = "balance"
	unregister   action = "unregister"
	endThrottle  action = "end_throttle"
)

const (
	noNode = -1
	// safeVoters is the smallest quorum that survives the loss of a node.
	safeVoters = 3
)

type step struct {
	Action      action `json:"action"`
	Node        int32  `json:"node"`
	Description string `json:"description"`
	Done        bool   `json:"done"`
}

// plan is the list of steps of a guided command, and also its output.
type plan struct {
	Steps     []step   `json:"steps"`
	Notes     []string `json:"notes"`
	successor int32    // the preferred target of a drain, or noNode
	// cordonOptional says that the other steps are taken even if the cluster cannot cordon, or the user may not.
	cordonOptional bool
}

func newPlan() *plan { return &plan{Steps: []step{}, Notes: []string{}, successor: noNode} }

func (p *plan) add(a action, node int32, format string, args ...any) {
	p.Steps = append(p.Steps, step{Action: a, Node: node, Description: fmt.Sprintf(format, args...)})
}

func (p *plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *plan) addVoter(id int32) {
	p.add(addVote, id, "make node %d a voter of the metadata quorum", id)
}
func (p *plan) removeVoter(id int32) { p.add(removeVote, id, "remove node %d from the voters", id) }

// await adds a step that waits for a node to be started, unless it is up.
func (p *plan) await(s *survey.State, id int32) {
	if !s.Node(id).Serves() {
		p.add(awaitNode, id, "wait for you to start node %d", id)
	}
}

// checkChangeable fails if the metadata cannot change, or if the cluster's state is too uncertain for any plan.
func checkChangeable(s *survey.State) error {
	if s.QuorumErr != nil {
		return fmt.Errorf("describe the metadata quorum: %w", s.QuorumErr)
	}
	if !s.HasQuorum() {
		return fmt.Errorf("the metadata quorum has no leader with a majority, so nothing can change: start the voters (%s)",
			survey.Some(s.IDs(survey.Node.Votes)))
	}
	if ids := s.IDs(func(n survey.Node) bool { return n.State == survey.Unreachable }); len(ids) > 0 {
		return fmt.Errorf("node %d does not answer at %s, though the cluster counts it as up: check that this machine can reach it",
			ids[0], s.Node(ids[0]).Address)
	}
	return nil
}

// spare reports whether a node could become a voter.
func spare(n survey.Node) bool { return n.Serves() && !n.Votes() }

// join plans the addition of new nodes. If vote is nil, nodes become voters only to reach safeVoters.
func (p *plan) join(s *survey.State, ids []int32, vote *bool, balance bool) {
	for _, id := range ids {
		p.await(s, id)
		p.uncordon(s, id)
	}
	others := func(keep func(survey.Node) bool) []int32 {
		return s.IDs(func(n survey.Node) bool { return keep(n) && !slices.Contains(ids, n.ID) })
	}
	voters := len(s.IDs(survey.Node.Votes))
	chosen := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return s.Node(id).Votes() })
	switch all := slices.Concat(chosen, others(spare)); {
	case vote != nil && *vote: // all joining nodes vote
	case vote == nil && voters < safeVoters && voters+len(all) >= safeVoters: // fill up, joining nodes first
		chosen = all[:safeVoters-voters]
	default:
		chosen = nil
	}
	for _, id := range chosen {
		p.addVoter(id)
	}
	voters += len(chosen)
	if voters%2 == 0 {
		p.note("%d voters survive no more failures than %d", voters, voters-1)
	}
	switch {
	case !balance:
	case len(ids)+len(others(func(n survey.Node) bool { return n.Address != "" })) == 2:
		p.note("partitions stay where they are, since two nodes are no safer than one: join a third, or run chronik cluster balance")
	default:
		p.add(rebalanceAll, noNode, "rebalance the partitions, and add the replicas that default.replication.factor asks for")
	}
}

// cordon plans to keep new replicas off a node. It returns why that is impossible.
func (p *plan) cordon(s *survey.State, id int32) error {
	switch n := s.Node(id); {
	case n.State == "":
		return unknownNode(s, id)
	case !n.Serves():
		return fmt.Errorf("node %d cannot be cordoned while it is down: run chronik node cordon %[1]d when it is back", id)
	case !n.Cordoned:
		p.add(cordon, id, "cordon node %d, so that it gets no new partitions", id)
	}
	return nil
}

func (p *plan) uncordon(s *survey.State, id int32) {
	if s.Node(id).Cordoned {
		p.add(uncordon, id, "uncordon node %d, so that it gets new partitions again", id)
	}
}

// drain plans to cordon a node, and to move all its replicas to others.
func (p *plan) drain(s *survey.State, id int32) error {
	if s.Node(id).State == "" {
		return unknownNode(s, id)
	}
	p.cordonOptional = true
	if err := p.cordon(s, id); err != nil {
		p.note("%v", err)
	}
	return p.empty(s, id)
}

// empty plans to move all replicas off a node.
func (p *plan) empty(s *survey.State, id int32) error {
	n := s.Node(id)
	if n.Replicas == 0 {
		return nil
	}
	if err := checkLeaders(s, id); err != nil {
		return err
	}
	targets, to := s.IDs(func(n survey.Node) bool { return n.Serves() && !n.Cordoned }), "the other nodes"
	if p.successor != noNode {
		targets, to = append(targets, p.successor), fmt.Sprintf("node %d, or to others where that cannot take them", p.successor)
	}
	stuck := s.Names(func(x *survey.Partition) bool {
		return !x.Moving && slices.Contains(x.Replicas, id) &&
			!slices.ContainsFunc(targets, func(t int32) bool { return !slices.Contains(x.Replicas, t) })
	})
	if len(stuck) > 0 {
		return fmt.Errorf("no node that is up and not cordoned can take the replicas of %s from node %d: "+
			"bring a new one, with chronik node replace %[2]d NEW", survey.Some(stuck), id)
	}
	p.add(drain, id, "move the replicas of node %d (%d) to %s", id, n.Replicas, to)
	return nil
}

func unknownNode(s *survey.State, id int32) error {
	return fmt.Errorf("the cluster has no node %d; it has %s", id, survey.Some(s.IDs(func(survey.Node) bool { return true })))
}

// checkLeaders fails if the node has a replica of a partition that has no leader to replicate from.
func checkLeaders(s *survey.State, id int32) error {
	offline := s.Names(func(x *survey.Partition) bool {
		handsOver := x.Moving && s.Node(id).Serves()
		return x.Leader < 0 && !handsOver && slices.Contains(x.Replicas, id)
	})
	if len(offline) == 0 {
		return nil
	}
	return fmt.Errorf("node %d may have the only copy of records in %s: there is no leader to replicate from. "+
		"Start the nodes that are down. "+
		"If their data is gone for good, accept the loss with chronik cluster elect --unclean TOPIC, or delete the topic", id,
		survey.Some(offline))
}

// remove plans the removal of a node. fewer allows a quorum that tolerates fewer failures than before.
func (p *plan) remove(s *survey.State, id int32, fewer bool) error {
	n := s.Node(id)
	if n.State == "" {
		p.note("%v", unknownNode(s, id))
		return nil
	}
	if len(s.Nodes) == 1 && p.successor == noNode {
		return errors.New("the cluster's only node cannot be removed")
	}
	if err := p.empty(s, id); err != nil {
		return err
	}
	if n.Votes() {
		if err := p.replaceVoter(s, id, fewer); err != nil {
			return err
		}
	}
	p.add(unregister, id, "remove node %d from the cluster; if it runs, it stops", id)
	return nil
}

// replaceVoter plans to remove a voter. Its successor is added first, so that a run interrupted in between leaves an
// even number of voters, for which the next run needs no successor.
func (p *plan) replaceVoter(s *survey.State, id int32, fewer bool) error {
	left := len(s.IDs(survey.Node.Votes)) - 1
	up := len(s.IDs(func(n survey.Node) bool { return n.Votes() && n.ID != id && n.State == survey.Up }))
	switch spares := s.IDs(spare); {
	case p.successor != noNode && !s.Node(p.successor).Votes():
		p.addVoter(p.successor)
		left, up = left+1, up+1
	case left%2 == 1 || fewer:
	case len(spares) > 0:
		p.addVoter(spares[0])
		left, up = left+1, up+1
	case left > 0:
		return fmt.Errorf("no node can replace node %d as a voter, and the %d voters left would survive one failure less: "+
			"bring a new node with chronik node replace %[1]d NEW, or accept that with chronik node remove %[1]d --fewer-voters", id, left)
	}
	if up <= left/2 {
		return fmt.Errorf("the quorum would be lost without node %d: of %d voters left, %d are up. "+
			"Start the nodes that are down, or remove them first", id, left, up)
	}
	p.removeVoter(id)
	return nil
}

// replace plans for another node to take over a node's replicas and voter role.
func (p *plan) replace(s *survey.State, old, successor int32) error {
	if s.Node(old).State == "" && s.Node(successor).State == "" {
		return unknownNode(s, old)
	}
	p.successor = successor
	p.await(s, successor)
	p.uncordon(s, successor)
	return p.remove(s, old, false)
}

// renew plans for a node to return under its own id with an empty directory. It is removed from the voters first,
// because its Raft state is lost with the disk. An even number of voters tells a later run that it still has to be added
// back.
func (p *plan) renew(s *survey.State, id int32) error {
	n := s.Node(id)
	if n.State == "" {
		return unknownNode(s, id)
	}
	down := n.State != survey.Up
	if down {
		if err := checkLeaders(s, id); err != nil {
			return err
		}
		if n.Votes() {
			p.removeVoter(id)
		}
		p.await(s, id)
	}
	if n.Votes() && down || !n.Votes() && len(s.IDs(survey.Node.Votes))%2 == 0 {
		p.addVoter(id)
	}
	if down && n.Replicas > 0 || n.OutOfSync > 0 {
		p.add(awaitSync, id, "wait until the replicas of node %d (%d) are in sync", id, n.Replicas)
	}
	if len(p.Steps) == 0 {
		p.note("node %d is up and in sync; to give it an empty directory, stop it and run this again", id)
	}
	return nil
}
