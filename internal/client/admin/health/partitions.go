package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/isr"
)

// partitions are some partitions of the state, in its order.
type partitions []*survey.Partition

func (all partitions) names() (names []string) {
	for _, p := range all {
		names = append(names, p.Name.String())
	}
	return names
}

// count begins a sentence with the number of the partitions, and a verb that agrees with it.
func (all partitions) count(one, many string) string {
	return fmt.Sprint(len(all), agree(len(all), " partition "+one, " partitions "+many))
}

// describe returns commands that show the partitions' topics, if that can work.
func (e *examination) describe(all partitions) []string {
	var topics []string
	for _, p := range all {
		if !e.QuorumLost() {
			topics = append(topics, p.Name.Topic)
		}
	}
	return survey.Commands("chronik topic describe %s", topics)
}

// byCause calls report once for each cause of the partitions that meet a condition. Those without a cause come together too.
func (e *examination) byCause(is func(*survey.Partition) bool, causeOf func(*survey.Partition) *Finding, report func(*Finding, partitions)) {
	var causes []*Finding
	var keys []string
	found := make(map[string]partitions)
	for i := range e.Partitions {
		p := &e.Partitions[i]
		if !is(p) {
			continue
		}
		cause, key := cmp.Or(e.noQuorum, causeOf(p)), ""
		if cause != nil {
			key = cmp.Or(cause.Cause, cause.Reason)
		}
		if found[key] == nil {
			causes, keys = append(causes, cause), append(keys, key)
		}
		found[key] = append(found[key], p)
	}
	for i, key := range keys {
		report(causes[i], found[key])
	}
}

// whyBehind returns the finding that explains why a replica is not in sync, or nil.
func (e *examination) whyBehind(p *survey.Partition, node int32) *Finding {
	if slices.Contains(e.down, node) {
		return e.ofNode[node]
	}
	return cmp.Or(e.ofReplica[replica{p.Name, node}], e.ofDisk[node])
}

// whyShort returns the finding that explains why a partition lacks replicas. It is nil if one of them is behind for no known
// cause, because the remedy for the others would not end that.
func (e *examination) whyShort(p *survey.Partition) (first *Finding) {
	inSync := p.InSync(e.down)
	for _, id := range p.Replicas {
		if slices.Contains(inSync, id) || slices.Contains(p.Adding, id) {
			continue
		}
		cause := e.whyBehind(p, id)
		if cause == nil {
			return nil
		}
		if first == nil || cause.Kind == NodeDown && first.Kind != NodeDown {
			first = cause
		}
	}
	return first
}

// served counts the partitions that take reads and writes.
func (e *examination) served() (count int) {
	for i := range e.Partitions {
		p := &e.Partitions[i]
		if full := e.ofDisk[p.Leader]; !p.Offline(e.down) && !p.UnderMinISR(e.down) && (full == nil || full.Kind != DiskFull) {
			count++
		}
	}
	return count
}

// obstacle is what keeps a partition from having a leader. Of several, the one whose remedy loses least comes first.
type obstacle int

const (
	nodeDown       obstacle = iota // a replica's node is down, and may have every record
	replicaDamaged                 // a replica can be repaired
	tooFewIntact                   // all replicas are up, and no clean election is possible
	electing
)

// obstacleOf returns what a partition without a leader waits for, and the finding about that. It leaves an unclean election
// for where there is no node to wait for, and nothing to repair.
func (e *examination) obstacleOf(p *survey.Partition) (obstacle, *Finding) {
	var damaged *Finding
	for _, id := range p.Replicas {
		damaged = cmp.Or(damaged, e.ofReplica[replica{p.Name, id}])
	}
	down := slices.IndexFunc(p.Replicas, func(id int32) bool { return slices.Contains(e.down, id) })
	switch {
	case damaged != nil && (down < 0 || len(p.ISR)+len(p.Lost) == 0): // a closed leader is the whole ISR, so no node that returns is elected
		return replicaDamaged, damaged
	case down >= 0:
		return nodeDown, e.ofNode[p.Replicas[down]]
	case len(p.ISR) < isr.ElectionAnswers(len(p.ISR)+len(p.Lost)) && e.sawAllStorage():
		return tooFewIntact, nil
	}
	return electing, nil
}

