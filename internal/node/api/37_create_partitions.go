package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
)

// CreatePartitions (key 37), v0–v3 (KIP-195).
//
// Behaviour: raises the number of partitions of topics. The number cannot be lowered.
// Divergence: internal topics are refused.

func (h *Handler) createPartitions(ctx context.Context, c call, r *kmsg.CreatePartitionsRequest) (kmsg.Response, error) {
	c = c.withFreshImage(ctx, len(r.Topics), func(c call, i int) bool { return c.hasTopic(r.Topics[i].Topic) })
	ctx, cancel := withTimeout(ctx, r.TimeoutMillis)
	defer cancel()
	m := mutationQuota{call: c, strict: r.Version >= 3, validateOnly: r.ValidateOnly}
	defer m.chargeDone()
	check := func(t kmsg.CreatePartitionsRequestTopic) error {
		if err := c.check(acl.Topic, t.Topic); err != nil {
			return err
		}
		return m.take(c.addedPartitions(t))
	}
	errs := checkThenApply(r.Topics, check, justError, func(topics []kmsg.CreatePartitionsRequestTopic) ([]error, error) {
		errs, err := h.growTopics(ctx, topics, r.ValidateOnly)
		return errs, m.noteResult(err)
	})
	resp := kmsg.NewPtrCreatePartitionsResponse()
	for i, t := range r.Topics {
		if errs[i] == nil {
			m.done += c.addedPartitions(t)
		}
		out := kmsg.NewCreatePartitionsResponseTopic()
		out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, wireCode(errs[i]), errorMessage(errs[i])
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

func (c call) addedPartitions(t kmsg.CreatePartitionsRequestTopic) int {
	topic, err := c.topic(t.Topic)
	if err != nil {
		return 0
	}
	return max(int(t.Count)-len(topic.Partitions), 0)
}

// growTopics returns an error, or nil, for each topic.
func (h *Handler) growTopics(ctx context.Context, topics []kmsg.CreatePartitionsRequestTopic, validateOnly bool) ([]error, error) {
	command := controller.CreatePartitions{ValidateOnly: validateOnly}
	for _, t := range topics {
		grow := controller.GrowTopic{Name: t.Topic, Count: t.Count}
		if t.Assignment != nil {
			grow.Assignments = make([][]model.NodeID, 0, len(t.Assignment))
		}
		for _, a := range t.Assignment {
			grow.Assignments = append(grow.Assignments, toNodeIDs(a.Replicas))
		}
		command.Topics = append(command.Topics, grow)
	}
	result, err := submit[controller.CreatePartitionsResult](ctx, h.Controller, command)
	errs := make([]error, len(result.Topics))
	for i, t := range result.Topics {
		if t.Err != nil {
			errs[i] = t.Err
		}
	}
	return errs, err
}
