package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/isr"
)

// racks has the rack of each node. Nodes without one share the rack "", as they do for the brokers.
type racks map[int32]string

// count returns how many of the nodes each rack has.
func (r racks) count(nodes []int32) map[string]int {
	counts := make(map[string]int)
	for _, id := range nodes {
		counts[r[id]]++
	}
	return counts
}

// largest returns the rack that has most of the nodes, and how many.
func (r racks) largest(nodes []int32) (rack string, most int) {
	counts := r.count(nodes)
	for _, id := range nodes {
		if counts[r[id]] > most {
			rack, most = r[id], counts[r[id]]
		}
	}
	return rack, most
}

// survivors returns how many of the nodes are left, at least, after the loss of a rack.
func (r racks) survivors(nodes []int32) int {
	_, most := r.largest(nodes)
	return len(nodes) - most
}

// canElect reports whether an ISR can elect a leader cleanly after the loss of any rack.
func (r racks) canElect(members []int32) bool {
	return r.survivors(members) >= isr.ElectionAnswers(len(members))
}

// keepsQuorum reports whether a majority of the voters is left after the loss of any rack.
func (r racks) keepsQuorum(voters []int32) bool {
	return r.survivors(voters) >= isr.Majority(len(voters))
}

// checkRacks reports what would not survive the loss of a rack. A cluster without racks has nothing to report.
func checkRacks(f *Facts, out *findings) {
	r := make(racks)
	var named, unnamed []int32
	for _, n := range f.Nodes {
		r[n.ID] = n.Rack
		if n.ControllerOnly { // its rack matters only to checkVoters
			continue
		}
		if n.Rack == "" {
			unnamed = append(unnamed, n.ID)
		} else {
			named = append(named, n.ID)
		}
	}
	sizes, setRack := r.count(named), run("chronik-server -o broker.rack=RACK")
	switch {
	case len(named) == 0 || len(f.Nodes) == 1:
	case f.Lost != nil:
		out.withoutQuorum()
	case len(unnamed) > 0:
		out.add(Finding{
			Status: Warning, What: "no broker.rack is known, although other nodes have one",
			Meaning: "Such nodes count as one more rack. If they share a rack with others, its loss can lose acknowledged records.",
			Remedy:  "Set broker.rack, and restart the node. Voters and partitions are checked once all nodes have one.", Commands: setRack,
		}, unnamed...)
	case len(sizes) < isr.RacksMin:
		status := Warning
		if len(sizes) == 1 { // nobody expects that to survive
			status = Note
		}
		out.add(Finding{
			Status: status, What: "all nodes are in " + survey.Named("rack", slices.Sorted(maps.Keys(sizes))),
			Meaning: "The loss of a rack can lose acknowledged records, and stop all elections.",
			Remedy:  "Add nodes until there are three racks.", Commands: append(setRack, run("chronik node join ID")...),
		})
	default:
		unreadTopics(f, out)
		r.checkVoters(f, out)
		r.checkPartitions(f, sizes, out)
	}
}

// checkVoters reports a rack without which the metadata quorum has no majority.
func (r racks) checkVoters(f *Facts, out *findings) {
	if f.QuorumErr != nil {
		out.unchecked("the voters are not known", "See "+votersName+".")
		return
	}
	voters := f.IDs(survey.Node.Votes)
	if slices.ContainsFunc(voters, func(id int32) bool { return r[id] == "" }) {
		return // Kafka's dedicated controllers tell no rack
	}
	if rack, most := r.largest(voters); most > 0 && !r.keepsQuorum(voters) {
		out.add(Finding{
			Status: Warning, What: fmt.Sprintf("rack %s has %d of the %d voters", rack, most, len(voters)),
			Meaning: "Without that rack there is no metadata quorum: no leader is elected, and no client is served.",
			Remedy:  "Move votes, while all nodes are up, until each rack has fewer than half.", Commands: r.spreadVotes(f, voters),
		})
	}
}

