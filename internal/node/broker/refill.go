package broker

import (
	"context"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// refillLogs gives elected replicas their records back from the object store, until ctx ends.
func (b *Broker) refillLogs(ctx context.Context) error {
	b.points.RefillLogs(ctx, func(refilled []*partition.Partition) {
		names := make([]model.TopicPartition, len(refilled))
		for i, p := range refilled {
			names[i] = p.Name()
		}
		b.applyAgain(names)
	})
	return nil
}

// retryOffline tries again to open the logs that could not be opened, until ctx ends.
func (b *Broker) retryOffline(ctx context.Context) error {
	b.partitions.RetryOffline(ctx, b.applyAgain)
	return nil
}

// applyAgain applies the current metadata again for some partitions, whose logs were not ready for it.
func (b *Broker) applyAgain(names []model.TopicPartition) {
	b.applying.Lock()
	defer b.applying.Unlock()
	image := b.appliedImage.Load()
	numbers := make(map[*meta.Topic][]model.Partition)
	for _, name := range names {
		if topic := image.Topics.ByName(name.Topic); topic != nil && int(name.Partition) < len(topic.Partitions) {
			numbers[topic] = append(numbers[topic], name.Partition)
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
