package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/model"
)

// OffsetDelete (key 47), v0.
//
// Behaviour: deletes committed offsets of topics that no member of the group
// is subscribed to (KIP-496). A partition that does not exist is
// UNKNOWN_TOPIC_OR_PARTITION, the others' offsets are deleted.

func (h *Handler) offsetDelete(ctx context.Context, c call, r *kmsg.OffsetDeleteRequest) (kmsg.Response, error) {
	c = c.knowing(ctx, len(r.Topics), func(c call, i int) bool {
		_, err := c.topic(r.Topics[i].Topic)
		return err == nil
	})
	known := *r
	known.Topics = nil
	for _, t := range r.Topics {
		topic, err := c.topic(t.Topic)
		if err != nil {
			continue
		}
		t.Partitions = slices.DeleteFunc(slices.Clone(t.Partitions), func(p kmsg.OffsetDeleteRequestTopicPartition) bool {
			return p.Partition < 0 || int(p.Partition) >= len(topic.Partitions)
		})
		known.Topics = append(known.Topics, t)
	}
	// Asked even where nothing is left: whether there is such a group comes first.
	resp := h.Groups.OffsetDelete(ctx, c.author(), &known)
	if resp.ErrorCode == 0 {
		resp.Topics = c.allDeleted(r, resp.Topics)
	}
	return resp, nil
}

// allDeleted answers for all that was asked: what the coordinator was not asked is denied,
// or does not exist.
func (c call) allDeleted(r *kmsg.OffsetDeleteRequest, deleted []kmsg.OffsetDeleteResponseTopic) []kmsg.OffsetDeleteResponseTopic {
	codes := make(map[model.TopicPartition]int16)
	for _, t := range deleted {
		for _, p := range t.Partitions {
			codes[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}] = p.ErrorCode
		}
	}
	all := make([]kmsg.OffsetDeleteResponseTopic, len(r.Topics))
	for i, t := range r.Topics {
		all[i].Topic = t.Topic
		refused := kerr.UnknownTopicOrPartition.Code
		if !c.shows(acl.Topic, t.Topic) {
			refused = kerr.TopicAuthorizationFailed.Code
		}
		for _, p := range t.Partitions {
			out := kmsg.NewOffsetDeleteResponseTopicPartition()
			out.Partition, out.ErrorCode = p.Partition, refused
			if code, ok := codes[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}]; ok {
				out.ErrorCode = code
			}
			all[i].Partitions = append(all[i].Partitions, out)
		}
	}
	return all
}