// spreadVotes returns the commands after which the voters survive the loss of any rack, or none while a node is down.
func (r racks) spreadVotes(f *Facts, voters []int32) (commands []string) {
	if slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.down() }) {
		return nil
	}
	for voters = slices.Clone(voters); !r.keepsQuorum(voters); {
		rack, most := r.largest(voters)
		counts := r.count(voters)
		helps := func(n Node) bool { return !slices.Contains(voters, n.ID) && counts[n.Rack] < max(most-1, 1) }
		if i := slices.IndexFunc(f.Nodes, helps); i >= 0 {
			commands = append(commands, run("chronik cluster quorum add-controller %d", f.Nodes[i].ID)...)
			voters = append(voters, f.Nodes[i].ID)
		}
		if len(voters) > isr.RacksMin {
			i := slices.IndexFunc(voters, func(id int32) bool { return r[id] == rack })
			commands = append(commands, run("chronik cluster quorum remove-controller %d", voters[i])...)
			voters = slices.Delete(voters, i, i+1)
		}
	}
	return commands
}

// rackRisk is what the loss of a rack can do to a partition, and what helps. The command takes a topic.
type rackRisk struct{ what, meaning, remedy, command string }

// checkPartitions reports each partition under its worst risk. sizes has the number of nodes in each rack.
func (r racks) checkPartitions(f *Facts, sizes map[string]int, out *findings) {
	chronik := f.isChronik()
	var risks []rackRisk
	for i := range f.Topics {
		for _, p := range f.Topics[i].Partitions {
			if risk := r.riskOf(&f.Topics[i], p, sizes, chronik); risk.what != "" {
				risks = union(risks, []rackRisk{risk})
			}
		}
	}
	for _, risk := range risks {
		partitions, topics := partitionsWhere(f, func(t *Topic, p survey.Partition) bool { return r.riskOf(t, p, sizes, chronik) == risk })
		out.add(Finding{
			Status: Warning, What: risk.what + " " + survey.Named("partition", partitions), Meaning: risk.meaning, Remedy: risk.remedy,
			Commands: survey.Commands(risk.command, topics),
		})
	}
}

// riskOf returns a partition's worst risk, or zero.
func (r racks) riskOf(t *Topic, p survey.Partition, sizes map[string]int, chronik bool) rackRisk {
	const (
		loses      = "The loss of a rack can lose acknowledged records."
		offline    = "Acknowledged records survive the loss of that rack, but there is no leader until it is back, or an unclean election."
		requireTwo = "chronik topic alter %s -c min.insync.replicas=2"
	)
	replicas := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(p.Adding, id) })
	spread, balance := "Spread the replicas over the racks.", "chronik cluster balance --topics %s"
	if len(replicas) < isr.RacksMin {
		spread, balance = "Use three replicas, each in another rack.", balance+" --replication-factor 3"
	} else if !canSpread(len(replicas), sizes) {
		spread = "First add nodes to the smaller racks, which have too few. Then spread the replicas."
	}
	switch {
	case len(r.count(replicas)) < isr.RacksMin:
		return rackRisk{"fewer than three racks have replicas of", "The loss of a rack can lose acknowledged records, or stop producers.",
			spread, balance}
	case t.minInsync(p) == 1:
		return rackRisk{minInsyncName + " is 1, so commits need no second rack, in", loses, "Require two in-sync replicas.", requireTwo}
	case !chronik: // Kafka commits and elects by other rules
	case !r.canElect(replicas):
		return rackRisk{"one rack has most replicas of", offline, spread, balance}
	case r.survivors(replicas) < t.minInsync(p):
		return rackRisk{"the loss of a rack leaves fewer replicas than " + minInsyncName + " in",
			"Acknowledged records survive, but producers with acks=all are refused until the rack is back.",
			"Require two in-sync replicas. Commits still need a majority of the ISR, and two racks.", requireTwo}
	case len(p.ISR) > 1 && !r.canElect(p.ISR):
		return rackRisk{"one rack has most in-sync replicas of", offline,
			"Bring the replicas in the other racks back in sync.", "chronik topic describe %s"}
	}
	return rackRisk{}
}

// canSpread reports whether so many replicas fit into racks of the given sizes, with a majority in none.
func canSpread(replicas int, sizes map[string]int) bool {
	room := 0
	for _, nodes := range sizes {
		room += min(nodes, isr.Majority(replicas)-1)
	}
	return room >= replicas
}
