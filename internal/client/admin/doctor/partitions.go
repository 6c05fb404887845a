package doctor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/printable"
)

// displacedPercentMax is the default of Kafka's former leader.imbalance.per.broker.percentage.
const displacedPercentMax = 10

// partitionsWhere returns the names of the partitions that meet a condition, and of their topics.
func partitionsWhere(f *Facts, is func(*Topic, survey.Partition) bool) (partitions, topics []string) {
	for i := range f.Topics {
		t, before := &f.Topics[i], len(partitions)
		for _, p := range t.Partitions {
			if is(t, p) {
				partitions = append(partitions, p.Name.String())
			}
		}
		if len(partitions) > before {
			topics = append(topics, t.Name)
		}
	}
	return partitions, topics
}

// minInsync returns min.insync.replicas, capped at the number of replicas as brokers do. It is 0 if unknown.
func (t *Topic) minInsync(p survey.Partition) int {
	n, _ := strconv.Atoi(t.Settings[minInsyncName])
	return min(n, len(p.Replicas))
}

// checkLeaders reports too many partitions that are not led by their preferred replica.
func checkLeaders(f *Facts, out *findings) {
	unseenTopics(f, out)
	total := 0
	displaced, _ := partitionsWhere(f, func(_ *Topic, p survey.Partition) bool {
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

// checkReplication reports topics with a replication factor of 1, and a throttle that has outlasted its moves.
func checkReplication(f *Facts, out *findings) {
	unreadTopics(f, out)
	if f.PartitionsErr != nil && !f.QuorumLost() {
		out.unchecked("the partitions were not fully described: "+f.PartitionsErr.Error(), "Run doctor again.")
	}
	_, single := partitionsWhere(f, func(_ *Topic, p survey.Partition) bool { return len(p.Replicas) == 1 })
	if len(single) > 0 && len(f.Nodes) > 1 {
		out.add(Finding{
			Status: Warning, What: "the replication factor is 1 for " + survey.Named("topic", single),
			Meaning: "The records are unavailable while their node is down, and lost with its disk.",
			Remedy:  "Add replicas on other nodes.", Commands: run("chronik cluster balance --topics %s --replication-factor %d",
				strings.Join(single[:min(len(single), survey.NamedMax)], ","), min(3, len(f.Nodes))),
		})
	}
	checkThrottle(f, out)
}

func checkThrottle(f *Facts, out *findings) {
	throttled := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.Report != nil && n.Report.Throttle != nil })
	moving := slices.ContainsFunc(f.Partitions, func(p survey.Partition) bool { return p.Moving })
	if throttled < 0 || moving || f.PartitionsErr != nil || f.Hidden > 0 {
		return
	}
	rate := printable.Bytes(f.Nodes[throttled].Report.Throttle.BytesPerSecond)
	out.add(Finding{
		Status: Note, What: "replication is throttled to " + rate + "/s, although no partition is moving",
		Meaning: "A replica that falls behind, as after a restart, catches up no faster than that.",
		Remedy:  "Remove the throttle, unless you want to keep it.", Commands: run("chronik cluster balance --end-throttle"),
	})
}
