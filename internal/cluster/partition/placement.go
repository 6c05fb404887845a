package partition

import (
	"slices"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func partitionNumbers(topic *meta.Topic) []model.Partition {
	numbers := make([]model.Partition, len(topic.Partitions))
	for i := range numbers {
		numbers[i] = model.Partition(i)
	}
	return numbers
}

// placementOf returns what an image says about a partition.
func placementOf(image *meta.Image, topic *meta.Topic, number model.Partition, values *settings.TopicValues) placement {
	next := &topic.Partitions[number]
	to := placement{
		name: model.TopicPartition{Topic: topic.Name, Partition: number}, topic: topic.ID,
		next: next, start: topic.StartOf(number), activeISR: next.ActiveISR(image.Brokers),
		view: replica.ViewOf(next, image.Brokers, values.MinInsyncReplicas), values: values, undeleted: topic.UndeletedIn(number),
	}
	elections := topic.UncleanIn(number)
	to.view.Decisions = replica.Decisions{Start: to.start, Unclean: elections.Unclean, Doubtful: elections.Doubtful}
	to.addFeatures(topic)
	return to
}

// placement is a partition of this node with the state that the metadata image gives it.
type placement struct {
	name   model.TopicPartition
	topic  model.TopicID
	next   *meta.Partition // the image's
	start  model.Offset    // the image's
	view   replica.View
	values *settings.TopicValues // all of a topic's have the same
	// activeISR is the ISR that State shows (meta.Partition.ActiveISR).
	activeISR []model.NodeID
	// brokerEpoch is of this run's registration.
	brokerEpoch model.BrokerEpoch
	// undeleted is the leader epoch in which the partition was last undeleted, or 0.
	undeleted model.LeaderEpoch
	// justCreated is set if this process has seen the topic come into being, and not by an undelete.
	justCreated bool
	// err is set if the topic's settings cannot be used.
	err error

	featurePlacement
}

func (to *placement) id() partitionID { return partitionID{to.topic, to.name.Partition} }

// changedWithBrokers returns delta.Changed, plus this node's partitions that have a replica on a changed broker, since a replica's
// view says which members are up. Partitions that are not open get another try.
func (h *host) changedWithBrokers(delta meta.Delta, image *meta.Image) []meta.TopicChange {
	created := make(map[model.TopicID]bool, len(delta.Created))
	for _, topic := range delta.Created {
		created[topic.ID] = true
	}
	changed := make(map[model.TopicID][]model.Partition, len(delta.Changed))
	for _, change := range delta.Changed {
		changed[change.Topic.ID] = change.Partitions
	}
	hasChanged := func(node model.NodeID) bool { return slices.Contains(delta.Brokers, node) }
	var all []meta.TopicChange
	for topic := range image.Topics.All() {
		if created[topic.ID] {
			continue
		}
		numbers := slices.Clone(changed[topic.ID])
		for i := range topic.Partitions {
			number, replicas := model.Partition(i), topic.Partitions[i].Replicas
			if slices.Contains(replicas, h.node) && (slices.ContainsFunc(replicas, hasChanged) || h.table.find(partitionID{topic.ID, number}) == nil) {
				numbers = append(numbers, number)
			}
		}
		if len(numbers) > 0 {
			slices.Sort(numbers)
			all = append(all, meta.TopicChange{Topic: topic, Partitions: slices.Compact(numbers)})
		}
	}
	return all
}

// appendPlacements adds those of a topic's partitions that are on this node.
func (h *host) appendPlacements(all []placement, image *meta.Image, topic *meta.Topic, partitions []model.Partition) []placement {
	values, err := h.valuesOf(image, topic)
	brokerEpoch := model.BrokerEpoch(-1)
	if self := image.Brokers.ByID(h.node); self != nil {
		brokerEpoch = self.Epoch
	}
	for _, number := range partitions {
		if slices.Contains(topic.Partitions[number].Replicas, h.node) {
			placed := placementOf(image, topic, number, &values)
			placed.brokerEpoch, placed.err = brokerEpoch, err
			all = append(all, placed)
		}
	}
	return all
}
