package controller

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file has the one rule for who should lead a partition (ADR 40): a replica gives way to one with a better Grade, and to no
// other. Handovers, elections, new partitions, preferred leader elections and the balancer all follow it. Each handover lowers the
// leader's grade, so leadership cannot go back and forth between replicas that are equally bad.

// Grade says how much of a leader's work a replica cannot do. Greater is worse. The numbers are sent between nodes.
type Grade uint8

// The grades. They leave room for others in between.
const (
	Fit Grade = 0
	// Slow appends, but clearly slower than most other nodes.
	Slow Grade = 10
	// Unreadable cannot read some of its records.
	Unreadable Grade = 20
	// Unreachable is not reached by enough followers to commit anything.
	Unreachable Grade = 30
	// Unwritable cannot append.
	Unwritable Grade = 40
	// Stuck does nothing, and may not even answer in an election: its log is closed, its disk hangs, or its node applies no metadata.
	Stuck Grade = 50
)

// String completes the sentence "The replica …".
func (g Grade) String() string {
	switch {
	case g == Fit:
		return "can lead"
	case g <= Slow:
		return "has a slow disk"
	case g <= Unreadable:
		return "cannot read some of its records"
	case g <= Unreachable:
		return "cannot be reached by its followers"
	case g <= Unwritable:
		return "cannot append"
	}
	return "is offline or stuck"
}

// UnfitReplicasMax bounds Fitness.Replicas.
const UnfitReplicasMax = 1000

// Fitness is a broker's report of what its replicas cannot do. It names no fault while the broker is well. The health of the disks and the
// applied index belong to it too, but are fields of the Heartbeat.
type Fitness struct {
	// Grade applies to all of the broker's replicas, and Replicas lists those that are worse.
	Grade    Grade          `json:",omitzero"`
	Replicas []UnfitReplica `json:",omitempty"`
	// Applying is not zero while the broker applies an image, and changes as that work advances.
	Applying uint64 `json:",omitzero"`
	// Silence is set if the broker has missed another one's messages, so that all have to check whom they reach.
	Silence bool `json:",omitzero"`
	// Unreached lists the brokers that this one cannot reach, and so could not follow.
	Unreached []model.NodeID `json:",omitempty"`
	// Stale repeats that of the last Verdict, which may have come from another controller.
	Stale bool `json:",omitzero"`
	// Votes is set by a voter of the metadata quorum. It could take over from a dedicated controller, and so is compared with that.
	Votes bool `json:",omitzero"`
}

// UnfitReplica is a replica that is worse than the others of its broker.
type UnfitReplica struct {
	PartitionRef
	Grade Grade
}

// Add adds a replica to a report. If the list is full, all replicas of the broker get the grade: one that was left out would be
// taken for fit, and be elected.
func (f *Fitness) Add(replica PartitionRef, grade Grade) {
	if grade <= f.Grade {
		return
	}
	f.Replicas = append(f.Replicas, UnfitReplica{replica, grade})
	for len(f.Replicas) > UnfitReplicasMax {
		f.Grade = slices.MinFunc(f.Replicas, func(a, b UnfitReplica) int { return int(a.Grade) - int(b.Grade) }).Grade
		f.Replicas = slices.DeleteFunc(f.Replicas, func(r UnfitReplica) bool { return r.Grade <= f.Grade })
	}
}

// Verdict is what the controller has concluded about a broker from the reports of all.
type Verdict struct {
	// Grade applies to all of the broker's replicas.
	Grade Grade `json:",omitzero"`
	// Stale is set if the broker does not apply the metadata, although others do.
	Stale bool `json:",omitzero"`
	// UnreachedBy lists the brokers that cannot reach this one, in order.
	UnreachedBy []model.NodeID `json:",omitempty"`

	replicas map[PartitionRef]Grade
	// unreached is Fitness.Unreached, while UnreachedBy is set. So a cut in both directions counts for both ends at the same moment.
	unreached []model.NodeID
	// doubted is set for a few seconds while the brokers check whether they reach this one.
	doubted bool
}

// Verdicts has the brokers of which some replica may not be fit. It is immutable, and nil in a cluster that is well.
type Verdicts map[model.NodeID]Verdict

// Unfit reports whether none of a broker's replicas is fit, or other brokers cannot reach it.
func (v Verdicts) Unfit(node model.NodeID) bool {
	return v[node].Grade != Fit || len(v[node].UnreachedBy) > 0
}

// grade returns the grade of a partition's replica on a node.
//
// A node is unreachable only if those that reach it are no majority of the ISR. So one follower of two that is cut off deposes
// nobody. With two replicas, a cut in both directions makes both unreachable, and neither is better.
func (v Verdicts) grade(ref PartitionRef, p *meta.Partition, node model.NodeID) Grade {
	if len(v) == 0 {
		return Fit
	}
	verdict := v[node]
	grade, reaching := max(verdict.Grade, verdict.replicas[ref]), len(p.ISR)
	for _, other := range p.ISR {
		if slices.Contains(verdict.UnreachedBy, other) || slices.Contains(v[other].unreached, node) {
			reaching--
		}
	}
	if reaching < len(p.ISR) && reaching < isr.Majority(len(p.ISR)) {
		return max(grade, Unreachable)
	}
	return grade
}

