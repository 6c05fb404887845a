package api

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/security/acl"
)

// AlterConfigs (key 33), v0–v2.
//
// Behaviour: replaces all dynamic settings of a resource with the settings in the request. IncrementalAlterConfigs is the newer
// way (KIP-339).

func (h *Handler) alterConfigs(ctx context.Context, c call, r *kmsg.AlterConfigsRequest) (kmsg.Response, error) {
	command := controller.AlterConfigs{ValidateOnly: r.ValidateOnly, Replace: true}
	for _, asked := range r.Resources {
		resource := controller.AlterResource{Resource: meta.Resource{Type: meta.ResourceType(asked.ResourceType), Name: asked.ResourceName}}
		for _, c := range asked.Configs {
			resource.Ops = append(resource.Ops, controller.ConfigOp{Name: c.Name, Op: controller.SetConfig, Value: c.Value})
		}
		command.Resources = append(command.Resources, resource)
	}
	errs := c.alterAllowed(ctx, command, h.submitConfigs)
	resp := kmsg.NewPtrAlterConfigsResponse()
	for i, asked := range r.Resources {
		out := kmsg.NewAlterConfigsResponseResource()
		out.ResourceType, out.ResourceName = asked.ResourceType, asked.ResourceName
		out.ErrorCode, out.ErrorMessage = wireCode(errs[i]), errorMessage(errs[i])
		resp.Resources = append(resp.Resources, out)
	}
	return resp, nil
}

// alterAllowed passes on the resources that the client may alter, and returns an error, or nil, for each.
func (c call) alterAllowed(
	ctx context.Context, command controller.AlterConfigs, alter func(context.Context, controller.AlterConfigs) []error,
) []error {
	check := func(r controller.AlterResource) error {
		if err := c.checkConfigs(r.Resource, acl.Alter); err != nil {
			return err
		}
		for _, op := range r.Ops {
			if err := c.h.checkStoreFor(op.Name, op.Value); err != nil && op.Op == controller.SetConfig {
				return err
			}
		}
		if r.Resource.Type == meta.BrokerResource {
			if err := c.checkGroupDefaults(r.Ops); err != nil {
				return err
			}
			return c.checkOnNode(command, &r)
		}
		if err := cmp.Or(c.checkGroupBounds(command, &r), c.checkMirroredRetention(command, &r)); err != nil {
			return err
		}
		return c.checkDeadLetters(ctx, command, &r)
	}
	return checkThenApply(command.Resources, check, justError, func(allowed []controller.AlterResource) ([]error, error) {
		command.Resources = allowed
		errs := alter(ctx, command)
		c.h.refreshNode(command, errs)
		return errs, nil
	})
}

// checkMirroredRetention refuses a client's change to the retention of a topic that follows a source. The mirror would
// undo it.
func (c call) checkMirroredRetention(command controller.AlterConfigs, r *controller.AlterResource) error {
	if r.Resource.Type != meta.TopicResource {
		return nil
	}
	t, _ := c.quietly().topic(r.Resource.Name) // the right is checked, and the controller refuses a missing topic
	if t == nil || t.Mirror == nil || t.Mirror.Phase != model.MirrorFollowing {
		return nil
	}
	before := c.image.Configs.Of(r.Resource)
	after, refused := command.After(r, before)
	if refused != nil {
		return refused
	}
	for _, name := range []string{"retention.ms", "retention.bytes"} {
		if value, set := after[name]; set && value != before[name] {
			return wire.Errorf(kerr.PolicyViolation, "the mirror %s decides the retention of %s: change it at the source, "+
				"or with %s", t.Mirror.Name, t.Name, printable.Command("chronik mirror update %s --set %s=%s", t.Mirror.Name, name, value))
		}
	}
	return nil
}

// checkGroupBounds validates a group's settings against the bounds in this node's configuration, which the controller
// does not see.
func (c call) checkGroupBounds(command controller.AlterConfigs, r *controller.AlterResource) error {
	if r.Resource.Type != meta.GroupResource || r.Resource.Name == "" {
		return nil
	}
	layers := c.image.GroupLayers(r.Resource.Name, c.h.Node, c.h.Static)
	before := layers.Group
	after, refused := command.After(r, before)
	if refused != nil {
		return refused
	}
	layers.Group = after
	if err := layers.CheckGroupBounds(before); err != nil {
		return wire.Errorf(kerr.InvalidConfig, "%s", err)
	}
	return nil
}

// checkGroupDefaults does the same for the broker's settings that groups fall back on.
func (c call) checkGroupDefaults(ops []controller.ConfigOp) error {
	layers := c.h.brokerLayers(c.image, c.h.Node)
	for _, op := range ops {
		if op.Op != controller.SetConfig || op.Value == nil {
			continue
		}
		if err := layers.CheckGroupDefault(op.Name, *op.Value); err != nil {
			return wire.Errorf(kerr.InvalidRequest, "%s", err)
		}
	}
	return nil
}

// submitConfigs returns an error, or nil, for each resource of the command.
func (h *Handler) submitConfigs(ctx context.Context, command controller.AlterConfigs) []error {
	errs := make([]error, len(command.Resources))
	result, err := submit[controller.AlterConfigsResult](ctx, h.Controller, command)
	for i := range errs {
		errs[i] = err
		if err == nil && result.Resources[i].Err != nil {
			errs[i] = result.Resources[i].Err
		}
	}
	return errs
}
