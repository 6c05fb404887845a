package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// PreferLeaders starts preferred leader elections. The image later shows their outcome.
type PreferLeaders struct {
	Partitions []PartitionName
	All        bool // every partition whose preferred replica could lead but does not
}

// PartitionName names a partition as a client does.
type PartitionName struct {
	Topic     string
	Partition model.Partition
}

// find looks the partition up in an image.
func (n PartitionName) find(image *meta.Image) (partitionKey, *meta.Partition, *wire.Error) {
	if topic := image.Topics.ByName(n.Topic); topic != nil {
		key := partitionKey{topic.ID, n.Partition}
		if p := findPartition(image, key); p != nil {
			return key, p, nil
		}
	}
	return partitionKey{}, nil, wire.Errorf(kerr.UnknownTopicOrPartition, "There is no partition %d of topic %q.", n.Partition, n.Topic)
}

// LeadersPreferred has an item for each partition of the command, in order. With All, it has one for each election
// that was started.
type LeadersPreferred struct{ Partitions []LeaderPreferred }

// LeaderPreferred says whether an election was started.
type LeaderPreferred struct {
	PartitionName
	Err *wire.Error
}

// Name implements Command.
func (PreferLeaders) Name() string { return "PreferLeaders" }

// Decide implements Command.
func (c PreferLeaders) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	names := c.Partitions
	if c.All {
		names = notLedByPreferred(image, env.Verdicts)
	}
	result := LeadersPreferred{Partitions: make([]LeaderPreferred, len(names))}
	decided := make(map[partitionKey]bool, len(names))
	var records []meta.Record
	for i, name := range names {
		result.Partitions[i].PartitionName = name
		key, p, err := name.find(image)
		if err == nil {
			err = checkPreferredElection(image, key, p, env.Verdicts)
		}
		result.Partitions[i].Err = err
		if err == nil && !decided[key] {
			decided[key] = true
			records = append(records, &meta.PartitionChangeRecord{
				Topic: key.topic, Index: key.partition, Elect: true, Leader: model.NoNode, PreferFirst: true,
			})
		}
	}
	return records, result, nil
}

// notLedByPreferred returns the partitions whose preferred replica could lead but does not.
func notLedByPreferred(image *meta.Image, verdicts Verdicts) []PartitionName {
	var names []PartitionName
	for _, t := range image.Topics.Sorted() {
		for i := range t.Partitions {
			if checkPreferredElection(image, partitionKey{t.ID, model.Partition(i)}, &t.Partitions[i], verdicts) == nil {
				names = append(names, PartitionName{t.Name, model.Partition(i)})
			}
		}
	}
	return names
}

// checkPreferredElection returns why a partition does not need or cannot have a preferred leader election, or nil.
func checkPreferredElection(image *meta.Image, key partitionKey, p *meta.Partition, verdicts Verdicts) *wire.Error {
	first, ref := p.Replicas[0], PartitionRef{key.topic, key.partition}
	switch {
	case p.Leader == first:
		return wire.Errorf(kerr.ElectionNotNeeded, "Leader election not needed for topic partition.")
	case p.Leader == model.NoNode:
		return wire.Errorf(kerr.PreferredLeaderNotAvailable,
			"The partition has no leader. It gets one when enough of its in-sync replicas %v answer.", p.ISR)
	case !slices.Contains(p.ISR, first) || !mayLead(image, p, first) || image.Brokers.ByID(first).Leaving:
		return wire.Errorf(kerr.PreferredLeaderNotAvailable, "The preferred leader %d is not in sync, or not available.", first)
	case verdicts.hasBetter(image, ref, p, first):
		return wire.Errorf(kerr.PreferredLeaderNotAvailable, "The preferred leader %d %s; it leads again once it has recovered.",
			first, verdicts.grade(ref, p, first))
	}
	return nil
}
