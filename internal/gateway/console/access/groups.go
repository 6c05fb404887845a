package access

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/security/acl"
)

// userGroup is a group that ACLs can name, with the members that the cluster lists.
type userGroup struct {
	Name    string   `json:"name"`
	Members []string `json:"members"`
}

// listGroups returns null if the cluster cannot have groups yet.
func listGroups(ctx context.Context, c endpoint.Call) ([]userGroup, error) {
	groups, err := access.Groups(ctx, c.Cluster.Broker(c.Node))
	if errors.Is(err, client.ErrResourceType) {
		return nil, nil
	}
	all := []userGroup{}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		all = append(all, userGroup{name, groups[name]})
	}
	return all, explainDenial(err, acl.Describe)
}

type groupChange struct {
	Name   string   `json:"name"`
	Add    []string `json:"add"`
	Remove []string `json:"remove"`
}

func alterGroup(ctx context.Context, c endpoint.Call, change groupChange) (done, error) {
	if err := extension.CheckGroupName(change.Name); err != nil {
		return done{}, endpoint.Invalid("%w", err)
	}
	return done{}, explainDenial(access.AlterGroup(ctx, c.Cluster.Broker(c.Node), change.Name, change.Add, change.Remove), acl.Alter)
}
