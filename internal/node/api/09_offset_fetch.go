package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

// OffsetFetch (key 9), v0–v10.
//
// Behaviour: returns a group's committed offsets, and -1 for a partition without a committed offset. From v2 on, a null list of
// topics asks for all offsets of the group.
// Versions: v0 read offsets from ZooKeeper, and gets UNSUPPORTED_VERSION for each partition,
// as from Kafka with KRaft; v2 top-level error; v5 leader epoch; v6 flexible;
// v7 require stable (KIP-447); v8 several groups (KIP-709); v9 member id and epoch;
// v10 topic ids (KIP-848).
// Divergence: in v2–v7, a retriable error of the group is also set on each partition. The tagged fields 10000 and 10001 of a
// group ask for its lag, now or over time, or for its history and earlier offsets. Field 10002 of the response has the lag of
// partitions without an offset. A node that may become the coordinator answers COORDINATOR_LOAD_IN_PROGRESS, or resets the
// connection if it is cut off from the other nodes.

const (
	offsetFetchGroupsSince = 8
	offsetFetchIDsSince    = 10
)

func (h *Handler) offsetFetch(ctx context.Context, c call, r *kmsg.OffsetFetchRequest) (kmsg.Response, error) {
	caughtUp, isolated := false, false
	catchUp := func() {
		if !caughtUp {
			c, caughtUp = c.withImage(h.committedImage(ctx)), true
		}
	}
	resp := group.EachOffsetFetch(r, func(g kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
		if slices.ContainsFunc(g.Topics, c.isUnknownTopic) {
			catchUp() // the topic may just have been undeleted, with its offsets
		}
		out := c.fetchOffsets(ctx, g, r.RequireStable)
		if out.ErrorCode == kerr.NotCoordinator.Code {
			catchUp() // another node may have named this one before this one has heard of it
			if h.mayBecomeCoordinator(g.Group) {
				out.ErrorCode, isolated = kerr.CoordinatorLoadInProgress.Code, h.OutOfTouch()
			}
		}
		return out
	})
	if isolated {
		return nil, errIsolated
	}
	c.addInsight(ctx, r.Groups, resp.Groups)
	return resp, nil
}

// mayBecomeCoordinator reports whether this node leads a group's partition by its metadata, or is a replica while nobody leads it.
// Such a node must not answer NOT_COORDINATOR. librdkafka would ask again only if it found another coordinator, so a consumer that
// calls assign would wait for ever (confluentinc/librdkafka#5586).
func (h *Handler) mayBecomeCoordinator(id string) bool {
	topic := h.Image().Topics.ByName(group.OffsetsTopic)
	if topic == nil {
		return false
	}
	p := &topic.Partitions[coordinator.PartitionFor(id, len(topic.Partitions))]
	return p.Leader == h.Node || p.Leader == model.NoNode && slices.Contains(p.Replicas, h.Node)
}

// isUnknownTopic reports whether a topic is missing from the call's image, or denied to the client.
func (c call) isUnknownTopic(t kmsg.OffsetFetchRequestGroupTopic) bool {
	_, err := c.quietly().topicByNameOrID(offsetFetchIDsSince, t.Topic, t.TopicID)
	return err != nil
}

// fetchOffsets returns the offsets of one group, for the topics that the client may describe.
func (c call) fetchOffsets(ctx context.Context, g kmsg.OffsetFetchRequestGroup, stable bool) kmsg.OffsetFetchResponseGroup {
	err := c.check(acl.Group, g.Group)
	if err == nil && c.Version == 0 {
		err = c.h.refuseZooKeeperOffsets(c.Request)
	}
	if err != nil {
		return kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: wireCode(err)}
	}
	g, refused := c.resolveTopics(g)
	out := c.h.Groups.OffsetFetch(ctx, &kmsg.OffsetFetchRequest{
		Version: offsetFetchGroupsSince, Groups: []kmsg.OffsetFetchRequestGroup{g}, RequireStable: stable,
	}).Groups[0]
	if out.ErrorCode == 0 {
		out.Topics = append(c.visibleOffsets(out.Topics), refused...)
	}
	return out
}

// visibleOffsets removes the topics that the client may not describe, and sets the ids of the others.
func (c call) visibleOffsets(topics []kmsg.OffsetFetchResponseGroupTopic) []kmsg.OffsetFetchResponseGroupTopic {
	kept := topics[:0]
	for _, t := range topics {
		topic, err := c.quietly().topic(t.Topic)
		if err == nil {
			t.TopicID = topic.ID
		} else if isTopicDenial(err) || c.Version >= offsetFetchIDsSince { // a topic that is gone has no id to name it by
			continue
		}
		kept = append(kept, t)
	}
	return kept
}

// resolveTopics sets the names of a group's topics. It removes topics that are denied or whose id is unknown, and
// returns response entries with their errors.
func (c call) resolveTopics(g kmsg.OffsetFetchRequestGroup) (kmsg.OffsetFetchRequestGroup, []kmsg.OffsetFetchResponseGroupTopic) {
	if g.Topics == nil {
		return g, nil
	}
	var refused []kmsg.OffsetFetchResponseGroupTopic
	topics := make([]kmsg.OffsetFetchRequestGroupTopic, 0, len(g.Topics))
	for _, t := range g.Topics {
		topic, err := c.topicByNameOrID(offsetFetchIDsSince, t.Topic, t.TopicID)
		if err == nil {
			t.Topic = topic.Name
		} else if isTopicDenial(err) || c.Version >= offsetFetchIDsSince {
			refused = append(refused, group.FailedOffsetFetch(t, wireCode(err)))
			continue
		}
		topics = append(topics, t)
	}
	g.Topics = topics
	return g, refused
}
