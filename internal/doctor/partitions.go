package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// displacedPercentMax is the default of Kafka's former leader.imbalance.per.broker.percentage.
const displacedPercentMax = 10

// partitionsWhere names the partitions of a kind, and their topics.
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

// minInsync is 0 if it is not known. Brokers never ask for more copies than there are.
func (t *Topic) minInsync(p Partition) int {
	n, _ := strconv.Atoi(t.Settings[minInsyncName])
	return min(n, len(p.Replicas))
}

func checkLeaders(f *Facts, out *findings) {
	unseenTopics(f, out)
	if offline, topics := partitionsWhere(f, func(_ *Topic, p Partition) bool { return p.Leader < 0 }); len(offline) > 0 {
		out.add(Finding{
			Status: Critical, What: "no leader for " + some("partition", offline), Meaning: "Nothing can be written or read there.",
			Remedy:   "Start the nodes that were in sync last. If they are gone for good, chronik cluster elect --unclean takes what is left, and loses the rest.",
			Commands: append(each("chronik topic describe %s", topics), "systemctl start chronik"),
		})
	}
	total := 0
	displaced, _ := partitionsWhere(f, func(_ *Topic, p Partition) bool {
		total++
		return p.Leader >= 0 && len(p.Replicas) > 0 && p.Leader != p.Replicas[0] && slices.Contains(p.ISR, p.Replicas[0])
	})
	if len(displaced)*100 > total*displacedPercentMax {
		out.add(Finding{
			Status: Note, What: fmt.Sprintf("%d of %d partitions are not led by their first replica", len(displaced), total),
			Meaning: "Some nodes do more than their share. That is usual after a restart.",
			Remedy:  "Wait for auto.leader.rebalance.enable, or even it now.", Commands: run("chronik cluster elect"),
		})
	}
}

func checkReplication(f *Facts, out *findings) {
	unreadTopics(f, out)
	behind := func(status Status, what, meaning string, is func(*Topic, Partition) bool) {
		if found, topics := partitionsWhere(f, is); len(found) > 0 {
			out.add(Finding{
				Status: status, What: what + some("partition", found), Meaning: meaning,
				Remedy:   "See which nodes are missing, and start them. Those that run catch up by themselves.",
				Commands: append(each("chronik topic describe %s", topics), "systemctl start chronik"),
			})
		}
	}
	behind(Critical, "fewer copies in sync than min.insync.replicas in ", "Producers with acks=all are refused.",
		func(t *Topic, p Partition) bool { return len(p.ISR) < t.minInsync(p) })
	behind(Warning, "copies are out of sync in ", "The next failure may stop producers. While partitions move, this is expected.",
		func(t *Topic, p Partition) bool { return len(p.ISR) >= t.minInsync(p) && len(p.ISR) < len(p.Replicas) })
	if _, single := partitionsWhere(f, func(_ *Topic, p Partition) bool { return len(p.Replicas) == 1 }); len(single) > 0 && len(f.Nodes) > 1 {
		out.add(Finding{
			Status: Warning, What: "there is only one copy of " + some("topic", single), Meaning: "The records are away while their node is, and lost with its disk.",
			Remedy: "Add copies on other nodes.", Commands: run("chronik cluster balance --topics %s --replication-factor %d", strings.Join(single[:min(len(single), namedMax)], ","), min(3, len(f.Nodes))),
		})
	}
}
