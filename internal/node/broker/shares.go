package broker

import (
	"context"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/share"
	"github.com/chronik/chronik/internal/coordinator/share/deadletter"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// shares are the components that serve share groups, besides the group coordinator.
type shares struct {
	states *sharestate.Coordinator
	queues *share.Manager
}

// newShares is called once the relay is built.
func (b *Broker) newShares() shares {
	states := sharestate.New(sharestate.Options{
		Relay: b.relay, Budget: b.budget, Logger: b.logger,
		Open: func(p model.Partition, epoch model.LeaderEpoch) (coordinator.Log, error) {
			return coordinator.OpenLog(b.partitions, model.TopicPartition{Topic: sharestate.Topic, Partition: p}, epoch)
		},
		CreateTopic: func(ctx context.Context) error {
			topic := b.shareStateTopic()
			return b.createInternalTopic(ctx, &topic)
		},
	})
	return shares{states: states, queues: share.NewManager(share.Options{
		Node: b.config.NodeID, Static: b.config.Static, Image: b.quorum.Image, States: states, Logger: b.logger,
		DeadLetters: &deadletter.Writer{
			Relay: b.relay, Static: b.config.Static, Settings: b.settings, Create: b.createDeadLetterTopic, HeldBytesMax: b.config.Memory.ForBatch(),
		},
	})}
}

func (b *Broker) shareStateTopic() coordinator.Topic {
	c := b.config.ShareState
	configs := stateConfigs(c.SegmentBytes, c.MinISR)
	configs["max.message.bytes"] = "1048588" // a snapshot must fit, whatever the brokers' default is
	return coordinator.Topic{
		Name: sharestate.Topic, Keys: coordinator.ShareKeys, Coordinator: b.shares.states,
		Partitions: c.Partitions, Configs: configs,
	}
}

func (b *Broker) createDeadLetterTopic(ctx context.Context, name string, configs map[string]string) error {
	err := b.createTopic(ctx, controller.CreateTopic{Name: name, Partitions: -1, ReplicationFactor: -1}, configs)
	if err == nil {
		b.logger.Info("Created a topic for a share group's dead letters", "topic", name)
	}
	return err
}
