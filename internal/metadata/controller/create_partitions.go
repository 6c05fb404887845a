package controller

import (
	"cmp"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CreatePartitions adds partitions to topics, each independently.
type CreatePartitions struct {
	Topics       []GrowTopic
	ValidateOnly bool
}

// GrowTopic gives the new partition count of a topic.
type GrowTopic struct {
	Name  string
	Count int32 // the new total
	// Assignments are the replicas of the new partitions; nil: the controller
	// places them.
	Assignments [][]model.NodeID
}

// CreatePartitionsResult has an item for each topic of the command, in its order.
type CreatePartitionsResult struct{ Topics []GrownTopic }

// GrownTopic is the outcome for one topic.
type GrownTopic struct {
	Name string
	Err  *wire.Error
}

// Name implements Command.
func (CreatePartitions) Name() string { return "CreatePartitions" }

// Decide implements Command.
func (c CreatePartitions) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	result := CreatePartitionsResult{Topics: make([]GrownTopic, len(c.Topics))}
	repeats := repeated(c.Topics, func(t GrowTopic) string { return t.Name })
	placer, room := newPlacer(image, env), int32(newPartitionsMax)
	policies := NewPolicyCheck(image, env.Settings)
	var records []meta.Record
	for i := range c.Topics {
		t := &c.Topics[i]
		result.Topics[i].Name = t.Name
		if repeats[t.Name] {
			result.Topics[i].Err = wire.Errorf(kerr.InvalidRequest, "Duplicate topic name %q.", t.Name)
			continue
		}
		of, err := grow(image, placer, policies, t, room)
		result.Topics[i].Err = err
		records, room = append(records, of...), room-int32(len(of))
	}
	if c.ValidateOnly {
		records = nil
	}
	return env.Verdicts.withBestLeaders(records), result, nil
}

// CheckGrowable returns an error if partitions cannot be added to a topic.
func CheckGrowable(t *meta.Topic) *wire.Error {
	if t.ReadOnly() {
		return wire.Errorf(kerr.PolicyViolation, "%s belongs to mirror %q: add the partitions at the source", t.Name, t.Mirror.Name)
	}
	if !t.Internal {
		return nil
	}
	return wire.Errorf(kerr.InvalidRequest, "%s is internal, and cannot get more partitions: coordinators find the state of each group or "+
		"producer by the number of partitions, and would lose all of it. To spread the load, move its partitions to other nodes.", t.Name)
}

func grow(image *meta.Image, placer *placer, policies *PolicyCheck, t *GrowTopic, room int32) ([]meta.Record, *wire.Error) {
	topic := image.Topics.ByName(t.Name)
	if topic == nil {
		return nil, unknownTopic(t.Name)
	}
	if err := cmp.Or(CheckGrowable(topic), CheckNoDrill(image, topic)); err != nil {
		return nil, err
	}
	return addPartitions(image, placer, policies, topic, t, room)
}

func addPartitions(
	image *meta.Image, placer *placer, policies *PolicyCheck, topic *meta.Topic, t *GrowTopic, room int32,
) ([]meta.Record, *wire.Error) {
	have := len(topic.Partitions)
	switch {
	case int(t.Count) == have:
		return nil, wire.Errorf(kerr.InvalidPartitions, "Topic already has %d partition(s).", have)
	case int(t.Count) < have:
		return nil, wire.Errorf(kerr.InvalidPartitions,
			"The topic %s currently has %d partition(s); %d would not be an increase.", t.Name, have, t.Count)
	case t.Count-int32(have) > room:
		return nil, tooManyPartitions()
	}
	if err := policies.grow(topic, int(t.Count)-have); err != nil {
		return nil, err
	}
	partitions, err := newPartitions(image, placer, topic, t)
	if err == nil {
		err = placer.limit.take(topic.Creator, partitions, false)
	}
	if err != nil {
		return nil, err
	}
	policies.Add(topic.Name, len(partitions))
	records := make([]meta.Record, len(partitions))
	for i, p := range partitions {
		records[i] = &meta.PartitionRecord{Topic: topic.ID, Index: model.Partition(have + i), Partition: p}
	}
	return records, nil
}

func newPartitions(image *meta.Image, placer *placer, topic *meta.Topic, t *GrowTopic) ([]meta.Partition, *wire.Error) {
	have, factor := len(topic.Partitions), len(topic.Partitions[0].Target())
	more := int(t.Count) - have
	if t.Assignments == nil {
		return placer.place(topic.Partitions, more, factor, topic.Name, topic.Creator, placer.image.LeaderRacks(topic.Name))
	}
	if len(t.Assignments) != more {
		return nil, wire.Errorf(kerr.InvalidReplicaAssignment,
			"Attempted to add %d additional partition(s), but %d assignment(s) were specified.", more, len(t.Assignments))
	}
	partitions := make([]meta.Partition, more)
	for i, replicas := range t.Assignments {
		var err *wire.Error
		if partitions[i], err = newPartition(image, have+i, replicas, factor); err != nil {
			return nil, err
		}
	}
	return partitions, nil
}
