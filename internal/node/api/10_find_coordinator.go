package api

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// FindCoordinator (key 10), v0–v6.
//
// Behaviour: returns the leader of the internal partition that the key hashes to. That is a partition of __consumer_offsets for a
// group, and of __transaction_state for a transactional id. The internal topic is created when it is first needed.
// Versions: v1 key types; v3 flexible; v4 several keys (KIP-699); v6 keys of __share_group_state, "group:topicId:partition",
// which need CLUSTER_ACTION (KIP-932).
// Divergence: all partitions of a share group have the same coordinator. A node that is cut off from the other nodes may reset the
// connection, as for Metadata.

func (h *Handler) findCoordinator(ctx context.Context, c call, r *kmsg.FindCoordinatorRequest) (kmsg.Response, error) {
	if err := c.turnAwayIfIsolated(); err != nil {
		return nil, err
	}
	resp := kmsg.NewPtrFindCoordinatorResponse()
	keys := r.CoordinatorKeys
	if r.Version < 4 {
		keys = []string{r.CoordinatorKey}
	}
	c = c.withFreshImage(ctx, len(keys), func(c call, i int) bool { return c.mayList(keyResourceType(r.CoordinatorType), keys[i]) })
	if r.Version < 4 {
		found := h.coordinatorOf(ctx, c, r, r.CoordinatorKey)
		resp.ErrorCode, resp.ErrorMessage = found.ErrorCode, found.ErrorMessage
		resp.NodeID, resp.Host, resp.Port = found.NodeID, found.Host, found.Port
		return resp, nil
	}
	for _, key := range r.CoordinatorKeys {
		resp.Coordinators = append(resp.Coordinators, h.coordinatorOf(ctx, c, r, key))
	}
	return resp, nil
}

func (h *Handler) coordinatorOf(
	ctx context.Context, c call, r *kmsg.FindCoordinatorRequest, key string,
) kmsg.FindCoordinatorResponseCoordinator {
	out := kmsg.NewFindCoordinatorResponseCoordinator()
	out.Key, out.NodeID, out.Port = key, -1, -1
	node, endpoint, err := h.locateCoordinator(ctx, c, r.CoordinatorType, key)
	if err != nil {
		out.ErrorCode, out.ErrorMessage = wireCode(err), errorMessage(err)
		return out
	}
	out.NodeID, out.Host, out.Port = int32(node), endpoint.Host, int32(endpoint.Port)
	return out
}

func (h *Handler) locateCoordinator(ctx context.Context, c call, keyType int8, key string) (model.NodeID, meta.Endpoint, error) {
	i := slices.IndexFunc(h.InternalTopics, func(t coordinator.Topic) bool { return t.Keys == coordinator.KeyType(keyType) })
	if i < 0 || coordinator.KeyType(keyType) == coordinator.NoKeys {
		return 0, meta.Endpoint{}, wire.Errorf(kerr.InvalidRequest, "coordinators of type %d are not known", keyType)
	}
	key, err := c.checkCoordinatorKey(keyType, key)
	if err != nil {
		return 0, meta.Endpoint{}, err
	}
	if h.Image().Bucket.Restoring() { // clients wait, and then find their state
		return 0, meta.Endpoint{}, errNoCoordinator()
	}
	internal := &h.InternalTopics[i]
	if h.Image().Topics.ByName(internal.Name) == nil {
		if err := h.createInternalTopic(ctx, internal); err != nil {
			h.Logger.Warn("cannot create an internal topic", "topic", internal.Name, "error", err)
			return 0, meta.Endpoint{}, errNoCoordinator()
		}
	}
	image := h.Image()
	topic := image.Topics.ByName(internal.Name)
	if topic == nil || !topic.Internal {
		return 0, meta.Endpoint{}, errNoCoordinator()
	}
	id := partitionID{topic.ID, int(coordinator.PartitionFor(key, len(topic.Partitions)))}
	image = h.awaitElections(ctx, c.Received, image, maps.All(map[partitionID]*meta.Partition{id: id.in(image)}))
	leader := model.NoNode
	switch p := id.in(image); {
	case p == nil:
	case habitsOf(c.Request).reportsState:
		leader = p.Leader
	default:
		leader = h.shownCoordinator(image, id, p)
	}
	broker := image.Brokers.ByID(leader)
	if broker == nil {
		return 0, meta.Endpoint{}, errNoCoordinator()
	}
	endpoint, ok := h.endpoint(image, broker, c.Conn)
	if !ok {
		return 0, meta.Endpoint{}, errNoCoordinator()
	}
	return leader, endpoint, nil
}

// checkCoordinatorKey authorizes a key, and returns the part of it that determines the coordinator.
func (c call) checkCoordinatorKey(keyType int8, key string) (string, error) {
	if coordinator.KeyType(keyType) == coordinator.ShareKeys {
		return c.groupOfShareKey(key)
	}
	return key, c.check(keyResourceType(keyType), key)
}

func (c call) groupOfShareKey(key string) (string, error) {
	if c.Version < 6 {
		return "", wire.Errorf(kerr.InvalidRequest, "share coordinators need version 6 of the request")
	}
	if err := c.require(acl.ClusterAction, acl.Cluster, acl.ClusterName); err != nil {
		return "", err
	}
	rest, partition, _ := strings.CutLast(key, ":")
	if group, topic, ok := strings.CutLast(rest, ":"); ok && group != "" { // the group may have colons too
		_, badTopic := model.ParseUUID(topic)
		if _, err := strconv.ParseInt(partition, 10, 32); err == nil && badTopic == nil {
			return group, nil
		}
	}
	return "", wire.Errorf(kerr.InvalidRequest, "the key of a share coordinator is group:topicId:partition")
}

// keyResourceType returns the ACL resource type of a coordinator key type.
func keyResourceType(keyType int8) acl.ResourceType {
	if coordinator.KeyType(keyType) == coordinator.TransactionKeys {
		return acl.TransactionalID
	}
	return acl.Group
}

func errNoCoordinator() error {
	return wire.Errorf(kerr.CoordinatorNotAvailable, "the coordinator is not available at this moment")
}

// internalTopic returns the coordinator topic with this name, or nil.
func (h *Handler) internalTopic(name string) *coordinator.Topic {
	i := slices.IndexFunc(h.InternalTopics, func(t coordinator.Topic) bool { return t.Name == name })
	if i < 0 {
		return nil
	}
	return &h.InternalTopics[i]
}

// createInternalTopic creates a coordinator's topic. It is not an error if another request was faster.
func (h *Handler) createInternalTopic(ctx context.Context, t *coordinator.Topic) error {
	err := h.CreateInternalTopic(ctx, t)
	if known, ok := errors.AsType[*wire.Error](err); ok && known.Code == wire.CodeOf(kerr.TopicAlreadyExists) {
		return nil
	}
	return err
}
