package health

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// where returns the names of the partitions that meet a condition, and commands that show their topics.
func (e *examination) where(is func(*survey.Partition) bool) (names, describe []string) {
	var topics []string
	for i := range e.Partitions {
		if p := &e.Partitions[i]; is(p) {
			names, topics = append(names, p.Name.String()), append(topics, p.Name.Topic)
		}
	}
	return names, each("chronik topic describe %s", topics)
}

// obstacle is what keeps a partition from having a leader. Of several, the one whose remedy loses least comes first.
type obstacle int

const (
	nodeDown       obstacle = iota // a replica's node is down, and may have every record
	replicaDamaged                 // a replica can be repaired
	tooFewIntact                   // all replicas are up, and no clean election is possible
	electing
)

// checkLeaders reports the partitions without a leader, by what they wait for. It suggests an unclean election only where
// there is no node to wait for, and nothing to repair.
func (e *examination) checkLeaders() {
	damaged, obstacles := e.damagedPartitions(), make(map[*survey.Partition]obstacle)
	var awaited []int32
	var unclean []string
	all, _ := e.where(func(p *survey.Partition) bool {
		if !p.Offline(e.down) {
			return false
		}
		missing := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !notUp(e.Node(id)) })
		switch {
		case damaged[p.Name] && len(p.ISR)+len(p.Lost) == 0: // a closed leader is the whole ISR, so no node that returns is elected
			obstacles[p] = replicaDamaged
		case len(missing) > 0:
			obstacles[p], awaited = nodeDown, append(awaited, missing...)
		case damaged[p.Name]:
			obstacles[p] = replicaDamaged
		case len(p.ISR) < isr.ElectionAnswers(len(p.ISR)+len(p.Lost)) && e.sawAllStorage():
			obstacles[p], unclean = tooFewIntact, append(unclean, fmt.Sprint(p.Name.Topic, ":", p.Name.Partition))
		default:
			obstacles[p] = electing
		}
		return true
	})
	add := func(o obstacle, remedy string, commands ...string) {
		names, describe := e.where(func(p *survey.Partition) bool { found, offline := obstacles[p]; return offline && found == o })
		if len(names) == 0 {
			return
		}
		if e.quorumLost() {
			describe = nil
		}
		e.add(Finding{
			Kind: Offline, What: "no leader for " + some("partition", names), Reason: "partitions without a leader: " + survey.Some(all),
			Meaning: "These partitions are offline: producers and consumers cannot use them.",
			Remedy:  remedy, Commands: append(describe, commands...),
		})
	}
	slices.Sort(awaited)
	back, start := e.bringBack(slices.Compact(awaited))
	add(nodeDown, back+e.withoutAwaited(obstacles), start...)
	add(replicaDamaged, "A replica is damaged, and no other can replace it. The finding about its node says how to repair it.")
	add(tooFewIntact, "All their nodes are up, but too few replicas are known to be complete, so waiting will not help. "+
		"First check that no disk is merely not mounted. An unclean election then takes the best replica that is left, "+
		"and loses the records that it lacks.", each("chronik cluster elect --unclean %s", unclean)...)
	add(electing, "An election takes a moment. If this lasts, read the logs of the nodes that hold the replicas.", readLog)
}

// withoutAwaited says what is left if the nodes that offline partitions wait for do not return.
func (e *examination) withoutAwaited(obstacles map[*survey.Partition]obstacle) string {
	for p, o := range obstacles {
		if o == nodeDown && slices.ContainsFunc(p.Replicas, func(id int32) bool { return !notUp(e.Node(id)) }) {
			return "That loses nothing, however long it takes. Only if the data there is gone for good, see chronik cluster elect --help."
		}
	}
	return "No other node has these records."
}

// damagedPartitions returns those with a replica that an alarm calls damaged.
func (e *examination) damagedPartitions() map[model.TopicPartition]bool {
	damaged := make(map[model.TopicPartition]bool)
	for _, n := range e.Nodes {
		if m := machineOf(n); m != nil {
			for _, a := range m.Alarms {
				if a.Kind == nodeinfo.DamagedReplica {
					damaged[model.TopicPartition{Topic: a.Topic, Partition: model.Partition(a.Partition)}] = true
				}
			}
		}
	}
	return damaged
}

