package broker

import (
	"context"
	"strconv"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/quorum"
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
	}, b.shareStateTopic(), b.schemasTopic()}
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

// createInternalTopic creates one of the node's own topics, with no more replicas than the cluster has nodes.
func (b *Broker) createInternalTopic(ctx context.Context, t *coordinator.Topic) error {
	// A small cluster must work with the default settings. Configured nodes count although they may still be
	// starting: the controller then refuses the topic and the client retries, which is better than a topic that
	// stays on one node. After a recovery the configuration names nodes that are gone.
	configured := 1
	if c := b.config.Cluster; c != nil && quorum.EraOf(b.quorum.Image().Index) == 0 {
		configured += len(c.Peers)
	}
	nodes := b.quorum.Image().Brokers
	brokers := nodes.Expected(configured)
	if nodes.WithoutControllers().Len() < nodes.Len() { // no setting names the brokers, but this one tells how many are to come
		asked, _ := strconv.Atoi(b.config.Static["offsets.topic.replication.factor"]) // 0 unless it is given
		brokers = max(brokers, asked)
	}
	factor := min(int(t.ReplicationFactor), max(brokers, 1))
	topic := controller.CreateTopic{Name: t.Name, Partitions: int32(t.Partitions), ReplicationFactor: int16(factor)}
	return b.createTopic(ctx, topic, t.Configs)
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
