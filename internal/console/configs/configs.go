// Package configs serves the console's settings of the cluster, a node, a topic or a group: their
// values and origins, what a change would do, and the change.
package configs

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/origin"
	"github.com/chronik/chronik/internal/console/endpoint"
	"github.com/chronik/chronik/internal/settings"
)

// nodeMax is how long another node may hold up its own page.
const nodeMax = 2 * time.Second

// uncleanSetting can be set for one node, but elections do not go by that value.
const uncleanSetting = "unclean.leader.election.enable"

// Routes are the area's endpoints.
func Routes() []endpoint.Route {
	return []endpoint.Route{
		endpoint.Get("settings", list),
		endpoint.Get("settings/preview", preview),
		endpoint.Post("settings/alter", alter),
	}
}

// owner is whose settings are meant. Kind is also the origin of what is set for it.
type owner struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

func ownerOf(c endpoint.Call) owner { return owner{c.Query.Get("kind"), c.Query.Get("name")} }

func (o owner) resource() (kmsg.DescribeConfigsRequestResource, error) {
	r := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: o.Name}
	switch {
	case o.Kind == origin.Cluster:
		r.ResourceName = ""
	case o.Name == "": // a node without a name would be all nodes
		return r, endpoint.Invalid("Name a topic, a group or a node.")
	case o.Kind == origin.Topic:
		r.ResourceType = kmsg.ConfigResourceTypeTopic
	case o.Kind == origin.Group:
		r.ResourceType = kmsg.ConfigResourceTypeGroupConfig
	case o.Kind != origin.Node:
		return r, endpoint.Invalid("The kind is cluster, node, topic or group.")
	}
	return r, nil
}

// describe asks for some settings, or for all. Every node is asked about a topic or a group, since
// each has defaults of its own.
func (o owner) describe(ctx context.Context, c endpoint.Call, names ...string) (_ []origin.Setting, silent []int32, _ error) {
	r, err := o.resource()
	if err != nil {
		return nil, nil, err
	}
	if r.ConfigNames = names; o.Kind != origin.Node {
		return origin.AskAll(ctx, c.Cluster, c.Node, r)
	}
	node, err := strconv.ParseUint(o.Name, 10, 31)
	if err != nil {
		return nil, nil, endpoint.Invalid("The id of a node is a number.")
	}
	if int32(node) != c.Node {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, nodeMax)
		defer cancel()
	}
	all, err := origin.Ask(ctx, c.Cluster, int32(node), r)
	if err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, []int32{int32(node)}, nil
	}
	return all, []int32{}, err
}

// definition has only a name for a setting of a newer node.
func (o owner) definition(name string) *settings.Definition {
	var d *settings.Definition
	var known bool
	switch o.Kind {
	case origin.Topic:
		d, known = settings.LookupTopic(name)
	case origin.Group:
		d, known = settings.LookupGroup(name)
	default:
		if d, known = settings.LookupBroker(name); !known {
			d, known = settings.LookupIdle(name)
		}
	}
	if !known {
		return &settings.Definition{Name: name, Null: true}
	}
	return d
}

// needs names the right that a denial is for. Other errors stay as they are.
func (o owner) needs(err error, operation string) error {
	switch {
	case err == nil || endpoint.Status(err) != http.StatusForbidden:
		return err
	case o.Kind == origin.Topic || o.Kind == origin.Group:
		return endpoint.Forbidden("You need the right %s on this %s.", operation, o.Kind)
	default:
		return endpoint.Forbidden("You need the right %s on the cluster.", operation)
	}
}
