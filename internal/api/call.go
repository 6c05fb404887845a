package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/server"
	"github.com/chronik/chronik/internal/wire"
)

// call is a request that is being answered: who asks, and the metadata that the answer is
// taken from. A handler finds the topics and partitions that a client names by its methods
// alone, which check the right that the API asks for.
type call struct {
	*server.Request
	h       *Handler
	image   *meta.Image
	guarded bool // ACLs are in force
	quiet   bool // denials are not recorded
}

func (h *Handler) newCall(req *server.Request) call {
	image := h.Image()
	return call{Request: req, h: h, image: image, guarded: h.enforcesACLs(image)}
}

// enforcesACLs is false below the metadata version of ACLs, where nobody could be granted anything.
func (h *Handler) enforcesACLs(image *meta.Image) bool {
	return h.Authorizer != nil && image.Version.HasSecurity()
}

// at is the same request, answered from another image.
func (c call) at(image *meta.Image) call {
	c.image = image
	return c
}

// knowing is the same request, answered from the newest image. Where has finds one of the
// request's topics or rights missing there, the active controller is asked what is new: what is
// missing still does not exist.
func (c call) knowing(ctx context.Context, topics int, has func(c call, i int) bool) call {
	c.image = c.h.Image()
	for i := range topics {
		if !has(c.quietly(), i) {
			return c.at(c.h.caughtUp(ctx))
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

// topicSince finds a topic by its id where the request's version is not older than the one
// that ids came with, and else by its name.
func (c call) topicSince(ids int16, name string, id model.TopicID) (*meta.Topic, error) {
	if c.Version >= ids {
		return c.topicByID(id)
	}
	return c.topic(name)
}

// validTopic is topic that tells a name which no topic can have.
func (c call) validTopic(name string) (*meta.Topic, error) {
	topic, err := c.topic(name)
	if err != nil && !isTopicDenial(err) && !controller.ValidTopicName(name) {
		err = wire.Errorf(kerr.InvalidTopicException, "no topic can have the name %q", name)
	}
	return topic, err
}

// partition finds a partition that exists and that this node holds, at this moment.
func (c call) partition(name model.TopicPartition) (*partition.Partition, error) {
	if err := c.check(acl.Topic, name.Topic); err != nil {
		return nil, err
	}
	return c.held(name)
}

// held is partition, of a topic that this call has found already.
func (c call) held(name model.TopicPartition) (*partition.Partition, error) {
	if p := c.h.Partitions.Get(name); p != nil {
		return p, nil
	}
	if err := c.at(c.h.Image()).exists(name); err != nil {
		return nil, err
	}
	if err := c.h.Partitions.Offline(name); err != nil {
		return nil, err
	}
	return nil, partition.ErrNotLeader
}

// exists refuses a partition that is not in the metadata.
func (c call) exists(name model.TopicPartition) error {
	topic, err := c.topic(name.Topic)
	if isTopicDenial(err) {
		return err
	}
	if err != nil || name.Partition < 0 || int(name.Partition) >= len(topic.Partitions) {
		return wire.Errorf(kerr.UnknownTopicOrPartition, "there is no partition %s", name)
	}
	return nil
}
