package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// AlterReassignments starts or cancels reassignments, independently for each partition (KIP-455):
//
//	replicas  [1 2 3]     [4 2 1 3], adding 4, removing 1 and 3  [4 2]
//	ISR       {1 2 3}     {1 2 3}, then {1 2 3 4}, then {2 4}
//
// New replicas are added at once, and join the ISR like any follower. The leader then removes the outgoing replicas
// from the ISR, in the usual way, and AdvanceReassignments removes them from the assignment. An outgoing leader hands
// over first. The outgoing replicas stay in the ISR until their replacements are in sync.
type AlterReassignments struct {
	Partitions []Reassign
	// FixedFactor rejects changes of the replication factor (KIP-860).
	FixedFactor bool
}

// Reassign gives the target replicas of a partition.
type Reassign struct {
	Topic     string
	Partition model.Partition
	// Replicas is the target, in order of preference. nil cancels the reassignment and restores the original replicas.
	Replicas []model.NodeID
	// Only, if not nil, is a precondition: the partition must have exactly these replicas, in this order, and no
	// reassignment. It keeps a decision that was based on an older image from being applied to a newer one.
	Only []model.NodeID `json:",omitzero"`
}

// ReassignmentsAltered has an item for each partition of the command, in its order.
type ReassignmentsAltered struct{ Partitions []Reassigned }

// Reassigned is the outcome for one partition.
type Reassigned struct{ Err *wire.Error }

// Name implements Command.
func (AlterReassignments) Name() string { return "AlterReassignments" }

// Decide implements Command.
func (c AlterReassignments) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	result := ReassignmentsAltered{Partitions: make([]Reassigned, len(c.Partitions))}
	decided := make(map[partitionKey]bool, len(c.Partitions))
	limit, policies := newReplicaLimit(image, env), NewPolicyCheck(image, env.Settings)
	var records []meta.Record
	for i := range c.Partitions {
		of, err := c.reassign(image, &c.Partitions[i], decided, limit, policies)
		result.Partitions[i].Err = err
		records = append(records, of...)
	}
	return records, result, nil
}

func (c AlterReassignments) reassign(
	image *meta.Image, r *Reassign, decided map[partitionKey]bool, limit *replicaLimit, policies *PolicyCheck,
) ([]meta.Record, *wire.Error) {
	key, found, err := PartitionName{r.Topic, r.Partition}.find(image)
	if err != nil {
		return nil, err
	}
	if decided[key] {
		return nil, wire.Errorf(kerr.InvalidRequest, "Partition %d of topic %q is named twice.", r.Partition, r.Topic)
	}
	p := *found
	if r.Only != nil && (p.Reassigning() || !slices.Equal(p.Replicas, r.Only)) {
		return nil, wire.Errorf(kerr.InvalidRequest, "Partition %d of topic %q is not on %v alone any more.", r.Partition, r.Topic, r.Only)
	}
	originals := without(p.Replicas, p.Adding)
	target := r.Replicas
	switch {
	case target == nil && !p.Reassigning():
		return nil, wire.Errorf(kerr.NoReassignmentInProgress, "No partition reassignment is in progress.")
	case target == nil:
		target = originals
	default:
		if err := checkTarget(image, p.Replicas, target); err != nil {
			return nil, err
		}
		if c.FixedFactor && len(target) != len(originals) {
			return nil, wire.Errorf(kerr.InvalidReplicationFactor,
				"The replication factor is changed from %d to %d.", len(originals), len(target))
		}
		if err := policies.reassign(r.Topic, originals, target); err != nil && len(target) != len(p.Target()) {
			return nil, err
		}
	}
	if all := len(target) + len(without(p.Replicas, target)); all > meta.ReplicasMax {
		return nil, tooManyReplicas(all)
	}
	if err := limit.take("", []meta.Partition{{Replicas: without(target, p.Replicas)}}, true); err != nil {
		return nil, err
	}
	decided[key] = true
	return moveTo(image, key, p, originals, target), nil
}

