package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// This file saves and restores what exists only as settings. Principal groups go with the ACLs that name them, and topic
// policies with the quotas.

// fetchResources returns nil if the cluster has none, or lacks the type.
func fetchResources(ctx context.Context, c *client.Cluster, of kmsg.ConfigResourceType) (archive.Resources, error) {
	found, err := client.ConfigResources{Node: c.Seed(), Type: of}.All(ctx)
	if errors.Is(err, client.ErrResourceType) || err == nil && len(found) == 0 {
		return nil, nil
	}
	return found, err
}

// dropExisting removes the resources that the cluster has. They stay as they are: adding to a group would bring removed
// members back. The error may be client.ErrResourceType.
func (r *restorer) dropExisting(ctx context.Context, of kmsg.ConfigResourceType, saved archive.Resources) error {
	if len(saved) == 0 {
		return nil
	}
	existing, err := client.ConfigResources{Node: r.cluster.Seed(), Type: of}.All(ctx)
	maps.DeleteFunc(saved, func(name string, _ map[string]string) bool { return existing[name] != nil })
	return err
}

// checkGroupsAndPolicies removes from r.access the principal groups and policies that the cluster has, or cannot have.
func (r *restorer) checkGroupsAndPolicies(ctx context.Context) error {
	a := &r.access
	deniesGroup := func(b access.Binding) bool {
		group, ok := strings.CutPrefix(b.Principal, "Group:")
		return ok && b.Permission == kmsg.ACLPermissionTypeDeny && a.Groups[group] != nil
	}
	switch err := r.dropExisting(ctx, extension.PrincipalGroupResource, a.Groups); {
	case errors.Is(err, client.ErrResourceType) && !slices.ContainsFunc(a.ACLs, deniesGroup):
		a.Groups = nil
	case err != nil:
		return fmt.Errorf("--acls: the ACLs need their groups of principals: %w", err)
	}
	switch err := r.dropExisting(ctx, extension.TopicPolicyResource, a.Policies); {
	case errors.Is(err, client.ErrResourceType):
		a.Policies = nil
	case err != nil:
		return fmt.Errorf("--quotas: topic policies: %w", err)
	}
	return nil
}

// createResources creates each resource in one step. It goes on after a refusal.
func (r *restorer) createResources(ctx context.Context, of kmsg.ConfigResourceType, all archive.Resources, noun string) (failure error) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		err := client.ConfigResources{Node: r.cluster.Seed(), Type: of}.Replace(ctx, name, all[name])
		if err != nil && failure == nil {
			failure = fmt.Errorf("%s %q: %w", noun, name, err)
		}
		if err != nil && !errors.As(err, new(*kerr.Error)) {
			break
		}
	}
	return failure
}