// checkLeaders reports the partitions without a leader, by what they wait for.
func (e *examination) checkLeaders() {
	for _, o := range []obstacle{nodeDown, replicaDamaged, tooFewIntact, electing} {
		e.byCause(func(p *survey.Partition) bool {
			if !p.Offline(e.down) {
				return false
			}
			found, _ := e.obstacleOf(p)
			return found == o
		}, func(p *survey.Partition) *Finding {
			_, cause := e.obstacleOf(p)
			return cause
		}, func(cause *Finding, found partitions) { e.addOffline(o, cause, found) })
	}
}

func (e *examination) addOffline(o obstacle, cause *Finding, found partitions) {
	names := found.names()
	f := Finding{
		Kind: Offline, What: "no leader for " + survey.Named("partition", names), Reason: "partitions without a leader: " + survey.Some(names),
		Meaning: "These partitions are offline: producers and consumers cannot use them.",
	}
	switch o {
	case nodeDown:
		advice, commands := e.howToStart()
		f.Remedy, f.Commands = "Bring back the nodes that hold their replicas."+advice, commands
	case replicaDamaged:
		f.Remedy = "A replica is damaged, and no other can replace it. The finding about its node says how to repair it."
	case tooFewIntact:
		var unclean []string
		for _, p := range found {
			unclean = append(unclean, fmt.Sprint(p.Name.Topic, ":", p.Name.Partition))
		}
		f.Remedy = "All their nodes are up, but too few replicas are known to be complete, so waiting will not help. " +
			"First check that no disk is merely not mounted. An unclean election then takes the best replica that is left, " +
			"and loses the records that it lacks."
		f.Commands = append(e.describe(found), survey.Commands("chronik cluster elect --unclean -- %s", unclean)...)
	case electing:
		f.Remedy, f.Commands = "An election takes a moment. If this lasts, read the logs of the nodes that hold the replicas.", []string{readLog}
	}
	added := e.add(f)
	e.blame(cause, added, found.count("is", "are")+" unavailable, without a leader: "+survey.Some(names))
	for _, p := range found {
		e.offline[p.Name] = added
	}
}

// whileAwaited returns two sentences for nodes that offline partitions wait for: what their return saves, and what is left if
// they do not return. Each begins with a space, or is empty.
func (e *examination) whileAwaited(nodes []int32) (safety, lastResort string) {
	for i := range e.Partitions {
		p := &e.Partitions[i]
		if !p.Offline(e.down) || !slices.ContainsFunc(p.Replicas, func(id int32) bool { return slices.Contains(nodes, id) }) {
			continue
		}
		if o, _ := e.obstacleOf(p); o != nodeDown {
			continue
		}
		if slices.ContainsFunc(p.Replicas, func(id int32) bool { return !slices.Contains(e.down, id) }) {
			return " That loses nothing, however long it takes.", " Only if the data there is gone for good, see chronik cluster elect --help."
		}
		safety = " No other node has the records of the unavailable partitions."
	}
	return safety, ""
}

// sawAllStorage reports whether every node that is not down has said what is wrong with its replicas.
func (e *examination) sawAllStorage() bool {
	return !slices.ContainsFunc(e.Nodes, func(n survey.Node) bool {
		return n.State == survey.Unreachable || n.Serves() && machineOf(n) == nil
	})
}

