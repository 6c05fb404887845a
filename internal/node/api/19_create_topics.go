package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
)

// CreateTopics (key 19), v0–v7.
//
// Behaviour: creates or refuses each topic separately; a topic that is named twice is refused. When the response comes, the topic
// is ready and has leaders. With chronik's setting undelete.topic.id, the request brings back a deleted topic instead (ADR 28).
// The leaders of that topic are elected after the response.
// Versions: v1 validate only, and error messages; v4 defaults for -1 (KIP-464); v5 flexible, and what was
// created (KIP-525); v7 topic ids.

func (h *Handler) createTopics(ctx context.Context, c call, r *kmsg.CreateTopicsRequest) (kmsg.Response, error) {
	c = c.withFreshImage(ctx, len(r.Topics), func(c call, i int) bool { return c.mayList(acl.Topic, r.Topics[i].Topic) })
	ctx, cancel := withTimeout(ctx, r.TimeoutMillis)
	defer cancel()
	asked := make([]controller.CreateTopic, len(r.Topics))
	for i := range r.Topics {
		asked[i] = h.newTopic(r.Version, &r.Topics[i])
	}
	m := mutationQuota{call: c, strict: r.Version >= 6, validateOnly: r.ValidateOnly}
	defer m.chargeDone()
	checkName := h.TopicNames.NewTopicCheck(c.image)
	check := func(t controller.CreateTopic) error {
		if err := c.check(acl.Topic, t.Name); err != nil {
			return err
		}
		if err := checkName(t.Name); err != nil {
			return err
		}
		for name, value := range t.Configs {
			if err := h.checkStoreFor(name, value); err != nil {
				return err
			}
		}
		return m.take(max(int(t.Partitions), len(t.Assignments)))
	}
	refused := func(t controller.CreateTopic, why error) controller.CreatedTopic {
		return controller.CreatedTopic{Name: t.Name, Err: asWire(why)}
	}
	created := checkThenApply(asked, check, refused, func(topics []controller.CreateTopic) ([]controller.CreatedTopic, error) {
		if isUndelete(r) {
			result, err := h.undelete(ctx, c, r)
			return result.Topics, m.noteResult(err)
		}
		result, err := submit[controller.CreateTopicsResult](ctx, h.Controller,
			controller.CreateTopics{Topics: topics, ValidateOnly: r.ValidateOnly, User: c.creator()})
		return result.Topics, m.noteResult(err)
	})
	m.done += createdPartitions(created)
	resp := kmsg.NewPtrCreateTopicsResponse()
	for i := range created {
		resp.Topics = append(resp.Topics, h.createdTopic(c, &created[i]))
	}
	return resp, nil
}

// creator returns the caller as meta.Topic.Creator has it.
func (c call) creator() string {
	if c.Conn.Principal == model.AnonymousPrincipal() {
		return ""
	}
	return c.Conn.Principal.Name
}

func createdPartitions(topics []controller.CreatedTopic) (n int) {
	for i := range topics {
		if topics[i].Err == nil {
			n += int(topics[i].Partitions)
		}
	}
	return n
}

// defaultPartitions returns the cluster's num.partitions.
func (h *Handler) defaultPartitions() int32 {
	return int32(h.Settings.In(h.Image()).Integer("num.partitions"))
}

func (h *Handler) newTopic(version int16, t *kmsg.CreateTopicsRequestTopic) controller.CreateTopic {
	topic := controller.CreateTopic{
		Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor,
		Configs: make(map[string]*string, len(t.Configs)),
	}
	if topic.Partitions == -1 && version >= 4 && len(t.ReplicaAssignment) == 0 {
		topic.Partitions = h.defaultPartitions()
	}
	if len(t.ReplicaAssignment) > 0 {
		topic.Assignments = make(map[model.Partition][]model.NodeID, len(t.ReplicaAssignment))
		for _, a := range t.ReplicaAssignment {
			replicas := toNodeIDs(a.Replicas)
			if _, twice := topic.Assignments[model.Partition(a.Partition)]; twice {
				replicas = append(replicas, replicas...) // which the controller refuses
			}
			topic.Assignments[model.Partition(a.Partition)] = replicas
		}
	}
	for _, c := range t.Configs {
		topic.Configs[c.Name] = c.Value
	}
	return topic
}

func toNodeIDs(ids []int32) []model.NodeID {
	out := make([]model.NodeID, len(ids))
	for i, id := range ids {
		out[i] = model.NodeID(id)
	}
	return out
}

// asWire converts an error to the type that the controller's results carry.
func asWire(err error) *wire.Error {
	return &wire.Error{Code: wire.Code(wireCode(err)), Message: *errorMessage(err)}
}

func (h *Handler) createdTopic(c call, t *controller.CreatedTopic) kmsg.CreateTopicsResponseTopic {
	out := kmsg.NewCreateTopicsResponseTopic()
	out.Topic, out.NumPartitions, out.ReplicationFactor = t.Name, -1, -1
	if t.Err != nil {
		out.ErrorCode, out.ErrorMessage = int16(t.Err.Code), new(t.Err.Message)
		return out
	}
	if !c.hasRight(acl.DescribeConfigs, acl.Topic, t.Name) {
		out.TopicID, out.ConfigErrorCode = t.ID, kerr.TopicAuthorizationFailed.Code
		return out
	}
	out.TopicID, out.NumPartitions, out.ReplicationFactor = t.ID, t.Partitions, t.ReplicationFactor
	layers := h.brokerLayers(h.Image(), h.Node)
	layers.Topic, layers.ReplicationFactor = t.Configs, int(t.ReplicationFactor)
	for _, e := range layers.TopicSettings() {
		if !e.Listed() {
			continue
		}
		c := kmsg.NewCreateTopicsResponseTopicConfig()
		c.Name, c.Value, c.Source, c.IsSensitive = e.Name, shownValue(e), int8(e.Source), e.Sensitive
		out.Configs = append(out.Configs, c)
	}
	return out
}

// shownValue is a setting's value as clients may see it.
func shownValue(e settings.Effective) *string {
	if e.IsNull || e.Sensitive {
		return nil
	}
	return new(e.Value)
}
