package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/nodeinfo"
)

// displacedPercentMax is the default of Kafka's former leader.imbalance.per.broker.percentage.
const displacedPercentMax = 10

// partitionsWhere returns the names of the partitions that meet a condition, and of their topics.
func partitionsWhere(f *Facts, is func(*Topic, Partition) bool) (partitions, topics []string) {
	for i := range f.Topics {
		t, before := &f.Topics[i], len(partitions)
		for _, p := range t.Partitions {
			if is(t, p) {
				partitions = append(partitions, fmt.Sprintf("%s-%d", t.Name, p.Index))
			}
		}
		if len(partitions) > before {
			topics = append(topics, t.Name)
		}
	}
	return partitions, topics
}

// minInsync returns min.insync.replicas, capped at the number of replicas as brokers do. It is 0 if unknown.
func (t *Topic) minInsync(p Partition) int {
	n, _ := strconv.Atoi(t.Settings[minInsyncName])
	return min(n, len(p.Replicas))
}

// refusesAcksAll reports whether the ISR is too small. A replica that a reassignment adds is required only once it is in sync.
func (t *Topic) refusesAcksAll(p Partition) bool {
	required := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return slices.Contains(p.Adding, id) && !slices.Contains(p.ISR, id)
	})
	return len(p.ISR) < min(t.minInsync(p), len(required))
}

// checkOffline reports the partitions without a leader, and the nodes that they wait for.
func checkOffline(f *Facts, out *findings) {
	var awaited []int32
	survivors := false
	offline, topics := partitionsWhere(f, func(_ *Topic, p Partition) bool {
		for _, id := range p.Replicas {
			if p.Leader < 0 && f.isDown(id) {
				awaited = union(awaited, []int32{id})
			} else if p.Leader < 0 {
				survivors = true
			}
		}
		return p.Leader < 0
	})
	if len(offline) == 0 {
		return
	}
	finding := Finding{
		Status: Critical, What: "no leader for " + some("partition", offline),
		Meaning: "These partitions are offline: producers and consumers cannot use them.",
		Remedy:  "Read the logs of the nodes that hold the replicas.", Commands: each("chronik topic describe %s", topics),
	}
	slices.Sort(awaited)
	if len(awaited) > 0 {
		finding.Remedy, finding.Commands = "Start "+some("node", awaited)+".", append(finding.Commands, startNode()[0])
	}
	if survivors {
		finding.Remedy += " If the replicas that were last in the ISR are gone for good, chronik cluster elect --unclean TOPIC " +
			"elects one that is up, and loses the records that it lacks."
	} else {
		finding.Remedy += " No other node has these records."
	}
	out.add(finding)
}

// checkLeaders reports offline partitions, and too many partitions that are not led by their preferred replica.
func checkLeaders(f *Facts, out *findings) {
	unseenTopics(f, out)
	checkOffline(f, out)
	total := 0
	displaced, _ := partitionsWhere(f, func(_ *Topic, p Partition) bool {
		total++
		return p.Leader >= 0 && len(p.Replicas) > 0 && p.Leader != p.Replicas[0] && slices.Contains(p.ISR, p.Replicas[0])
	})
	if len(displaced)*100 > total*displacedPercentMax {
		out.add(Finding{
			Status: Note, What: fmt.Sprintf("%d of %d partitions are not led by their preferred replica", len(displaced), total),
			Meaning:  "Some nodes do more than their share. That is usual after a restart.",
			Remedy:   "Wait for auto.leader.rebalance.enable, or run a preferred leader election now.",
			Commands: run("chronik cluster elect"),
		})
	}
}

// stallsByNode groups the stalled replicas by the node that holds them.
func stallsByNode(f *Facts) map[int32][]nodeinfo.Stall {
	all := make(map[int32][]nodeinfo.Stall)
	for i := range f.Nodes {
		for _, s := range f.Nodes[i].Stalls {
			all[s.Node] = append(all[s.Node], s)
		}
	}
	return all
}

func stalledFinding(stalls []nodeinfo.Stall) Finding {
	var partitions, topics []string
	for _, s := range stalls {
		partitions, topics = append(partitions, fmt.Sprintf("%s-%d", s.Topic, s.Partition)), append(topics, s.Topic)
	}
	slices.Sort(partitions)
	slices.Sort(topics)
	return Finding{
		Status: Critical, What: "stalled in " + some("partition", partitions),
		Meaning: "The node runs, but these replicas are out of sync and make no progress. " +
			"Waiting will not help, and a reassignment to them does not finish.",
		Remedy: "The node's log says why: look for a full disk, a log that cannot be opened, or a leader that it cannot reach. " +
			"Fix that, or move the replicas to another node.",
		Commands: append(each("chronik topic describe %s", slices.Compact(topics)), "journalctl -u chronik"),
	}
}

// checkReplication reports stalled replicas, under-replicated partitions, and topics with a replication factor of 1.
func checkReplication(f *Facts, out *findings) {
	unreadTopics(f, out)
	stalled := stallsByNode(f)
	for _, node := range slices.Sorted(maps.Keys(stalled)) {
		out.add(stalledFinding(stalled[node]), node)
	}
	remedy := "See which nodes are missing, and start them. A replica whose node runs is catching up, " +
		"or will be reported as stalled after replica.lag.time.max.ms."
	if len(stalled) > 0 {
		remedy = "Fix the stalled replicas, and start the nodes that are missing."
	}
	behind := func(status Status, what, meaning string, is func(*Topic, Partition) bool) {
		// cluster.leaders reports the partitions that are offline.
		if found, topics := partitionsWhere(f, func(t *Topic, p Partition) bool { return p.Leader >= 0 && is(t, p) }); len(found) > 0 {
			commands := each("chronik topic describe %s", topics)
			if slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.Down }) {
				commands = append(commands, startNode()[0])
			}
			out.add(Finding{Status: status, What: what + some("partition", found), Meaning: meaning, Remedy: remedy, Commands: commands})
		}
	}
	behind(Critical, "fewer in-sync replicas than min.insync.replicas in ", "Producers with acks=all are refused.", (*Topic).refusesAcksAll)
	behind(Warning, "under-replicated: replicas are out of sync in ",
		"The next failure may stop producers. During a reassignment this is expected.",
		func(t *Topic, p Partition) bool { return !t.refusesAcksAll(p) && len(p.ISR) < len(p.Replicas) })
	_, single := partitionsWhere(f, func(_ *Topic, p Partition) bool { return len(p.Replicas) == 1 })
	if len(single) > 0 && len(f.Nodes) > 1 {
		out.add(Finding{
			Status: Warning, What: "the replication factor is 1 for " + some("topic", single),
			Meaning: "The records are unavailable while their node is down, and lost with its disk.",
			Remedy:  "Add replicas on other nodes.", Commands: run("chronik cluster balance --topics %s --replication-factor %d",
				strings.Join(single[:min(len(single), namedMax)], ","), min(3, len(f.Nodes))),
		})
	}
}
