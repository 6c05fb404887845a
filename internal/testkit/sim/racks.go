package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// onlyRacks restricts the plan to several replicas in one rack, and to faults that change the ISR.
func (p *plan) onlyRacks(rng *rand.Rand) {
	p.racks = pick(rng, "abca", "abcaa", "abcab", "abcaab")
	p.nodes, p.voters, p.partitions, p.minInsync = len(p.racks), 3, 1, 2
	p.factor, p.pace = min(p.nodes, 5), 20*time.Millisecond
	p.faults = []fault{{"lose-rack", (*cluster).loseRack}}
	for _, f := range faults() {
		if slices.Contains([]string{"kill", "slow-disk", "one-way", "reassign"}, f.name) {
			p.faults = append(p.faults, f)
		}
	}
}

// loseRack kills all nodes of a rack.
func (c *cluster) loseRack() {
	rack := c.randomNode().rack
	for _, n := range c.nodes {
		if n.rack == rack {
			c.killFor(n, "kill -9 of its rack")
		}
	}
}

// survivesRackLoss checks that a member of the ISR outside the leader's rack has the committed records, if the replicas are in three
// racks and min.insync.replicas is above 1.
type survivesRackLoss struct{}

// check is called when a leader commits up to an offset, with its ISR.
func (survivesRackLoss) check(k *checkers, p *process, partition int, set []model.NodeID, to model.Offset) {
	view := p.replicas[partition].machine.View()
	adding := p.image.Topics.ByName(k.c.topics[partition]).Partitions[0].Adding
	present, target := map[string]bool{}, map[string]bool{}
	for _, m := range view.Members {
		n := k.c.nodes[m.Node]
		if n.rack != p.node.rack && slices.Contains(set, m.Node) && n.holds(partition, view.LeaderEpoch, to) {
			return
		}
		if m.InSync || !slices.Contains(adding, m.Node) {
			present[n.rack] = true
		}
		if !m.Removing {
			target[n.rack] = true
		}
	}
	if view.MinInsync > 1 && len(present) >= 3 && len(target) >= 3 {
		k.fail("SurvivesRackLoss", "partition %d is committed to %d, and of %v only members in rack %s have that",
			partition, to, set, p.node.rack)
	}
}

// checkProposal is called when a leader proposes an ISR. That may be in one rack, since it then commits nothing.
func (s survivesRackLoss) checkProposal(k *checkers, p *process, partition int, set []model.NodeID) {
	r := p.replicas[partition].machine
	shrinks := slices.ContainsFunc(r.View().ISR(), func(id model.NodeID) bool { return !slices.Contains(set, id) })
	spread := slices.ContainsFunc(set, func(id model.NodeID) bool { return k.c.nodes[id].rack != p.node.rack })
	if shrinks && spread && r.HighWatermark() > 0 {
		s.check(k, p, partition, set, r.HighWatermark())
	}
}
