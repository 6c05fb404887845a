package broker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/retry"
)

// firstTopicsBackoff is the pause before the controller is asked again.
const firstTopicsBackoff = time.Second

// startFirstTopics creates the topics of KAFKA_CREATE_TOPICS before the node serves clients, which would auto-create them with
// other settings. A topic that needs more nodes is created when they have registered. The start does not wait for that, because
// those nodes may be started only once this one is ready.
func (b *Broker) startFirstTopics(ctx context.Context, running *stages) {
	create := func(ctx context.Context, topics []config.FirstTopic) []config.FirstTopic {
		return slices.DeleteFunc(topics, func(t config.FirstTopic) bool { return b.settleFirstTopic(ctx, t) })
	}
	left := create(ctx, slices.Clone(b.config.FirstTopics))
	if len(left) == 0 {
		return
	}
	for _, t := range left {
		b.logger.Info("A topic of KAFKA_CREATE_TOPICS waits for more nodes, or for the controller",
			"topic", t.Name, "replicas", t.ReplicationFactor)
	}
	running.start("first topics", func(ctx context.Context) error {
		for { // once none is left, Await returns only when the node stops
			if _, err := b.quorum.Await(ctx, func(image *meta.Image) bool {
				return slices.ContainsFunc(left, func(t config.FirstTopic) bool { return !b.lacksNodes(image, t) })
			}); err != nil {
				return err
			}
			if left = create(ctx, left); len(left) > 0 {
				if err := retry.Sleep(ctx, firstTopicsBackoff); err != nil {
					return err
				}
			}
		}
	})
}

// lacksNodes reports whether a topic is missing, and has to wait until more nodes have joined.
func (b *Broker) lacksNodes(image *meta.Image, t config.FirstTopic) bool {
	return b.config.Cluster != nil && image.Brokers.WithoutControllers().Len() < int(t.ReplicationFactor) &&
		image.Topics.ByName(t.Name) == nil
}

// settleFirstTopic creates a topic, and reports whether it now exists or is refused for good.
func (b *Broker) settleFirstTopic(ctx context.Context, t config.FirstTopic) bool {
	switch image := b.quorum.Image(); {
	case image.Topics.ByName(t.Name) != nil:
		return true
	case b.lacksNodes(image, t):
		return false
	}
	configs := make(map[string]string)
	if t.CleanupPolicy != "" {
		configs["cleanup.policy"] = t.CleanupPolicy
	}
	err := b.createTopic(ctx, controller.CreateTopic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: t.ReplicationFactor}, configs)
	switch refusal, refused := errors.AsType[*wire.Error](err); {
	case err == nil:
		b.logger.Info("Created a topic of KAFKA_CREATE_TOPICS", "topic", t.Name)
	case !refused || kerr.IsRetriable(kerr.ErrorForCode(int16(refusal.Code))):
		return false
	case int16(refusal.Code) != kerr.TopicAlreadyExists.Code: // every node may have the variable
		b.logger.Error("A topic of KAFKA_CREATE_TOPICS is not created; correct the variable and restart", "topic", t.Name, "error", err)
	}
	return true
}