// checkReplicas reports replicas that are stalled or lost, and then the partitions that lack replicas.
func (e *examination) checkReplicas() {
	for _, n := range e.Nodes {
		e.checkReplicasOf(n.ID)
	}
	short := func(f Finding, is func(*survey.Partition) bool, line func(partitions) string) {
		e.byCause(is, e.whyShort, func(cause *Finding, found partitions) {
			f, names := f, found.names()
			f.What, f.Reason = f.What+survey.Named("partition", names), f.Reason+survey.Some(names)
			f.Remedy, f.Commands = "The replicas catch up once the cause has ended.", e.describe(found)
			if behind := e.catchingUp(found); cause == nil && len(behind) > 0 {
				f.Remedy = "Wait for " + survey.Named("node", behind) + " to catch up. " +
					"A replica that makes no progress is reported as stalled after replica.lag.time.max.ms."
				f.Commands = f.Commands[:min(len(f.Commands), 1)]
			}
			f.Remedy += " Stop no other node until all are in sync."
			e.blame(cause, e.add(f), line(found))
		})
	}
	short(Finding{
		Kind: UnderMinISR, What: "fewer in-sync replicas than min.insync.replicas in ", Meaning: "Producers with acks=all are refused.",
		Reason: "partitions below min.insync.replicas, which refuse acks=all: ",
	}, func(p *survey.Partition) bool { return p.UnderMinISR(e.down) && !p.LacksSecondRack(e.down) }, func(found partitions) string {
		return found.count("refuses", "refuse") + " acks=all, with fewer replicas than min.insync.replicas: " + survey.Some(found.names())
	})
	short(Finding{
		Kind: ISRInOneRack, What: "all in-sync replicas are in one rack in ", Meaning: "Producers with acks=all are refused.",
		Reason: "partitions that are in sync in only one rack, which refuse acks=all: ",
	}, func(p *survey.Partition) bool { return p.LacksSecondRack(e.down) }, func(found partitions) string {
		return found.count("refuses", "refuse") + " acks=all, with all in-sync replicas in one rack: " + survey.Some(found.names())
	})
	short(Finding{
		Kind: UnderReplicated, What: "under-replicated: replicas are out of sync in ", Reason: "partitions with replicas out of sync: ",
		Meaning: "They are served, but the next failure may stop producers.",
	}, func(p *survey.Partition) bool {
		return p.UnderReplicated(e.down) && !p.Offline(e.down) && !p.UnderMinISR(e.down)
	}, func(found partitions) string {
		return found.count("has", "have") + " replicas out of sync, and " + agree(len(found), "is", "are") + " still served"
	})
}

// catchingUp lists the nodes whose replicas of some partitions are out of sync for no known cause.
func (e *examination) catchingUp(found partitions) []int32 {
	return e.IDs(func(n survey.Node) bool {
		return slices.ContainsFunc(found, func(p *survey.Partition) bool {
			return slices.Contains(p.Replicas, n.ID) && !slices.Contains(p.ISR, n.ID) && e.whyBehind(p, n.ID) == nil
		})
	})
}

// checkReplicasOf reports the stalled and the lost replicas of a node.
func (e *examination) checkReplicasOf(node int32) {
	report := func(cause *Finding, found partitions, f Finding) {
		f.Node, f.What, f.Reason = &node, f.What+survey.Named("partition", found.names()), f.Reason+survey.Some(found.names())
		added := e.add(f)
		e.blame(cause, added, f.Reason)
		for _, p := range found {
			e.ofReplica[replica{p.Name, node}] = added
		}
	}
	why := func(p *survey.Partition) *Finding { return cmp.Or(e.whyBehind(p, node), e.offline[p.Name]) }
	e.byCause(func(p *survey.Partition) bool { return slices.Contains(p.Stalled, node) }, why, func(cause *Finding, found partitions) {
		report(cause, found, Finding{
			Kind: ReplicasStalled, What: "is stalled in ", Reason: fmt.Sprintf("node %d has stalled replicas, which make no progress: ", node),
			Meaning: "The node runs, but these replicas are out of sync and make no progress. " +
				"Waiting will not help, and a reassignment to them does not finish.",
			Remedy: "The node's log says why: look for a full disk, a log that cannot be opened, or a leader that it cannot reach. " +
				"Fix that, or move the replicas to another node.",
			Commands: []string{readLog},
		})
	})
	e.byCause(func(p *survey.Partition) bool { return slices.Contains(p.Lost, node) }, why, func(cause *Finding, found partitions) {
		report(cause, found, Finding{
			Kind: ReplicasLost, What: "may have lost records of ", Reason: fmt.Sprintf("node %d has replicas that may have lost records: ", node),
			Meaning: "These replicas are not elected until they have caught up.",
			Remedy:  "They catch up by themselves once their node is up and their partition has a leader. Stop no other node until then.",
		})
	})
}
