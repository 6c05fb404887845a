package firststart

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/plan"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// pollInterval is the pause between rounds of status requests.
	pollInterval = 50 * time.Millisecond
	// waitingLogInterval is how often a node logs what it is waiting for.
	waitingLogInterval = 2 * time.Second
)

// statuses holds the responses of one round of polling. A peer that has not responded has no entry.
type statuses map[model.NodeID]status

// agreeOnPlan polls the peers until this node has stored a plan, and knows that the plan is chosen.
func (n *Node) agreeOnPlan(ctx context.Context, o *Options) error {
	if p := n.stored().plan; p != nil {
		if err := n.checkPlan(o, p); err != nil {
			return err
		}
	}
	logged := time.Now()
	for {
		all := n.pollPeers(ctx, o)
		if err := n.fetchOrMakePlan(ctx, o, all); err != nil {
			return err
		}
		if n.stored().isChosen(o.Registration.Node, all) {
			n.mu.Lock()
			n.mu.stored.chosen = true
			n.mu.Unlock()
			return nil
		}
		if time.Since(logged) >= waitingLogInterval {
			logged = time.Now()
			n.logger.Info("Waiting for other nodes, to take over from Kafka together", "reason", n.waitingFor(o, all))
			o.Waiting()
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// pollPeers requests the status of all peers concurrently, and sends this node's inventory to a peer that asks for it.
func (n *Node) pollPeers(ctx context.Context, o *Options) statuses {
	var mu sync.Mutex
	var requests sync.WaitGroup
	all := make(statuses)
	for _, node := range o.Peers {
		requests.Go(func() {
			s, err := sendRequest(ctx, o, node, request{})
			if err == nil && s.WantsInventory && s.ClusterID == n.clusterID {
				s, err = sendRequest(ctx, o, node, request{Inventory: n.encodedInventory})
			}
			if err != nil {
				n.logger.Debug("a request for a node's adoption status has failed", "asked", node, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			all[node] = s
		})
	}
	requests.Wait()
	return all
}

// fetchOrMakePlan acts on one round of statuses. It fetches a peer's plan if this node has none, or if the peer has a
// different plan that is chosen. If no plan is known, and this node is the founder and has all inventories, it makes
// the plan.
func (n *Node) fetchOrMakePlan(ctx context.Context, o *Options, all statuses) error {
	own := n.stored().plan
	peerHasPlan := false
	for _, node := range o.Peers {
		s := all[node]
		if s.ClusterID != "" && s.ClusterID != n.clusterID {
			return fmt.Errorf("this node was a broker of Kafka's cluster %s, and node %d of cluster %s: "+
				"correct the list of voters",
				n.clusterID, node, s.ClusterID)
		}
		if s.PlanID.IsZero() {
			continue
		}
		supersedesOwn := own != nil && own.ID != s.PlanID && s.Chosen
		if own != nil && !supersedesOwn {
			continue
		}
		peerHasPlan = true
		if fetched, err := n.fetchPlan(ctx, o, node); fetched || err != nil {
			return err
		}
	}
	if own != nil || peerHasPlan {
		return nil
	}
	brokers := n.collectInventories(o, isFounder(o, all))
	if brokers == nil {
		return nil
	}
	p, err := plan.Make(plan.Input{Brokers: brokers, Voters: o.Voters, Index: quorum.BeginningIndex, NewID: model.NewUUID})
	if err != nil {
		return fmt.Errorf("%w; go back to Kafka with chronik-server adopt --undo", err)
	}
	n.logger.Info("Planned the adoption from the brokers' inventories",
		"brokers", slices.Sorted(maps.Keys(p.Members)), "voters", p.Voters)
	return n.storePlan(p, false)
}

// fetchPlan downloads, checks and stores another node's plan. A failed request is no error: the next round retries it.
func (n *Node) fetchPlan(ctx context.Context, o *Options, node model.NodeID) (fetched bool, _ error) {
	s, err := sendRequest(ctx, o, node, request{WantsPlan: true})
	received := err == nil && len(s.Plan) > 0
	if !received || !n.mayStore(s) {
		n.logger.Debug("a node has not sent its plan", "asked", node, "error", err)
		return false, nil
	}
	p, err := inventory.Decode[plan.Plan](s.Plan)
	if err != nil {
		return false, fmt.Errorf("the plan of node %d: %w", node, err)
	}
	if err := n.checkPlan(o, p); err != nil {
		return false, err
	}
	return true, n.storePlan(p, s.Chosen)
}

// mayStore reports whether this node may store the plan in a peer's status. Only a chosen plan replaces a stored one.
func (n *Node) mayStore(s status) bool { return n.stored().plan == nil || s.Chosen }

// checkPlan rejects a plan that was made for an earlier adoption of this node's directory, or for other voters.
func (n *Node) checkPlan(o *Options, p *plan.Plan) error {
	self := o.Registration.Node
	switch m := p.Members[self]; {
	case m != nil && m.Directory != o.Registration.Directory:
		return fmt.Errorf("the other nodes have taken over with an earlier adoption of %s: "+
			"run chronik-server adopt --undo and adopt "+
			"on all of them. Or start this node on empty directories, so that it replicates from the others; "+
			"records that only this node has are then lost", n.dir)
	case m != nil && slices.Contains(p.Voters, self) && !slices.Equal(p.Voters, o.Voters):
		return fmt.Errorf("the adoption has begun with the voters %v, and this node's configuration differs: "+
			"name those voters", p.Voters)
	}
	return nil
}

// isFounder reports whether this node has to make the plan: it is a voter, and every voter with a lower id is absent. A
// voter that responds from an adopted directory is present, even if it was declared absent.
func isFounder(o *Options, all statuses) bool {
	self := slices.Index(o.Voters, o.Registration.Node)
	return self >= 0 && !slices.ContainsFunc(o.Voters[:self], func(node model.NodeID) bool {
		return all[node].ClusterID != "" || !slices.Contains(o.Absent, node)
	})
}

// isChosen reports whether there is a stored plan that is known to be chosen: this node or a peer has learned so
// before, or a majority of the plan's voters has stored the plan.
func (own storedPlan) isChosen(self model.NodeID, all statuses) bool {
	p := own.plan
	if p == nil {
		return false
	}
	if own.chosen {
		return true
	}
	stored := 0
	for _, node := range p.Quorum() {
		if node == self || all[node].PlanID == p.ID {
			stored++
		}
	}
	for _, s := range all {
		if s.PlanID == p.ID && s.Chosen {
			return true
		}
	}
	return stored >= isr.Majority(len(p.Voters))
}

// collectInventories turns the collection of inventories on or off, depending on whether this node is the founder.
// While it is on, Handle asks each polling node for its inventory. The result is nil until the inventories suffice for
// a plan.
func (n *Node) collectInventories(o *Options, founder bool) []plan.Broker {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !founder {
		n.mu.submissions = nil
		return nil
	}
	if n.mu.submissions == nil {
		n.mu.submissions = map[model.NodeID]*submission{
			o.Registration.Node: {plan.Broker{Inventory: n.inventory, Registration: o.Registration}, o.Voters},
		}
	}
	var brokers []plan.Broker
	for _, submitted := range n.mu.submissions {
		brokers = append(brokers, submitted.Broker)
	}
	n.mu.blocked = blockedReason(o, n.mu.submissions, plan.RequiredNodes(plan.NewestMetadata(brokers), o.Voters))
	if n.mu.blocked != "" {
		return nil
	}
	return brokers
}

// blockedReason explains why the founder cannot make a plan from these submissions yet. It returns "" if it can.
func blockedReason(o *Options, submissions map[model.NodeID]*submission, needed []model.NodeID) string {
	founder := o.Registration.Node
	votersPresent := 0
	for _, node := range slices.Sorted(maps.Keys(submissions)) {
		isVoter := slices.Contains(o.Voters, node)
		nodeVoters := submissions[node].voters
		mustMatch := isVoter || len(nodeVoters) > 0
		if mustMatch && !slices.Equal(nodeVoters, o.Voters) {
			return fmt.Sprintf("node %d was given the voters %v, and node %d %v: "+
				"give all nodes the same controller.quorum.voters",
				founder, o.Voters, node, nodeVoters)
		}
		if isVoter {
			votersPresent++
		}
	}
	missing := slices.DeleteFunc(needed, func(node model.NodeID) bool {
		return submissions[node] != nil || slices.Contains(o.Absent, node)
	})
	switch {
	case len(missing) > 0:
		return fmt.Sprintf("node %d lacks the inventories of the brokers %v: %s", founder, missing, missingAdvice)
	case votersPresent < isr.Majority(len(o.Voters)):
		return fmt.Sprintf("a majority of the voters %v is needed, and too many are absent: "+
			"name other brokers in controller.quorum.voters", o.Voters)
	}
	return ""
}

const missingAdvice = "run chronik-server adopt there and start them; " +
	"name those that are gone for good in the voters' adopt.absent.brokers"

// waitingFor explains to the operator why this node has no chosen plan yet.
func (n *Node) waitingFor(o *Options, all statuses) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.mu.stored.plan != nil:
		return fmt.Sprintf("the plan is made, and a majority of the voters %v has to be up", n.mu.stored.plan.Voters)
	case n.mu.submissions != nil:
		return n.mu.blocked
	}
	var missing []model.NodeID
	for _, node := range o.Peers {
		if all[node].Blocked != "" {
			return all[node].Blocked
		}
		if all[node].ClusterID == "" {
			missing = append(missing, node)
		}
	}
	if len(missing) == 0 {
		return "no node collects the inventories: give all nodes the same controller.quorum.voters"
	}
	return fmt.Sprintf("the nodes %v do not answer, or were not adopted: %s", missing, missingAdvice)
}
