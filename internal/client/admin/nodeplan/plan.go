// Package nodeplan plans how nodes are added, cordoned, drained, removed and replaced, for "chronik node" and the console.
//
// A plan follows from the cluster's state alone, and nothing is remembered between runs. So every planner keeps this
// invariant: after any of its steps, planning again yields exactly the remaining steps. Only the functions that take a
// context send requests.
package nodeplan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/survey"
)

// Action is the kind of a step. The names are part of the JSON output.
type Action string

// The actions.
const (
	AwaitNode   Action = "await_node"
	AwaitSync   Action = "await_sync"
	AddVote     Action = "add_vote"
	RemoveVote  Action = "remove_vote"
	Cordon      Action = "cordon"
	Uncordon    Action = "uncordon"
	Drain       Action = "drain"
	Balance     Action = "balance"
	Unregister  Action = "unregister"
	EndThrottle Action = "end_throttle"
)

const (
	// NoNode is the node of a step that concerns the whole cluster.
	NoNode = -1
	// safeVoters is the smallest quorum that survives the loss of a node.
	safeVoters = 3
)

// Step is one change of the cluster, or a wait.
type Step struct {
	Action      Action `json:"action"`
	Node        int32  `json:"node"`
	Description string `json:"description"`
	Done        bool   `json:"done"`
}

// Plan is the list of steps of a guided command, and also its output.
type Plan struct {
	Steps     []Step   `json:"steps"`
	Notes     []string `json:"notes"`
	successor int32    // the preferred target of a drain, or NoNode
	// cordonOptional says that the other steps are taken even if the cluster cannot cordon, or the user may not.
	cordonOptional bool
	renews         bool
}

// New returns a plan without steps.
func New() *Plan { return &Plan{Steps: []Step{}, Notes: []string{}, successor: NoNode} }

// Renews reports whether the plan is for a node that returns under its own id with an empty directory.
func (p *Plan) Renews() bool { return p.renews }

// Find returns the first step with one of the actions, or nil.
func (p *Plan) Find(actions ...Action) *Step {
	if i := slices.IndexFunc(p.Steps, func(s Step) bool { return slices.Contains(actions, s.Action) }); i >= 0 {
		return &p.Steps[i]
	}
	return nil
}

// Add appends a step.
func (p *Plan) Add(a Action, node int32, format string, args ...any) {
	p.Steps = append(p.Steps, Step{Action: a, Node: node, Description: fmt.Sprintf(format, args...)})
}

// Note adds something that the operator should know.
func (p *Plan) Note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) addVoter(id int32) {
	p.Add(AddVote, id, "make node %d a voter of the metadata quorum", id)
}
func (p *Plan) removeVoter(id int32) { p.Add(RemoveVote, id, "remove node %d from the voters", id) }

// await adds a step that waits for a node to be started, unless it is up.
func (p *Plan) await(s *survey.State, id int32) {
	if !s.Node(id).Runs() {
		p.Add(AwaitNode, id, "wait for you to start node %d", id)
	}
}

