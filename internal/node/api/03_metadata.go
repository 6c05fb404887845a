package api

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/acl"
)

// Metadata (key 3), v0–v13.
//
// Behaviour: returns the brokers, with their addresses on the client's listener, and the requested topics. An empty list in v0,
// or null from v1 on, asks for all topics. A topic that does not exist is created if auto.create.topics.enable and the client
// allow it. A leader election that is under way is not shown as a partition without a leader (elections.go). chronik's tagged
// fields also list the deleted topics that can be undeleted (ADR 28), and the offsets given to DeleteRecords (ADR 36).
// Versions: v4 may forbid creation; v7 leader epochs; v8–v10 authorized
// operations; v9 flexible; v10 topic ids, v12 asking by them (KIP-516); v13
// top-level error (KIP-1102).
// Divergence: a node that is cut off from the other nodes may reset the connection of a request that names topics. Kafka answers
// with stale metadata, so that the Java client keeps asking that node, and stays with leaders that have been replaced. An
// auto-created topic is ready in the same response, where Kafka says LEADER_NOT_AVAILABLE or UNKNOWN_TOPIC_OR_PARTITION.

func (h *Handler) metadata(ctx context.Context, c call, r *kmsg.MetadataRequest) (kmsg.Response, error) {
	// A request that names no topic is answered: clients begin with one, and may know no other node yet.
	client := habitsOf(c.Request)
	if len(r.Topics) > 0 || client.reportsState {
		if err := c.turnAwayIfIsolated(); err != nil {
			return nil, err
		}
	}
	failed := h.autoCreate(ctx, c, r)
	c = c.withFreshImage(ctx, len(r.Topics), func(c call, i int) bool {
		_, err := c.requestedTopic(r.Topics[i])
		return err == nil
	})
	c = c.withImage(h.awaitElections(ctx, c.Received, c.image, partitionsOf(c.quietly().requestedTopics(r)...)))
	resp := kmsg.NewPtrMetadataResponse()
	resp.ClusterID = new(c.image.ClusterID)
	resp.ControllerID = int32(h.controllerID(c.image))
	resp.AuthorizedOperations = c.authorizedOperations(r.IncludeClusterAuthorizedOperations, acl.Cluster, acl.ClusterName)
	if err := c.listSoftDeleted(ctx, r, resp); err != nil {
		return nil, err
	}
	if err := c.listErasures(ctx, r, resp); err != nil {
		return nil, err
	}
	v := metadataView{call: c, request: r, serving: map[model.NodeID]bool{}}
	for _, b := range h.reachableBrokers(c.image, c.Conn, client) {
		v.serving[b.node] = true
		out := kmsg.NewMetadataResponseBroker()
		out.NodeID, out.Host, out.Port, out.Rack = int32(b.node), b.endpoint.Host, int32(b.endpoint.Port), b.rack
		resp.Brokers = append(resp.Brokers, out)
	}
	if len(resp.Brokers) == 0 {
		return nil, fmt.Errorf("%w: this node is not registered with the listener %s", server.ErrReset, c.Conn.Listener)
	}
	if asksForAllTopics(r) {
		for _, topic := range c.requestedTopics(r) {
			resp.Topics = append(resp.Topics, v.describeTopic(topic))
		}
		return resp, nil
	}
	// A topic that is requested twice is returned once, as in Kafka; clients key their caches by it.
	type identity struct {
		name string
		id   model.TopicID
	}
	told := make(map[identity]bool, len(r.Topics))
	for _, asked := range r.Topics {
		topic := v.describeRequested(asked, failed)
		key := identity{id: topic.TopicID}
		if topic.Topic != nil {
			key.name = *topic.Topic
		}
		if !told[key] {
			told[key] = true
			resp.Topics = append(resp.Topics, topic)
		}
	}
	return resp, nil
}

// turnAwayIfIsolated returns an error, which resets the connection, if this node is isolated and the client then asks another.
func (c call) turnAwayIfIsolated() error {
	if habitsOf(c.Request).retriesLookups && c.h.OutOfTouch() {
		return errIsolated
	}
	return nil
}

var errIsolated = fmt.Errorf("%w: this node is isolated from the others, and its metadata may be stale", server.ErrReset)

// metadataView has what is needed to describe the topics of one Metadata request.
type metadataView struct {
	call
	request *kmsg.MetadataRequest
	// serving are the brokers that the client can reach, by its listener.
	serving map[model.NodeID]bool
}

func asksForAllTopics(r *kmsg.MetadataRequest) bool {
	return r.Topics == nil || r.Version == 0 && len(r.Topics) == 0
}

// requestedTopics returns the topics that a request asks for, as far as they exist and the client may see them.
func (c call) requestedTopics(r *kmsg.MetadataRequest) (topics []*meta.Topic) {
	if asksForAllTopics(r) {
		for _, topic := range c.image.Topics.Sorted() {
			if c.mayList(acl.Topic, topic.Name) {
				topics = append(topics, topic)
			}
		}
	}
	for _, asked := range r.Topics {
		if topic, err := c.requestedTopic(asked); err == nil {
			topics = append(topics, topic)
		}
	}
	return topics
}

