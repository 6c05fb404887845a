package founding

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
	// roundBackoff is the pause between rounds of requests.
	roundBackoff = 50 * time.Millisecond
	// waitingLogInterval is how often a node says what it waits for.
	waitingLogInterval = 2 * time.Second
)

// statuses are those of the peers that have answered in one round.
type statuses map[model.NodeID]status

// agree returns once this node has stored the chosen plan.
func (n *Node) agree(ctx context.Context, o *Options) error {
	if p := n.stored().plan; p != nil {
		if err := n.checkPlan(o, p); err != nil {
			return err
		}
	}
	logged := time.Now()
	for {
		all := n.askPeers(ctx, o)
		if err := n.step(ctx, o, all); err != nil {
			return err
		}
		if s := n.stored(); s.plan != nil && (s.chosen || isChosen(s.plan, o.Registration.Node, all)) {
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
		if err := retry.Sleep(ctx, roundBackoff); err != nil {
			return err
		}
	}
}

func (n *Node) askPeers(ctx context.Context, o *Options) statuses {
	var mu sync.Mutex
	var asking sync.WaitGroup
	all := make(statuses)
	for _, node := range o.Peers {
		asking.Go(func() {
			s, err := ask(ctx, o, node, request{})
			if err == nil && s.WantsInventory && s.ClusterID == n.clusterID {
				s, err = ask(ctx, o, node, request{Inventory: n.encoded})
			}
			if err != nil {
				n.logger.Debug("a node has not reported on the adoption", "asked", node, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			all[node] = s
		})
	}
	asking.Wait()
	return all
}

// step fetches a plan, or else makes one if that is up to this node.
func (n *Node) step(ctx context.Context, o *Options, all statuses) error {
	own, offered := n.stored().plan, false
	for _, node := range o.Peers {
		s := all[node]
		if s.ClusterID != "" && s.ClusterID != n.clusterID {
			return fmt.Errorf("this node was a broker of Kafka's cluster %s, and node %d of cluster %s: correct the list of voters",
				n.clusterID, node, s.ClusterID)
		}
		if s.PlanID.IsZero() || own != nil && (own.ID == s.PlanID || !s.Chosen) {
			continue
		}
		offered = true
		if fetched, err := n.fetchPlan(ctx, o, node); fetched || err != nil {
			return err
		}
	}
	if own != nil || offered {
		return nil
	}
	brokers := n.collect(o, isFounder(o, all))
	if brokers == nil {
		return nil
	}
	p, err := plan.Make(plan.Input{Brokers: brokers, Voters: o.Voters, Index: quorum.BeginningIndex, NewID: model.NewUUID})
	if err != nil {
		return fmt.Errorf("%w; go back to Kafka with chronik-server adopt --undo", err)
	}
	n.logger.Info("Planned the adoption from the brokers' inventories", "brokers", slices.Sorted(maps.Keys(p.Members)), "voters", p.Voters)
	return n.store(p, false)
}

// fetchPlan stores another node's plan. A request that fails is no error.
func (n *Node) fetchPlan(ctx context.Context, o *Options, node model.NodeID) (fetched bool, _ error) {
	s, err := ask(ctx, o, node, request{WantsPlan: true})
	if err != nil || len(s.Plan) == 0 || n.stored().plan != nil && !s.Chosen {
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
	return true, n.store(p, s.Chosen)
}

// checkPlan refuses a plan that was made for another state of this node.
func (n *Node) checkPlan(o *Options, p *plan.Plan) error {
	self := o.Registration.Node
	switch m := p.Members[self]; {
	case m != nil && m.Directory != o.Registration.Directory:
		return fmt.Errorf("the other nodes have taken over with an earlier adoption of %s: run chronik-server adopt --undo and adopt "+
			"on all of them. Or give this node empty directories, to have it copy its replicas from them; it then lacks what only it has", n.dir)
	case m != nil && slices.Contains(p.Voters, self) && !slices.Equal(p.Voters, o.Voters):
		return fmt.Errorf("the adoption has begun with the voters %v, and this node's configuration differs: name those voters", p.Voters)
	}
	return nil
}

// isFounder reports whether every voter with a lower id is absent. One that answers with an inventory is not.
func isFounder(o *Options, all statuses) bool {
	self := slices.Index(o.Voters, o.Registration.Node)
	return self >= 0 && !slices.ContainsFunc(o.Voters[:self], func(node model.NodeID) bool {
		return all[node].ClusterID != "" || !slices.Contains(o.Absent, node)
	})
}

// isChosen reports whether the plan that this node has stored is known to be chosen.
func isChosen(p *plan.Plan, self model.NodeID, all statuses) bool {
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

// collect makes this node ask for inventories, or stop that. It returns them once they suffice for a plan.
func (n *Node) collect(o *Options, founder bool) []plan.Broker {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !founder {
		n.mu.offers = nil
		return nil
	}
	if n.mu.offers == nil {
		n.mu.offers = map[model.NodeID]*offered{
			o.Registration.Node: {plan.Broker{Inventory: n.inventory, Registration: o.Registration}, o.Voters},
		}
	}
	var brokers []plan.Broker
	for _, offer := range n.mu.offers {
		brokers = append(brokers, offer.Broker)
	}
	n.mu.blocked = blocker(o, n.mu.offers, plan.Needed(plan.Newest(brokers), o.Voters))
	if n.mu.blocked != "" {
		return nil
	}
	return brokers
}

// blocker says why the founder cannot make a plan from these offers, or returns "".
func blocker(o *Options, offers map[model.NodeID]*offered, needed []model.NodeID) string {
	founder, voting := o.Registration.Node, 0
	for _, node := range slices.Sorted(maps.Keys(offers)) {
		isVoter, its := slices.Contains(o.Voters, node), offers[node].voters
		if (isVoter || len(its) > 0) && !slices.Equal(its, o.Voters) {
			return fmt.Sprintf("node %d was given the voters %v, and node %d %v: give all nodes the same controller.quorum.voters",
				founder, o.Voters, node, its)
		}
		if isVoter {
			voting++
		}
	}
	missing := slices.DeleteFunc(needed, func(node model.NodeID) bool { return offers[node] != nil || slices.Contains(o.Absent, node) })
	switch {
	case len(missing) > 0:
		return fmt.Sprintf("node %d lacks the inventories of the brokers %v: %s", founder, missing, missingAdvice)
	case voting < isr.Majority(len(o.Voters)):
		return fmt.Sprintf("a majority of the voters %v is needed, and too many are absent: name other brokers in controller.quorum.voters", o.Voters)
	}
	return ""
}

const missingAdvice = "run chronik-server adopt there and start them; name those that are gone for good in the voters' adopt.absent.brokers"

// waitingFor says why this node has no chosen plan yet.
func (n *Node) waitingFor(o *Options, all statuses) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.mu.stored.plan != nil:
		return fmt.Sprintf("the plan is made, and a majority of the voters %v has to be up", n.mu.stored.plan.Voters)
	case n.mu.offers != nil:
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
