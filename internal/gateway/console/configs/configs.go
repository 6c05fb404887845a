// Package configs serves the console's pages for the settings of the cluster, a node, a topic or a group: their values
// and origins, a preview of a change, and the change itself.
package configs

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// nodeTimeout is how long the settings page of another node waits for that node.
const nodeTimeout = 2 * time.Second

// uncleanSetting can be set for a single node, but that value applies only while the node is the active controller.
const uncleanSetting = "unclean.leader.election.enable"

// Routes returns the package's API routes.
func Routes() []endpoint.Route {
	return []endpoint.Route{
		endpoint.Get("settings", list),
		endpoint.Get("settings/preview", preview),
		endpoint.Post("settings/alter", alter),
	}
}

// owner is the cluster, node, topic or group whose settings are meant. Kind is one of the constants of package origin.
type owner struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

func ownerOf(c endpoint.Call) owner { return owner{c.Query.Get("kind"), c.Query.Get("name")} }

func (o owner) resource() (kmsg.DescribeConfigsRequestResource, error) {
	r := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: o.Name}
	switch {
	case o.Kind == configs.Cluster:
		r.ResourceName = ""
	case o.Name == "": // a node without a name would be all nodes
		return r, endpoint.Invalid("Name a topic, a group or a node.")
	case o.Kind == configs.Topic:
		r.ResourceType = kmsg.ConfigResourceTypeTopic
	case o.Kind == configs.Group:
		r.ResourceType = kmsg.ConfigResourceTypeGroupConfig
	case o.Kind != configs.Node:
		return r, endpoint.Invalid("The kind is cluster, node, topic or group.")
	}
	return r, nil
}

// describe fetches the named settings, or all. For a topic or group it asks every node, because each has its own defaults.
func (o owner) describe(ctx context.Context, c endpoint.Call, names ...string) (_ []configs.Setting, silent []int32, _ error) {
	r, err := o.resource()
	if err != nil {
		return nil, nil, err
	}
	r.ConfigNames = names
	if o.Kind != configs.Node {
		return configs.AskAll(ctx, c.Cluster, c.Node, r)
	}
	node, err := strconv.ParseUint(o.Name, 10, 31)
	if err != nil {
		return nil, nil, endpoint.Invalid("The id of a node is a number.")
	}
	if int32(node) != c.Node {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
	}
	all, err := configs.Ask(ctx, c.Cluster, int32(node), r)
	if err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, []int32{int32(node)}, nil
	}
	return all, []int32{}, err
}

// definition returns a setting's definition. For a setting that only a newer node knows, it has just the name.
func (o owner) definition(name string) *settings.Definition {
	scope := settings.BrokerScope
	switch o.Kind {
	case configs.Topic:
		scope = settings.TopicScope
	case configs.Group:
		scope = settings.GroupScope
	}
	d, known := scope.Lookup(name)
	if !known {
		return &settings.Definition{Name: name, Null: true}
	}
	return d
}

// explainDenial turns an authorization error into a message that names the missing ACL. Other errors are unchanged.
func (o owner) explainDenial(err error, operation string) error {
	switch {
	case err == nil || endpoint.Status(err) != http.StatusForbidden:
		return err
	case o.Kind == configs.Group && errors.Is(err, kerr.TopicAuthorizationFailed): // it names the right on the dead-letter topic
		return err
	case o.Kind == configs.Topic || o.Kind == configs.Group:
		return endpoint.Forbidden("You need the permission %s on this %s.", operation, o.Kind)
	default:
		return endpoint.Forbidden("You need the permission %s on the cluster.", operation)
	}
}
