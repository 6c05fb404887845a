package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/acl"
)

// call is a request that is being handled, with the metadata image that it is answered from. Handlers look up the
// topics and partitions that a client names only through call's methods, which check the right that the API needs.
type call struct {
	*server.Request
	h            *Handler
	image        *meta.Image
	aclsEnforced bool // see enforcesACLs
	quiet        bool // denials are not recorded
}

func (h *Handler) newCall(req *server.Request) call {
	image := h.Image()
	return call{Request: req, h: h, image: image, aclsEnforced: h.enforcesACLs(image)}
}

// enforcesACLs reports whether the node has an authorizer, or the cluster has ACLs. A node without an authorizer does not start
// in such a cluster, but may be running when the first ACL is created. To stop then could take the quorum away.
func (h *Handler) enforcesACLs(image *meta.Image) bool {
	return h.Authorizer != nil || image.ACLs.Len() > 0
}

// authorizer returns the node's authorizer, or else one that allows only what ACLs do.
func (h *Handler) authorizer() *acl.Authorizer {
	if h.Authorizer == nil {
		return new(acl.Authorizer)
	}
	return h.Authorizer
}

// withImage returns a copy of the call that is answered from another image.
func (c call) withImage(image *meta.Image) call {
	c.image = image
	return c
}

// withFreshImage returns a copy of the call with this node's newest image. has reports whether the request's i-th topic
// exists and the client has the right on it. If one is missing, the node first catches up with the active controller,
// so that what is still missing really does not exist.
func (c call) withFreshImage(ctx context.Context, topics int, has func(c call, i int) bool) call {
	c.image = c.h.Image()
	for i := range topics {
		if !has(c.quietly(), i) {
			return c.withImage(c.h.committedImage(ctx))
		}
	}
	return c
}

// topic finds a topic by its name. A client without the right does not learn whether it exists.
func (c call) topic(name string) (*meta.Topic, error) {
	if err := c.check(acl.Topic, name); err != nil {
		return nil, err
	}
	if topic := c.image.Topics.ByName(name); topic != nil {
		return topic, nil
	}
	return nil, wire.Errorf(kerr.UnknownTopicOrPartition, "there is no topic %q", name)
}

// hasTopic reports whether a topic exists and the client has the right on it.
func (c call) hasTopic(name string) bool {
	_, err := c.topic(name)
	return err == nil
}

// topicByID finds a topic by its id.
func (c call) topicByID(id model.TopicID) (*meta.Topic, error) {
	if topic := c.image.Topics.ByID(id); topic != nil {
		if err := c.check(acl.Topic, topic.Name); err != nil {
			return nil, err
		}
		return topic, nil
	}
	return nil, wire.Errorf(kerr.UnknownTopicID, "there is no topic with id %s", id)
}

// topicByNameOrID finds a topic by its id if the request's version is at least ids, and otherwise by its name.
func (c call) topicByNameOrID(ids int16, name string, id model.TopicID) (*meta.Topic, error) {
	if c.Version >= ids {
		return c.topicByID(id)
	}
	return c.topic(name)
}

// validTopic is like topic, but returns INVALID_TOPIC_EXCEPTION for a name that no topic can have.
func (c call) validTopic(name string) (*meta.Topic, error) {
	topic, err := c.topic(name)
	if err != nil && !isTopicDenial(err) && !controller.ValidTopicName(name) {
		err = wire.Errorf(kerr.InvalidTopicException, "no topic can have the name %q", name)
	}
	return topic, err
}

// partition checks the client's right on the topic, and returns this node's replica of the partition.
func (c call) partition(name model.TopicPartition) (*partition.Partition, error) {
	if err := c.check(acl.Topic, name.Topic); err != nil {
		return nil, err
	}
	return c.localPartition(name)
}

// localPartition is like partition, for a topic that the call has already looked up and authorized.
func (c call) localPartition(name model.TopicPartition) (*partition.Partition, error) {
	if p := c.h.Partitions.Get(name); p != nil {
		return p, nil
	}
	if err := c.withImage(c.h.Image()).checkPartitionExists(name); err != nil {
		return nil, err
	}
	if err := c.h.Partitions.Offline(name); err != nil {
		return nil, err
	}
	return nil, partition.ErrNotLeader
}

// checkPartitionExists returns an error for a partition that is not in the metadata, or that the client may not use.
func (c call) checkPartitionExists(name model.TopicPartition) error {
	topic, err := c.topic(name.Topic)
	if isTopicDenial(err) {
		return err
	}
	if err != nil || name.Partition < 0 || int(name.Partition) >= len(topic.Partitions) {
		return wire.Errorf(kerr.UnknownTopicOrPartition, "there is no partition %s", name)
	}
	return nil
}