// staysElectable reports whether a member of the ISR can be elected, and is neither shutting down nor about to be removed.
func staysElectable(image *meta.Image, p *meta.Partition, node model.NodeID) bool {
	return mayLead(image, p, node) && !image.Brokers.ByID(node).Leaving && !(p.Replaced() && slices.Contains(p.Removing, node))
}

// hasBetter reports whether a member of the ISR that stays electable has a better grade than a node.
func (v Verdicts) hasBetter(image *meta.Image, ref PartitionRef, p *meta.Partition, node model.NodeID) bool {
	grade := v.grade(ref, p, node)
	return grade != Fit && slices.ContainsFunc(p.ISR, func(n model.NodeID) bool {
		return staysElectable(image, p, n) && v.grade(ref, p, n) < grade
	})
}

// decidableBelow reports whether the members that stay, with a better grade than a limit, are enough to decide an election.
func (v Verdicts) decidableBelow(image *meta.Image, ref PartitionRef, p *meta.Partition, limit Grade) bool {
	better := filter(p.ISR, func(n model.NodeID) bool { return staysElectable(image, p, n) && v.grade(ref, p, n) < limit })
	return len(better) >= isr.ElectionAnswers(len(p.ISR))
}

// handovers returns the partitions that a node leads and has to give up: a better replica exists, and an election can be decided.
// Otherwise the node serves what it can, which is more than no leader would.
func (v Verdicts) handovers(image *meta.Image, node model.NodeID) []PartitionRef {
	if _, ok := v[node]; !ok {
		return nil
	}
	var all []PartitionRef
	for t := range image.Topics.All() {
		for i := range t.Partitions {
			p, ref := &t.Partitions[i], PartitionRef{t.ID, model.Partition(i)}
			if p.Leader == node && v.hasBetter(image, ref, p, node) && v.decidableBelow(image, ref, p, Stuck) {
				all = append(all, ref)
			}
		}
	}
	slices.SortFunc(all, func(a, b PartitionRef) int {
		return partitionKey{a.Topic, a.Partition}.compare(partitionKey{b.Topic, b.Partition})
	})
	return all
}

// defersShrink reports whether a leader has to wait with a smaller ISR. One that its followers cannot reach would drop them, and
// then have no successor. So it waits until that is checked, and for good if they can replace it.
func (v Verdicts) defersShrink(image *meta.Image, c *ISRChange, p *meta.Partition) bool {
	if len(v) == 0 || len(c.ISR) >= isr.Majority(len(p.ISR)) {
		return false
	}
	ref := PartitionRef{c.Topic, c.Partition}
	dropsSuccessor := slices.ContainsFunc(p.ISR, func(n model.NodeID) bool {
		return !slices.ContainsFunc(c.ISR, func(m ISRMember) bool { return m.Node == n }) &&
			staysElectable(image, p, n) && v.grade(ref, p, n) < Unreachable
	})
	unreachable := v.grade(ref, p, p.Leader) >= Unreachable && v.decidableBelow(image, ref, p, Unreachable)
	return dropsSuccessor && (v[p.Leader].doubted || unreachable)
}

// gradeIn returns the grade of a node's replica in an election, and whether its answer is to be ignored, since better replicas
// can decide without it.
func (s *Supervisor) gradeIn(e *election, node model.NodeID) (grade Grade, passedOver bool) {
	ref := PartitionRef{e.topic.ID, e.partition}
	grade = s.verdicts.grade(ref, e.state(), node)
	return grade, grade != Fit && s.verdicts.decidableBelow(s.image, ref, e.state(), grade)
}

// withBestLeaders gives each new partition among some records one of its best replicas as the leader. The order of the replicas
// stays, so the preferred one leads after its recovery.
func (v Verdicts) withBestLeaders(records []meta.Record) []meta.Record {
	if len(v) == 0 {
		return records
	}
	for _, record := range records {
		r, ok := record.(*meta.PartitionRecord)
		if !ok || r.Leader == model.NoNode {
			continue
		}
		grade := func(n model.NodeID) Grade {
			return v.grade(PartitionRef{r.Topic, r.Index}, &meta.Partition{ISR: r.ISR}, n)
		}
		least := grade(r.Leader)
		for _, n := range r.ISR {
			least = min(least, grade(n))
		}
		if least < grade(r.Leader) {
			best := filter(r.ISR, func(n model.NodeID) bool { return grade(n) == least })
			r.Leader = best[int(r.Index)%len(best)]
		}
	}
	return records
}

// YieldLeaders starts elections for the partitions that a broker leads although they have a better replica. The broker stays in
// their ISRs.
type YieldLeaders struct {
	Node  model.NodeID
	Epoch model.BrokerEpoch
}

// Name implements Command.
func (YieldLeaders) Name() string { return "YieldLeaders" }

// Decide implements Command.
func (c YieldLeaders) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if _, err := registered(image, c.Node, c.Epoch); err != nil {
		return nil, nil, err
	}
	var records []meta.Record
	for _, r := range env.Verdicts.handovers(image, c.Node) {
		records = append(records, &meta.PartitionChangeRecord{Topic: r.Topic, Index: r.Partition, Elect: true, Leader: model.NoNode})
	}
	return records, BrokerChanged{}, nil
}
