package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// topicsListedMax is how many topics the plan of a recovery lists for each fate, besides internal ones, unless it is asked for all.
const topicsListedMax = 20

// describeRecovery says what a recovery does, and what it may lose.
func describeRecovery(plan *bootstrap.Recovery, all bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Cluster %s had the voters %v.\n\n", plan.Before.ClusterID, plan.Voters)
	fmt.Fprintf(&b, "  node %d  this one, becomes the only voter\n", plan.Node)
	for _, w := range plan.Others {
		switch {
		case w.Withdrawn:
			fmt.Fprintf(&b, "  node %d  is left, and stays without a vote; its metadata is damaged, so its replicas have to catch up\n", w.Node)
		case w.Survives:
			fmt.Fprintf(&b, "  node %d  is left, and stays without a vote\n", w.Node)
		default:
			fmt.Fprintf(&b, "  node %d  is GONE, and leaves the cluster (%s)\n", w.Node, w.Absence)
		}
	}
	b.WriteString("\nIf a node that is listed as gone still has its data, start it, and run this again.\n")
	fmt.Fprintf(&b, "\nMetadata: this node has it up to entry %d, with %d topics. Later changes are lost: of topics, settings, users and\n"+
		"ACLs, and of who was in sync. If this node was down or cut off while the others went on, every partition may lack\n"+
		"what was written since, whatever is said below.\n", plan.Before.Index, plan.Before.Topics.Len())
	if plan.Damage != nil {
		fmt.Fprintf(&b, "This node's metadata is damaged, and is used as far as it can be read: %v.\n", plan.Damage)
	}
	for fate, text := range []string{
		controller.FateComplete: "Complete: enough replicas in sync are left",
		controller.FateInSync:   "May lose the newest records: a replica in sync is left, but the others could commit without it",
		controller.FateLagging:  "LOSE records: only replicas are left that were lagging or damaged",
		controller.FateDoubtful: "May lose records: the replicas that are left may be incomplete. They stay offline, until\n" +
			"\"chronik cluster elect --unclean TOPIC\" chooses the one that has most",
		controller.FateOffline: "LOSE all records that are not in an object store: no copy is left. They stay offline, until\n" +
			"\"chronik cluster elect --unclean TOPIC\" starts them without those records",
		controller.FateEmptied: "LOSE all records that are not in an object store: no copy is left. They start without\n" +
			"them, so that groups and transactions work",
	} {
		describeFate(&b, text, slices.DeleteFunc(slices.Clone(plan.Partitions), func(p controller.PartitionFate) bool {
			return p.Fate != controller.Fate(fate)
		}), all)
	}
	describeConsequences(&b, plan)
	return b.String() + "\n"
}

// describeFate lists partitions, which are sorted, by topic.
func describeFate(b *strings.Builder, text string, partitions []controller.PartitionFate, all bool) {
	if len(partitions) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s (partitions: %d)\n", text, len(partitions))
	topics := 0
	for len(partitions) > 0 {
		first, n := partitions[0], 1
		for n < len(partitions) && partitions[n].Topic == first.Topic {
			n++
		}
		if !first.Internal {
			topics++
		}
		if first.Internal || all || topics <= topicsListedMax {
			fmt.Fprintf(b, "  %s  %s%s\n", first.Topic, partitionRanges(partitions[:n]), internalLoss(first))
		}
		partitions = partitions[n:]
	}
	if !all && topics > topicsListedMax {
		fmt.Fprintf(b, "  and %d more topics, which --all lists\n", topics-topicsListedMax)
	}
}

// partitionRanges formats the numbers of a topic's partitions, such as "0-3, 7".
func partitionRanges(partitions []controller.PartitionFate) string {
	var ranges []string
	for i := 0; i < len(partitions); i++ {
		first := partitions[i].Partition
		for i+1 < len(partitions) && partitions[i+1].Partition == partitions[i].Partition+1 {
			i++
		}
		text := fmt.Sprint(first)
		if last := partitions[i].Partition; last > first {
			text = fmt.Sprintf("%d-%d", first, last)
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ", ")
}

// internalLoss says what it means to lose records of an internal topic.
func internalLoss(p controller.PartitionFate) string {
	if !p.Internal || p.Fate == controller.FateComplete {
		return ""
	}
	return "  (" + map[string]string{
		"__consumer_offsets":  "groups may go back to earlier offsets, or to auto.offset.reset",
		"__transaction_state": "the newest transactions may be aborted, or have only some of their records",
		"__share_group_state": "share groups may get records again",
		meta.SchemasTopic:     "the ids of lost schemas are given to other schemas",
	}[p.Topic] + ")"
}

func describeConsequences(b *strings.Builder, plan *bootstrap.Recovery) {
	fewer := 0
	for _, p := range plan.Partitions {
		if p.Fewer {
			fewer++
		}
	}
	if fewer > 0 {
		fmt.Fprintf(b, "\nPartitions that go on with fewer replicas: %d. acks=all then waits for at most those that are left, whatever\n"+
			"min.insync.replicas says.\n", fewer)
	}
	b.WriteString("\nNodes that are gone stop if they return. But enough of them serve clients as a second cluster with the same id,\n" +
		"for as long as they cannot reach a running node of this one")
	if plan.Before.Bucket.ID != "" {
		b.WriteString(" or its object store")
	}
	b.WriteString(".\nMake sure that they stay down.\n")
}
