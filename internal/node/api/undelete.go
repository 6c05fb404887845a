package api

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
)

// isUndelete reports whether a CreateTopics request asks to undelete a soft-deleted topic (extension.UndeleteSetting).
func isUndelete(r *kmsg.CreateTopicsRequest) bool {
	if len(r.Topics) != 1 || len(r.Topics[0].Configs) != 1 {
		return false
	}
	setting := &r.Topics[0].Configs[0]
	return setting.Name == extension.UndeleteSetting && setting.Value != nil
}

// undelete restores a soft-deleted topic for a client that may create it. The client must also be allowed to delete it;
// otherwise it could restore records that others have removed on purpose.
func (h *Handler) undelete(ctx context.Context, c call, r *kmsg.CreateTopicsRequest) (none controller.CreateTopicsResult, _ error) {
	t := &r.Topics[0]
	if c = c.withCommittedImage(ctx); !c.hasRight(acl.Delete, acl.Cluster, acl.ClusterName) {
		if err := c.require(acl.Delete, acl.Topic, t.Topic); err != nil {
			return none, err
		}
	}
	id, err := model.ParseUUID(*t.Configs[0].Value)
	if err != nil {
		return none, wire.Errorf(kerr.InvalidConfig, "%s is not the id of a topic", extension.UndeleteSetting)
	}
	return submit[controller.CreateTopicsResult](ctx, h.Controller, controller.UndeleteTopic{
		Topic: t.Topic, ID: id, ValidateOnly: r.ValidateOnly,
	})
}

// listSoftDeleted adds the soft-deleted topics that the client may describe, if the request has the tagged field for
// them.
func (c call) listSoftDeleted(ctx context.Context, r *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) error {
	if _, asked := wire.Tagged(&r.UnknownTags, extension.SoftDeletedTopicsTag); !asked {
		return nil
	}
	c = c.withCommittedImage(ctx)
	policies := controller.NewPolicyCheck(c.image, c.h.Settings)
	list := []model.SoftDeletedTopic{}
	for _, t := range c.image.SoftDeleted.Sorted() {
		if !c.mayList(acl.Topic, t.Name) {
			continue
		}
		listed := model.SoftDeletedTopic{
			Name: t.Name, ID: t.ID.String(), Partitions: len(t.Partitions),
			Deleted: t.Deleted.Time().UTC(), Until: controller.PurgeTime(c.image, t).Time().UTC(),
		}
		if err := cmp.Or(controller.CheckUndelete(c.image, t), policies.Create(t.Name, t.Partitions, t.Settings)); err != nil {
			listed.Obstacle = err.Message
		}
		list = append(list, listed)
	}
	text, err := json.Marshal(list)
	resp.UnknownTags.Set(extension.SoftDeletedTopicsTag, text)
	return err
}
