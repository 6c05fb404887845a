package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// DeleteTopics (key 20), v0–v6.
//
// Behaviour: deletes topics by name, or since v6 by id (KIP-516), with the offsets that groups have committed for them.
// It is refused with TOPIC_DELETION_DISABLED, or before v3 with INVALID_REQUEST, if delete.topic.enable is false. A topic
// can be undeleted within delete.topic.grace.ms. __schemas is refused with POLICY_VIOLATION unless its retention.ms has
// been set to 0.

func (h *Handler) deleteTopics(ctx context.Context, c call, r *kmsg.DeleteTopicsRequest) (kmsg.Response, error) {
	ctx, cancel := withTimeout(ctx, r.TimeoutMillis)
	defer cancel()
	if r.Version < 6 {
		for _, name := range r.TopicNames {
			t := kmsg.NewDeleteTopicsRequestTopic()
			t.Topic = new(name)
			r.Topics = append(r.Topics, t)
		}
	}
	resp := kmsg.NewPtrDeleteTopicsResponse()
	deleted, err := h.submitDeletion(ctx, c, r)
	for i, t := range r.Topics {
		out := kmsg.NewDeleteTopicsResponseTopic()
		out.Topic, out.TopicID = t.Topic, t.TopicID
		why := err
		if err == nil {
			out.TopicID = deleted[i].ID
			if deleted[i].Name != "" {
				out.Topic = new(deleted[i].Name)
			}
			if deleted[i].Err != nil {
				why = deleted[i].Err
			}
		}
		out.ErrorCode, out.ErrorMessage = wireCode(why), errorMessage(why)
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

// submitDeletion deletes all topics with one command, so that a topic that is named twice is refused and not deleted by
// its first mention.
func (h *Handler) submitDeletion(ctx context.Context, c call, r *kmsg.DeleteTopicsRequest) ([]controller.DeletedTopic, error) {
	if !h.DeleteTopicsAllowed {
		code := kerr.TopicDeletionDisabled
		if r.Version < 3 {
			code = kerr.InvalidRequest
		}
		return nil, wire.Errorf(code, "delete.topic.enable is false")
	}
	asked := make([]controller.DeleteTopic, len(r.Topics))
	for i, t := range r.Topics {
		asked[i].ID = t.TopicID
		if t.Topic != nil {
			asked[i].Name = *t.Topic
		}
	}
	c = c.withFreshImage(ctx, len(asked), func(c call, i int) bool {
		topic, _ := c.topicToDelete(asked[i])
		return topic != nil && !topic.HoldsSchemas()
	})
	m := mutationQuota{call: c, strict: r.Version >= 5}
	defer m.chargeDone()
	partitions := make(map[model.TopicID]int)
	check := func(t controller.DeleteTopic) error {
		topic, err := c.topicToDelete(t)
		if topic == nil {
			return err
		}
		if h.isAuditLog(topic.Name) {
			return h.checkWritable(topic)
		}
		// A script that deletes all topics must not make the registry give its ids again. The setting has no other effect.
		if topic.HoldsSchemas() && c.image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: topic.Name})["retention.ms"] != "0" {
			return wire.Errorf(kerr.PolicyViolation, "without %s, all schemas are lost and their ids are given again: "+
				"if you mean that, first set the topic's retention.ms to 0", topic.Name)
		}
		partitions[topic.ID] = len(topic.Partitions)
		return m.take(len(topic.Partitions))
	}
	deleted := checkThenApply(asked, check, c.failedDeletion, func(topics []controller.DeleteTopic) ([]controller.DeletedTopic, error) {
		result, err := submit[controller.DeleteTopicsResult](ctx, h.Controller, controller.DeleteTopics{Topics: topics})
		return result.Topics, m.noteResult(err)
	})
	for _, t := range deleted {
		if t.Err == nil {
			m.done += partitions[t.ID]
		}
	}
	return deleted, nil
}

// topicToDelete finds a topic that the client may delete. If it returns neither a topic nor an error, the controller
// decides.
func (c call) topicToDelete(t controller.DeleteTopic) (*meta.Topic, error) {
	switch {
	case t.Name == "" && t.ID.IsZero():
		return nil, wire.Errorf(kerr.InvalidRequest, "neither a topic's name nor its id is given")
	case t.Name != "" && !t.ID.IsZero():
		return nil, wire.Errorf(kerr.InvalidRequest, "You may not specify both topic name and topic id.")
	case t.Name == "":
		topic, err := c.topicByID(t.ID)
		if !c.aclsEnforced { // else an id that only the controller knows would pass unchecked
			return topic, nil
		}
		return topic, err
	}
	topic, err := c.topic(t.Name)
	switch {
	case !isTopicDenial(err):
		return topic, nil
	case c.hasRight(acl.Describe, acl.Topic, t.Name):
		if _, missing := c.withoutACLs().topic(t.Name); missing != nil {
			return nil, missing
		}
	}
	return nil, err
}

// failedDeletion returns the result for a topic that is not deleted. It reveals the name behind an id only to a client
// that may describe the topic.
func (c call) failedDeletion(t controller.DeleteTopic, why error) controller.DeletedTopic {
	if topic, err := c.withoutACLs().topicByID(t.ID); err == nil && t.Name == "" && c.hasRight(acl.Describe, acl.Topic, topic.Name) {
		t.Name = topic.Name
	}
	return controller.DeletedTopic{Name: t.Name, ID: t.ID, Err: asWire(why)}
}
