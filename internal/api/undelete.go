package api

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/wire"
)

// undeletes reports whether a request asks for a deleted topic (model.UndeleteSetting).
func undeletes(r *kmsg.CreateTopicsRequest) bool {
	if len(r.Topics) != 1 || len(r.Topics[0].Configs) != 1 {
		return false
	}
	setting := &r.Topics[0].Configs[0]
	return setting.Name == model.UndeleteSetting && setting.Value != nil
}

// undelete brings a topic back for a client that may create it. The client must also be allowed to
// delete it: otherwise it could bring back records that others have removed on purpose.
func (h *Handler) undelete(ctx context.Context, c call, r *kmsg.CreateTopicsRequest) (none controller.CreateTopicsResult, _ error) {
	t := &r.Topics[0]
	if c = c.newest(ctx); !c.sees(acl.Delete, acl.Cluster, acl.ClusterName) {
		if err := c.require(acl.Delete, acl.Topic, t.Topic); err != nil {
			return none, err
		}
	}
	id, err := model.ParseUUID(*t.Configs[0].Value)
	if err != nil {
		return none, wire.Errorf(kerr.InvalidConfig, "%s is not the id of a topic", model.UndeleteSetting)
	}
	return submit[controller.CreateTopicsResult](ctx, h.Controller, controller.UndeleteTopic{Topic: t.Topic, ID: id, ValidateOnly: r.ValidateOnly})
}

// listKept adds the deleted topics that the client may describe, if it asks (model.KeptTopicsTag).
func (c call) listKept(ctx context.Context, r *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) error {
	if _, asked := wire.Tagged(&r.UnknownTags, model.KeptTopicsTag); !asked {
		return nil
	}
	c = c.newest(ctx)
	list := []model.KeptTopic{}
	for _, t := range c.image.Kept.Sorted() {
		if !c.shows(acl.Topic, t.Name) {
			continue
		}
		kept := model.KeptTopic{
			Name: t.Name, ID: t.ID.String(), Partitions: len(t.Partitions),
			Deleted: t.Deleted.Time().UTC(), Until: controller.KeptUntil(c.image, t).Time().UTC(),
		}
		if err := controller.CheckUndelete(c.image, t); err != nil {
			kept.Obstacle = err.Message
		}
		list = append(list, kept)
	}
	text, err := json.Marshal(list)
	resp.UnknownTags.Set(model.KeptTopicsTag, text)
	return err
}
