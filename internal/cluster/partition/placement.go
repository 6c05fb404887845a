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
		next: next, start: topic.StartOf(number), remote: topic.RemoteOf(number), mirror: topic.Mirror, mirrored: topic.MirroredOf(number),
		view: replica.ViewOf(next, image.Brokers, values.MinInsyncReplicas), values: values, undeleted: topic.UndeletedIn(number),
		activeISR: next.ActiveISR(image.Brokers), tiered: values.Remote.Enable || topic.Internal || topic.RemoteOf(number).Exists(),
	}
	to.view.Cut = to.mirrored.Cut
	elections := topic.UncleanIn(number)
	if !image.Version.RecordsUncleanElections() { // so any election may have been doubtful
		elections.Doubtful = next.LeaderEpoch
	}
	to.view.Decisions = replica.Decisions{
		HasStart: image.Version.HasLogStarts(), Start: max(to.start, to.remote.LocalStart),
		Unclean: elections.Unclean, Doubtful: elections.Doubtful,
	}
	return to
}

// placement is a partition of this node with the state that the metadata image gives it.
type placement struct {
	name     model.TopicPartition
	topic    model.TopicID
	next     *meta.Partition  // the image's
	start    model.Offset     // the image's
	remote   *model.RemoteLog // the image's
	mirror   *meta.TopicMirror
	mirrored *model.MirroredLog
	view     replica.View
	values   *settings.TopicValues // all of a topic's have the same
	// activeISR is the ISR that State shows (meta.Partition.ActiveISR).
	activeISR []model.NodeID
	// brokerEpoch is of this run's registration.
	brokerEpoch model.BrokerEpoch
	// copyIndex is the topic's; see mirror_copy_index.go.
	copyIndex uint64
	// undeleted is the leader epoch in which the partition was last undeleted, or 0.
	undeleted model.LeaderEpoch
	// tiered is set if restore points may have its records. Only addStoredTails sets tail, or else tailUnknown.
	tiered      bool
	tailUnknown bool
	tail        replica.StoredTail
	// justMirrored is set if this process has seen a mirror create the topic. Any log with its id is then an earlier copy's.
	justMirrored bool
	// err is set if the topic's settings cannot be used.
	err error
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
	copyIndex := image.CopyIndexOf(topic)
	for _, number := range partitions {
		if slices.Contains(topic.Partitions[number].Replicas, h.node) {
			placed := placementOf(image, topic, number, &values)
			placed.brokerEpoch, placed.copyIndex, placed.err = brokerEpoch, copyIndex, err
			all = append(all, placed)
		}
	}
	return all
}
