package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/wire"
)

// DeleteTopics (key 20), v1–v6.
//
// Behaviour: deletes topics by name, or since v6 by id (KIP-516), with the offsets that
// groups have committed for them. It is refused with TOPIC_DELETION_DISABLED if
// delete.topic.enable is false. A topic can be brought back within delete.topic.grace.ms.

func (h *Handler) deleteTopics(ctx context.Context, c call, r *kmsg.DeleteTopicsRequest) (kmsg.Response, error) {
	ctx, cancel := withTimeout(ctx, r.TimeoutMillis)
	defer cancel()
	if r.Version < 6 {
		for _, name := range r.TopicNames {
			t := kmsg.NewDeleteTopicsRequestTopic()
			t.Topic = kmsg.StringPtr(name)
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
				out.Topic = kmsg.StringPtr(deleted[i].Name)
			}
			if deleted[i].Err != nil {
				why = deleted[i].Err
			}
		}
		out.ErrorCode, out.ErrorMessage = wireCode(why), message(why)
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

// submitDeletion has the controller delete all topics by one command, so that
// one which is named twice is refused and not deleted by its first name.
func (h *Handler) submitDeletion(ctx context.Context, c call, r *kmsg.DeleteTopicsRequest) ([]controller.DeletedTopic, error) {
	if !h.DeleteTopicsAllowed {
		return nil, wire.Errorf(kerr.TopicDeletionDisabled, "delete.topic.enable is false")
	}
	asked := make([]controller.DeleteTopic, len(r.Topics))
	for i, t := range r.Topics {
		asked[i].ID = t.TopicID
		if t.Topic != nil {
			asked[i].Name = *t.Topic
		}
	}
	c = c.knowing(ctx, len(asked), func(c call, i int) bool {
		topic, _ := c.toDelete(asked[i])
		return topic != nil
	})
	m := mutations{call: c, strict: r.Version >= 5}
	defer m.settle()
	partitions := make(map[model.TopicID]int)
	check := func(t controller.DeleteTopic) error {
		topic, err := c.toDelete(t)
		if topic == nil {
			return err
		}
		if h.isAuditLog(topic.Name) {
			return h.checkWritable(topic)
		}
		partitions[topic.ID] = len(topic.Partitions)
		return m.take(len(topic.Partitions))
	}
	deleted := sift(asked, check, c.undeleted, func(topics []controller.DeleteTopic) ([]controller.DeletedTopic, error) {
		result, err := submit[controller.DeleteTopicsResult](ctx, h.Controller, controller.DeleteTopics{Topics: topics})
		return result.Topics, m.submitted(err)
	})
	for _, t := range deleted {
		if t.Err == nil {
			m.done += partitions[t.ID]
		}
	}
	return deleted, nil
}

// toDelete finds a topic that the client may delete. Without a topic and an error, the controller
// decides.
func (c call) toDelete(t controller.DeleteTopic) (*meta.Topic, error) {
	switch {
	case t.Name == "" && t.ID.IsZero():
		return nil, wire.Errorf(kerr.InvalidRequest, "neither a topic's name nor its id is given")
	case t.Name != "" && !t.ID.IsZero():
		return nil, wire.Errorf(kerr.InvalidRequest, "You may not specify both topic name and topic id.")
	case t.Name == "":
		topic, err := c.topicByID(t.ID)
		if !c.guarded { // else an id that only the controller knows would pass unchecked
			return topic, nil
		}
		return topic, err
	}
	topic, err := c.topic(t.Name)
	switch {
	case !isTopicDenial(err):
		return topic, nil
	case c.sees(acl.Describe, acl.Topic, t.Name):
		if _, missing := c.unguarded().topic(t.Name); missing != nil {
			return nil, missing
		}
	}
	return nil, err
}

// undeleted tells the name of an id only to a client that may describe the topic.
func (c call) undeleted(t controller.DeleteTopic, why error) controller.DeletedTopic {
	if topic, err := c.unguarded().topicByID(t.ID); err == nil && t.Name == "" && c.sees(acl.Describe, acl.Topic, topic.Name) {
		t.Name = topic.Name
	}
	return controller.DeletedTopic{Name: t.Name, ID: t.ID, Err: asWire(why)}
}