// sawAllStorage reports whether every node that is up has said what is wrong with its replicas.
func (e *examination) sawAllStorage() bool {
	return !slices.ContainsFunc(e.Nodes, func(n survey.Node) bool { return n.Serves() && machineOf(n) == nil })
}

// checkReplicas reports replicas that are lost, stalled or out of sync.
func (e *examination) checkReplicas() {
	lost := e.Names(func(p *survey.Partition) bool { return len(p.Lost) > 0 })
	stalled := e.Names(func(p *survey.Partition) bool { return len(p.Stalled) > 0 })
	for _, n := range e.Nodes {
		if names, describe := e.where(func(p *survey.Partition) bool { return slices.Contains(p.Stalled, n.ID) }); len(names) > 0 {
			e.add(Finding{
				Kind: ReplicasStalled, Node: &n.ID, What: "is stalled in " + some("partition", names),
				Reason: "partitions with stalled replicas, which make no progress: " + survey.Some(stalled),
				Meaning: "The node runs, but these replicas are out of sync and make no progress. " +
					"Waiting will not help, and a reassignment to them does not finish.",
				Remedy: "The node's log says why: look for a full disk, a log that cannot be opened, or a leader that it cannot reach. " +
					"Fix that, or move the replicas to another node.",
				Commands: append(describe, readLog),
			})
		}
		if names, _ := e.where(func(p *survey.Partition) bool { return slices.Contains(p.Lost, n.ID) }); len(names) > 0 {
			e.add(Finding{
				Kind: ReplicasLost, Node: &n.ID, What: "may have lost records of " + some("partition", names),
				Reason:  "partitions with replicas that may have lost records: " + survey.Some(lost),
				Meaning: "These replicas are not elected until they have caught up.",
				Remedy:  "They catch up by themselves once their node is up and their partition has a leader. Stop no other node until then.",
			})
		}
	}
	remedy, start := "A replica whose node runs is catching up, or will be reported as stalled after replica.lag.time.max.ms.", []string{}
	switch {
	case len(e.down) > 0:
		remedy, start = e.bringBack(e.down)
		remedy += "Replicas catch up once their nodes are back."
	case len(stalled) > 0:
		remedy = "Fix the stalled replicas. The others catch up by themselves."
	}
	add := func(f Finding, is func(*survey.Partition) bool) {
		names, describe := e.where(is)
		if len(names) == 0 {
			return
		}
		if e.quorumLost() {
			describe = nil
		}
		f.What, f.Reason = f.What+some("partition", names), f.Reason+survey.Some(names)
		f.Remedy, f.Commands = remedy+" Stop no other node until all are in sync.", append(describe, start...)
		e.add(f)
	}
	add(Finding{
		Kind: UnderMinISR, What: "fewer in-sync replicas than min.insync.replicas in ", Meaning: "Producers with acks=all are refused.",
		Reason: "partitions below min.insync.replicas, which refuse acks=all: ",
	}, func(p *survey.Partition) bool { return p.UnderMinISR(e.down) && !p.LacksSecondRack(e.down) })
	add(Finding{
		Kind: ISRInOneRack, What: "all in-sync replicas are in one rack in ", Meaning: "Producers with acks=all are refused.",
		Reason: "partitions that are in sync in only one rack, which refuse acks=all: ",
	}, func(p *survey.Partition) bool { return p.LacksSecondRack(e.down) })
	add(Finding{
		Kind: UnderReplicated, What: "under-replicated: replicas are out of sync in ", Meaning: "The next failure may stop producers.",
		Reason: "partitions with replicas out of sync: ",
	}, func(p *survey.Partition) bool {
		return p.UnderReplicated(e.down) && !p.Offline(e.down) && !p.UnderMinISR(e.down)
	})
}
