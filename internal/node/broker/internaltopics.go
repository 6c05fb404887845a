package broker

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// internalTopics is the table of the topics that coordinators keep their state in.
func (b *Broker) internalTopics() []coordinator.Topic {
	t := b.config.Transactions
	return []coordinator.Topic{b.offsetsTopic(settings.Layers{Static: b.config.Static}), {
		Name: transaction.StateTopic, Keys: coordinator.TransactionKeys, Coordinator: b.transactions,
		Partitions: t.StatePartitions,
		Configs:    stateConfigs(t.StateSegmentBytes, t.StateMinISR),
	}, b.shareStateTopic(), b.schemasTopic()}
}

// offsetsTopic returns the topic of groups' offsets, as some broker settings define it.
func (b *Broker) offsetsTopic(by settings.Layers) coordinator.Topic {
	return coordinator.Topic{
		Name: group.OffsetsTopic, Keys: coordinator.GroupKeys, Coordinator: b.groups,
		Partitions: model.Partition(by.Integer("offsets.topic.num.partitions")),
		Configs: map[string]string{
			"cleanup.policy":   "compact",
			"compression.type": "producer",
			"segment.bytes":    strconv.FormatInt(by.Integer("offsets.topic.segment.bytes"), 10),
		},
	}
}

// stateConfigs returns the settings of a topic that must not lose state. A minISR of 0 leaves min.insync.replicas
// unset.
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

// createInternalTopic creates one of the node's own topics. Unless a setting gives its replication factor, it gets no more replicas
// than the cluster has brokers, and the controller adds the others as more brokers join.
func (b *Broker) createInternalTopic(ctx context.Context, t *coordinator.Topic) error {
	// A small cluster must work with the default settings. Configured nodes count although they may still be
	// starting: the controller then refuses the topic and the client retries, which is better than a topic that
	// stays on one node. After a recovery the configuration names nodes that are gone.
	configured := 1
	if c := b.config.Cluster; c != nil && quorum.EraOf(b.quorum.Image().Index) == 0 {
		configured += len(c.Peers)
	}
	image, setting := b.quorum.Image(), controller.FactorSetting(t.Name)
	factor := b.settings.In(image).ReplicationFactorBy(setting, image.Brokers.Expected(configured))
	topic := controller.CreateTopic{Name: t.Name, Partitions: int32(t.Partitions), ReplicationFactor: factor}
	err := b.createTopic(ctx, topic, t.Configs)
	if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Code == wire.CodeOf(kerr.InvalidReplicationFactor) {
		return fmt.Errorf("%s is %d: %w", setting, factor, err)
	}
	return err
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
		case change.Leading && !b.isUserTopic(t.Name):
			t.Coordinator.Elected(change.Name.Partition, change.Epoch)
		default:
			t.Coordinator.Resigned(change.Name.Partition)
		}
	}
}

// isUserTopic reports whether a user created the topic before its name became internal. It reads the applied
// image, because roles change before their image is published.
func (b *Broker) isUserTopic(name string) bool {
	topic := b.quorum.Applied().Topics.ByName(name)
	return topic != nil && !topic.Internal
}
