package broker

import (
	"context"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// refillLogs gives elected replicas their records back from the object store, until ctx ends.
func (b *Broker) refillLogs(ctx context.Context) error {
	b.points.RefillLogs(ctx, b.leadRefilled)
	return nil
}

// leadRefilled applies the current metadata again for partitions whose logs are refilled, so that they begin to lead.
func (b *Broker) leadRefilled(partitions []*partition.Partition) {
	b.applying.Lock()
	defer b.applying.Unlock()
	image := b.appliedImage.Load()
	numbers := make(map[*meta.Topic][]model.Partition)
	for _, p := range partitions {
		if topic := image.Topics.ByID(p.TopicID()); topic != nil {
			numbers[topic] = append(numbers[topic], p.Name().Partition)
		}
	}
	var delta meta.Delta
	for topic := range numbers {
		delta.Changed = append(delta.Changed, meta.TopicChange{Topic: topic, Partitions: numbers[topic]})
	}
	b.partitions.Apply(delta, image)
	b.applyTiering(delta, image)
	b.mirrors.Apply(delta, image)
	b.cluster.applied(delta, image)
}
