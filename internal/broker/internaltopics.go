package broker

import (
	"context"
	"strconv"

	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/partition"
)

// internalTopics is the table of the topics that coordinators keep their state in.
func (b *Broker) internalTopics() []coordinator.Topic {
	o, t := b.config.Offsets, b.config.Transactions
	return []coordinator.Topic{{
		Name: group.OffsetsTopic, Keys: coordinator.GroupKeys, Coordinator: b.groups,
		Partitions: o.Partitions, ReplicationFactor: o.ReplicationFactor,
		Configs: map[string]string{
			"cleanup.policy":   "compact",
			"compression.type": "producer",
			"segment.bytes":    strconv.FormatInt(o.SegmentBytes, 10),
		},
	}, {
		Name: transaction.StateTopic, Keys: coordinator.TransactionKeys, Coordinator: b.transactions,
		Partitions: t.StatePartitions, ReplicationFactor: t.StateReplicationFactor,
		Configs: stateConfigs(t.StateSegmentBytes, t.StateMinISR),
	}, b.shareStateTopic()}
}

// stateConfigs are the settings of a topic that must lose no state. A minISR of 0 is not set.
func stateConfigs(segmentBytes int64, minISR int) map[string]string {
	configs := map[string]string{
		"cleanup.policy":                 "compact",
		"compression.type":               "uncompressed",
		"segment.bytes":                  strconv.FormatInt(segmentBytes, 10),
		"unclean.leader.election.enable": "false",
	}
	if minISR > 0 {
		configs["min.insync.replicas"] = strconv.Itoa(minISR)
	}
	return configs
}

// createInternalTopic creates a topic as the table says.
func (b *Broker) createInternalTopic(ctx context.Context, t *coordinator.Topic) error {
	// A cluster of fewer nodes must work without settings. Of one whose nodes are still
	// coming up the controller refuses it, and the client asks again: what is on a single
	// node would stay there.
	factor := min(int(t.ReplicationFactor), max(len(b.firstVoters()), b.quorum.Image().Brokers.Len()))
	return b.createTopic(ctx, controller.CreateTopic{Name: t.Name, Partitions: int32(t.Partitions), ReplicationFactor: int16(factor)}, t.Configs)
}

// createTopic creates a topic that the node itself needs.
func (b *Broker) createTopic(ctx context.Context, t controller.CreateTopic, configs map[string]string) error {
	t.Configs = make(map[string]*string, len(configs))
	for name, value := range configs {
		t.Configs[name] = &value
	}
	result, err := b.router.Submit(ctx, controller.CreateTopics{Topics: []controller.CreateTopic{t}})
	if err != nil {
		return err
	}
	if created, ok := result.(controller.CreateTopicsResult); ok && created.Topics[0].Err != nil {
		return created.Topics[0].Err
	}
	return nil
}

// roleChanged tells coordinators which partitions of their topics this node leads.
func (b *Broker) roleChanged(change partition.RoleChange) {
	for _, t := range b.internal {
		switch {
		case t.Name != change.Name.Topic:
		case change.Leading && !b.isOrdinary(t.Name):
			t.Coordinator.Elected(change.Name.Partition, change.Epoch)
		default:
			t.Coordinator.Resigned(change.Name.Partition)
		}
	}
}

// isOrdinary tells a topic that a user has made before a coordinator had its name. Roles change
// before their image is published, so it asks the one that is applied.
func (b *Broker) isOrdinary(name string) bool {
	topic := b.quorum.Applied().Topics.ByName(name)
	return topic != nil && !topic.Internal
}