// checkTarget validates the target replicas of a reassignment. A cordoned broker may keep a current replica.
func checkTarget(image *meta.Image, current, target []model.NodeID) *wire.Error {
	switch {
	case len(target) == 0:
		return wire.Errorf(kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	case len(target) > meta.ReplicasMax:
		return tooManyReplicas(len(target))
	}
	for i, n := range target {
		switch {
		case slices.Contains(target[:i], n):
			return wire.Errorf(kerr.InvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", n)
		case image.Brokers.WithoutControllers().ByID(n) == nil:
			return wire.Errorf(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", n)
		case !slices.Contains(current, n) && image.Cordoned(n):
			return cordonedInAssignment(n)
		}
	}
	return nil
}

// moveTo returns the records that start reassigning a partition to target. A replica that an earlier reassignment
// added is dropped at once if it is no longer wanted and not yet in sync.
func moveTo(image *meta.Image, key partitionKey, p meta.Partition, originals, target []model.NodeID) []meta.Record {
	next := p
	next.Adding = without(target, originals)
	next.Removing = nil
	for _, n := range without(p.Replicas, target) {
		original := slices.Contains(originals, n)
		if original || slices.Contains(p.ISR, n) {
			next.Removing = append(next.Removing, n)
			if !original { // otherwise a later cancellation would treat it as an original
				next.Adding = append(next.Adding, n)
			}
		}
	}
	next.Replicas = slices.Concat(target, next.Removing)
	change := &meta.ReplicasChangeRecord{
		Topic: key.topic, Index: key.partition, Replicas: next.Replicas, Adding: next.Adding, Removing: next.Removing,
	}
	return append([]meta.Record{change}, advance(image, key, &next, len(without(p.Replicas, next.Replicas)) > 0)...)
}

// without returns the nodes that are not in others, in order.
func without(nodes, others []model.NodeID) []model.NodeID {
	return filter(nodes, func(n model.NodeID) bool { return !slices.Contains(others, n) })
}

// AdvanceReassignments takes the next step of reassignments that are ready for it: an outgoing leader hands over, or
// outgoing replicas that have left the ISR are dropped. Other partitions are unchanged.
type AdvanceReassignments struct{ Partitions []PartitionRef }

// PartitionRef identifies a partition by its topic's id.
type PartitionRef struct {
	Topic     model.TopicID
	Partition model.Partition
}

// ReassignmentsAdvanced is the result of AdvanceReassignments. The image shows the outcome.
type ReassignmentsAdvanced struct{}

// Name implements Command.
func (AdvanceReassignments) Name() string { return "AdvanceReassignments" }

// Decide implements Command.
func (c AdvanceReassignments) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	decided := make(map[partitionKey]bool, len(c.Partitions))
	var records []meta.Record
	for _, r := range c.Partitions {
		key := partitionKey{r.Topic, r.Partition}
		p := findPartition(image, key)
		if p == nil || decided[key] {
			continue
		}
		decided[key] = true
		records = append(records, advance(image, key, p, false)...)
	}
	return records, ReassignmentsAdvanced{}, nil
}

// canAdvance reports whether a partition's reassignment is ready for its next step.
func canAdvance(image *meta.Image, p *meta.Partition) bool {
	return p.Reassigning() && (canComplete(p) || canHandOver(image, p))
}

// canComplete reports whether all incoming replicas are in the ISR and all outgoing ones have left it.
func canComplete(p *meta.Partition) bool {
	come := len(without(p.Incoming(), p.ISR)) == 0
	return come && len(without(p.Removing, p.ISR)) == len(p.Removing)
}

// canHandOver reports whether the leader is the last outgoing replica in the ISR, and enough other members are
// available to elect one of them.
func canHandOver(image *meta.Image, p *meta.Partition) bool {
	if !slices.Contains(p.Removing, p.Leader) || !p.Replaced() || len(without(p.Removing, p.ISR)) != len(p.Removing)-1 {
		return false
	}
	successors := filter(p.ISR, func(n model.NodeID) bool {
		return n != p.Leader && mayLead(image, p, n) && !image.Brokers.ByID(n).Leaving
	})
	return len(successors) >= isr.ElectionAnswers(len(p.ISR))
}

// advance returns the records of a reassignment's next step. dropped says whether preceding records have dropped
// replicas.
//
// When a replica is dropped, the leader continues in a new epoch. That invalidates the dropped replica's
// acknowledgements that are still in flight: its broker may become a replica again, with an empty log.
func advance(image *meta.Image, key partitionKey, p *meta.Partition, dropped bool) []meta.Record {
	elect := &meta.PartitionChangeRecord{Topic: key.topic, Index: key.partition, Elect: true, Leader: p.Leader}
	var records []meta.Record
	switch {
	case !p.Reassigning():
	case canComplete(p):
		records = append(records, &meta.ReplicasChangeRecord{Topic: key.topic, Index: key.partition, Replicas: p.Target()})
		dropped = dropped || len(p.Removing) > 0
	case canHandOver(image, p):
		elect.Leader, elect.PreferFirst = model.NoNode, true
		return append(records, elect)
	}
	if dropped && p.Leader != model.NoNode {
		records = append(records, elect)
	}
	return records
}