// CheckChangeable fails if the metadata cannot change, or if the cluster's state is too uncertain for any plan.
func CheckChangeable(s *survey.State) error {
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
func spare(n survey.Node) bool { return n.Runs() && !n.Votes() }

// Join plans the addition of new nodes. If vote is nil, nodes become voters only to reach safeVoters.
func (p *Plan) Join(s *survey.State, ids []int32, vote *bool, balance bool) {
	for _, id := range ids {
		p.await(s, id)
		p.admit(s, id)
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
		p.Note("%d voters survive no more failures than %d", voters, voters-1)
	}
	switch {
	case !balance:
	case len(ids)+len(others(func(n survey.Node) bool { return n.Address != "" })) == 2:
		p.Note("partitions stay where they are, since two nodes are no safer than one: join a third, or run chronik cluster balance")
	default:
		p.Balance(s)
	}
}

// Balance plans to even the cluster out.
func (p *Plan) Balance(s *survey.State) {
	p.noteHidden(s)
	p.Add(Balance, NoNode, "rebalance the partitions, and add the replicas that default.replication.factor asks for")
}

func (p *Plan) noteHidden(s *survey.State) {
	if s.Hidden > 0 {
		p.Note("the replicas of topics that you may not describe (%d) are not moved", s.Hidden)
	}
}

// Cordon plans to keep new replicas off a node. It returns why that is impossible.
func (p *Plan) Cordon(s *survey.State, id int32) error {
	switch n := s.Node(id); {
	case n.State == "":
		return unknownNode(s, id)
	case n.ControllerOnly:
		return holdsNothing(id)
	case !n.Serves():
		return fmt.Errorf("node %d cannot be cordoned while it is down: run chronik node cordon %[1]d when it is back", id)
	case !n.Cordoned:
		p.Add(Cordon, id, "cordon node %d, so that it gets no new partitions", id)
	}
	return nil
}

// Uncordon plans to let a node get new replicas again. It returns why that is impossible.
func (p *Plan) Uncordon(s *survey.State, id int32) error {
	switch n := s.Node(id); {
	case n.State == "":
		return unknownNode(s, id)
	case n.ControllerOnly:
		return holdsNothing(id)
	case !n.Serves():
		return fmt.Errorf("node %d is down: start it first", id)
	}
	p.admit(s, id)
	return nil
}

// admit adds a step that uncordons a node, if it is cordoned.
func (p *Plan) admit(s *survey.State, id int32) {
	if s.Node(id).Cordoned {
		p.Add(Uncordon, id, "uncordon node %d, so that it gets new partitions again", id)
	}
}

// Drain plans to cordon a node, and to move all its replicas to others.
func (p *Plan) Drain(s *survey.State, id int32) error {
	if s.Node(id).State == "" {
		return unknownNode(s, id)
	}
	p.cordonOptional = true
	if err := p.Cordon(s, id); err != nil {
		p.Note("%v", err)
	}
	return p.empty(s, id)
}

// empty plans to move all replicas off a node.
func (p *Plan) empty(s *survey.State, id int32) error {
	p.noteHidden(s)
	n := s.Node(id)
	if n.Replicas == 0 {
		return nil
	}
	if err := checkLeaders(s, id); err != nil {
		return err
	}
	targets, to := s.IDs(func(n survey.Node) bool { return n.Serves() && !n.Cordoned }), "the other nodes"
	if p.successor != NoNode && !s.Node(p.successor).ControllerOnly {
		targets, to = append(targets, p.successor), fmt.Sprintf("node %d, or to others where that cannot take them", p.successor)
	}
	stuck := s.Names(func(x *survey.Partition) bool {
		return !x.Moving && slices.Contains(x.Replicas, id) &&
			!slices.ContainsFunc(targets, func(t int32) bool { return !slices.Contains(x.Replicas, t) })
	})
	if len(stuck) > 0 {
		return fmt.Errorf("too few nodes to empty node %d: no other that is up and not cordoned can take the replicas of %s. "+
			"Add a node with chronik node join NEW, or remove node %[1]d for good with chronik node replace %[1]d NEW", id, survey.Some(stuck))
	}
	p.Add(Drain, id, "move the replicas of node %d (%d) to %s", id, n.Replicas, to)
	return nil
}

func holdsNothing(id int32) error {
	return fmt.Errorf("node %d is a dedicated controller, and never gets partitions", id)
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

// Remove plans the removal of a node. fewer allows a quorum that tolerates fewer failures than before.
func (p *Plan) Remove(s *survey.State, id int32, fewer bool) error {
	n := s.Node(id)
	if n.State == "" {
		p.Note("%v", unknownNode(s, id))
		return nil
	}
	if len(s.Nodes) == 1 && p.successor == NoNode {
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
	p.Add(Unregister, id, "remove node %d from the cluster; if it runs, it stops", id)
	return nil
}

// replaceVoter plans to remove a voter. Its successor is added first, so that a run interrupted in between leaves an
// even number of voters, for which the next run needs no successor.
func (p *Plan) replaceVoter(s *survey.State, id int32, fewer bool) error {
	left := len(s.IDs(survey.Node.Votes)) - 1
	up := len(s.IDs(func(n survey.Node) bool { return n.Votes() && n.ID != id && n.State == survey.Up }))
	switch spares := s.IDs(spare); {
	case p.successor != NoNode && !s.Node(p.successor).Votes():
		p.addVoter(p.successor)
		left, up = left+1, up+1
	case left%2 == 1 || fewer:
	case len(spares) > 0:
		p.addVoter(spares[max(0, slices.IndexFunc(spares, func(id int32) bool { return s.Node(id).ControllerOnly }))])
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

// Replace plans for another node to take over a node's replicas and voter role.
func (p *Plan) Replace(s *survey.State, old, successor int32) error {
	if s.Node(old).State == "" && s.Node(successor).State == "" {
		return unknownNode(s, old)
	}
	p.successor = successor
	p.await(s, successor)
	p.admit(s, successor)
	return p.Remove(s, old, false)
}

// Renew plans for a node to return under its own id with an empty directory. It is removed from the voters first,
// because its Raft state is lost with the disk. An even number of voters tells a later run that it still has to be added
// back.
func (p *Plan) Renew(s *survey.State, id int32) error {
	n := s.Node(id)
	if n.State == "" {
		return unknownNode(s, id)
	}
	p.renews = true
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
		p.Add(AwaitSync, id, "wait until the replicas of node %d (%d) are in sync", id, n.Replicas)
	}
	if len(p.Steps) == 0 {
		p.Note("node %d is up and in sync; to give it an empty directory, stop it and run this again", id)
	}
	return nil
}