// reachableBrokers lists the brokers that serve the listener of conn, by id: the unfenced ones, and those that Kafka would still
// show. If there is none, as while all nodes stop, it lists this node: after an empty list librdkafka forgets all brokers, also its
// bootstrap list.
func (h *Handler) reachableBrokers(image *meta.Image, conn *server.ConnInfo, client habits) []brokerAddress {
	var all, self []brokerAddress
	for b := range image.Brokers.All() {
		switch endpoint, ok := h.endpoint(image, b, conn); {
		case ok && (!b.Fenced || !client.reportsState && h.stillShown(b)):
			all = append(all, brokerAddress{node: b.ID, endpoint: endpoint, rack: rackOf(b)})
		case ok && b.ID == h.Node:
			self = []brokerAddress{{node: b.ID, endpoint: endpoint, rack: rackOf(b)}}
		}
	}
	if len(all) == 0 {
		return self
	}
	slices.SortFunc(all, func(a, b brokerAddress) int { return int(a.node) - int(b.node) })
	return all
}

func rackOf(b *meta.Broker) *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}

func (v *metadataView) describeRequested(asked kmsg.MetadataRequestTopic, failed map[string]error) kmsg.MetadataResponseTopic {
	r := v.request
	topic, err := v.requestedTopic(asked)
	if err == nil {
		return v.describeTopic(topic)
	}
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID = asked.Topic, asked.TopicID
	switch {
	case asked.Topic == nil:
	case failed[*asked.Topic] != nil:
		err = failed[*asked.Topic]
	case codeOf(err) == kerr.UnknownTopicOrPartition && !controller.ValidTopicName(*asked.Topic):
		err = wire.Errorf(kerr.InvalidTopicException, "no topic can have the name %q", *asked.Topic)
	}
	out.ErrorCode = wireCode(err)
	if asked.Topic != nil && !isTopicDenial(err) {
		out.AuthorizedOperations = v.authorizedOperations(r.IncludeTopicAuthorizedOperations, acl.Topic, *asked.Topic)
	}
	if out.Topic == nil && r.Version < 12 {
		out.Topic = new("") // not nullable there
	}
	return out
}

// requestedTopic finds a topic by the id or the name that a client has given. Requests have the id field since v10, but
// may use it only since v12.
func (c call) requestedTopic(asked kmsg.MetadataRequestTopic) (*meta.Topic, error) {
	byID := asked.TopicID != [16]byte{}
	switch {
	case byID && c.Version < 12, !byID && asked.Topic == nil:
		return nil, wire.Errorf(kerr.InvalidRequest, "topics are asked for by name, or since v12 by id")
	case byID:
		return c.topicByID(asked.TopicID)
	}
	return c.topic(*asked.Topic)
}

func (v *metadataView) describeTopic(topic *meta.Topic) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID, out.IsInternal = new(topic.Name), topic.ID, topic.Internal
	out.AuthorizedOperations = v.authorizedOperations(v.request.IncludeTopicAuthorizedOperations, acl.Topic, topic.Name)
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(topic.Partitions))
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		part := kmsg.NewMetadataResponseTopicPartition()
		leader, epoch := v.h.shownLeader(v.image, partitionID{topic.ID, i}, p)
		part.Partition, part.Leader, part.LeaderEpoch = int32(i), int32(leader), int32(epoch)
		part.Replicas, part.ISR = fromNodeIDs(p.Replicas), fromNodeIDs(p.CaughtUpISR(v.image.Brokers))
		part.OfflineReplicas = fromNodeIDs(offlineReplicas(v.image, p))
		if !v.serving[leader] {
			part.Leader, part.ErrorCode = int32(model.NoNode), v.noLeaderCode(leader)
		}
		out.Partitions[i] = part
	}
	return out
}

// noLeaderCode returns the error for a partition whose leader the client cannot use: there is none, or it lacks the
// client's listener. Versions before 6 do not distinguish the two.
func (v *metadataView) noLeaderCode(leader model.NodeID) int16 {
	if b := v.image.Brokers.ByID(leader); b != nil && !b.Fenced && v.request.Version >= 6 {
		return kerr.ListenerNotFound.Code
	}
	return kerr.LeaderNotAvailable.Code
}

// offlineReplicas returns the replicas whose broker is fenced or not registered.
func offlineReplicas(image *meta.Image, p *meta.Partition) []model.NodeID {
	var offline []model.NodeID
	for _, id := range p.Replicas {
		if b := image.Brokers.ByID(id); b == nil || b.Fenced {
			offline = append(offline, id)
		}
	}
	return offline
}

// fromNodeIDs converts node ids for a response. The result is never nil.
func fromNodeIDs(ids []model.NodeID) []int32 {
	out := make([]int32, len(ids))
	for i, id := range ids {
		out[i] = int32(id)
	}
	return out
}
