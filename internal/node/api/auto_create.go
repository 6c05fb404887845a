package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

// autoCreate creates the topics that a Metadata request names and that do not exist (auto.create.topics.enable). It
// returns the errors of those that it could not create.
func (h *Handler) autoCreate(ctx context.Context, c call, r *kmsg.MetadataRequest) map[string]error {
	if !h.AutoCreateTopics || r.Version >= 4 && !r.AllowAutoTopicCreation {
		return nil
	}
	failed := make(map[string]error)
	create := controller.CreateTopics{User: c.creator()}
	var checkName func(string) error // most requests create nothing
	asked := make(map[string]bool, len(r.Topics))
	for _, t := range r.Topics {
		if t.Topic == nil || asked[*t.Topic] || !controller.ValidTopicName(*t.Topic) || h.isAuditLog(*t.Topic) {
			continue
		}
		if _, err := c.quietly().topic(*t.Topic); err == nil || isTopicDenial(err) {
			continue
		}
		asked[*t.Topic] = true
		if !c.hasRight(acl.Create, acl.Cluster, acl.ClusterName) {
			if err := c.require(acl.Create, acl.Topic, *t.Topic); err != nil {
				failed[*t.Topic] = err
				continue
			}
		}
		if internal := h.internalTopic(*t.Topic); internal != nil { // it has its own settings
			if err := h.createInternalTopic(ctx, internal); err != nil {
				failed[*t.Topic] = err
			}
			continue
		}
		if checkName == nil {
			checkName = h.TopicNames.NewTopicCheck(c.image)
		}
		if err := checkName(*t.Topic); err != nil {
			failed[*t.Topic] = err
			continue
		}
		create.Topics = append(create.Topics, controller.CreateTopic{
			Name: *t.Topic, Partitions: h.defaultPartitions(), ReplicationFactor: -1,
		})
	}
	if len(create.Topics) > 0 {
		c.charge(quota.ControllerMutationRate, float64(h.submitAutoCreate(ctx, create, failed)))
	}
	// Kafka names no other cause, and its clients ask again. Metadata has no room for a message, so the log has the cause.
	for name, err := range failed {
		if !isTopicDenial(err) && codeOf(err) != kerr.InvalidTopicException {
			if minute := c.Received.Unix() / 60; h.autoCreateLogged.Swap(minute) != minute {
				h.Logger.Warn("Cannot auto-create a topic; its clients are told that it does not exist", "topic", name, "error", err)
			}
			failed[name] = kerr.UnknownTopicOrPartition
		}
	}
	return failed
}

// submitAutoCreate creates topics, adds their errors to failed, and returns the number of partitions that it created.
func (h *Handler) submitAutoCreate(ctx context.Context, create controller.CreateTopics, failed map[string]error) (partitions int) {
	result, err := submit[controller.CreateTopicsResult](ctx, h.Controller, create)
	if err != nil {
		for _, t := range create.Topics {
			failed[t.Name] = err
		}
		return 0
	}
	for _, t := range result.Topics {
		// Another request may have been faster: then the topic is there.
		if t.Err != nil && t.Err.Code != wire.CodeOf(kerr.TopicAlreadyExists) {
			failed[t.Name] = t.Err
		}
	}
	return createdPartitions(result.Topics)
}
