package backup

import (
	"cmp"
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

// This file saves and restores what exists only as settings. Principal groups go with the ACLs that name them, topic
// policies with the quotas, and the settings of consumer and share groups with a backup of all topics.

// fetchResources returns nil if the cluster has none, or lacks the type.
func fetchResources(ctx context.Context, c *client.Cluster, of kmsg.ConfigResourceType) (archive.Resources, error) {
	found, err := client.ConfigResources{Node: c.Seed(), Type: of}.All(ctx)
	if errors.Is(err, client.ErrResourceType) || err == nil && len(found) == 0 {
		return nil, nil
	}
	return found, err
}

// fetchGroupSettings adds the settings of groups to the manifest. A user who may only read topics still gets a backup.
func (s *saver) fetchGroupSettings(ctx context.Context) (err error) {
	if s.NoGroups || s.NoTopics || len(s.Topics) > 0 {
		return nil
	}
	s.manifest.GroupSettings, err = fetchResources(ctx, s.cluster, kmsg.ConfigResourceTypeGroupConfig)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) {
		s.env.Notef("The settings of groups are not saved: that needs DESCRIBE_CONFIGS on the cluster and the groups.")
		return nil
	}
	return err
}

// dropExisting removes the resources that the cluster has. They stay as they are: adding to a group would bring removed
// members back. The error may be client.ErrResourceType.
func (r *restorer) dropExisting(ctx context.Context, of kmsg.ConfigResourceType, saved archive.Resources, noun string) error {
	if len(saved) == 0 {
		return nil
	}
	existing, err := client.ConfigResources{Node: r.cluster.Seed(), Type: of}.All(ctx)
	var kept []string
	for _, name := range slices.Sorted(maps.Keys(existing)) {
		if saved[name] != nil && !maps.Equal(saved[name], existing[name]) {
			kept = append(kept, name)
		}
		delete(saved, name)
	}
	if len(kept) > 0 {
		r.env.Notef("These %s differ from the backup, and stay as they are: %s.", noun, firstOf(kept))
	}
	return err
}

// checkGroupsAndPolicies removes from r.access the principal groups and policies that the cluster has, or cannot have.
func (r *restorer) checkGroupsAndPolicies(ctx context.Context) error {
	a := &r.access
	deniesGroup := func(b access.Binding) bool {
		group, ok := strings.CutPrefix(b.Principal, "Group:")
		return ok && b.Permission == kmsg.ACLPermissionTypeDeny && a.Groups[group] != nil
	}
	switch err := r.dropExisting(ctx, extension.PrincipalGroupResource, a.Groups, "groups of principals"); {
	case errors.Is(err, client.ErrResourceType) && !slices.ContainsFunc(a.ACLs, deniesGroup):
		r.env.Notef("The groups of principals are left out, since %s.", err)
		a.Groups = nil
	case err != nil:
		return fmt.Errorf("--acls: the ACLs need their groups of principals: %w", err)
	}
	switch err := r.dropExisting(ctx, extension.TopicPolicyResource, a.Policies, "topic policies"); {
	case errors.Is(err, client.ErrResourceType):
		r.env.Notef("The topic policies are left out, since %s.", err)
		a.Policies = nil
	case err != nil:
		return fmt.Errorf("--quotas: topic policies: %w", err)
	}
	return nil
}

// createResources creates each resource in one step. It goes on after a refusal.
func (r *restorer) createResources(ctx context.Context, of kmsg.ConfigResourceType, all archive.Resources, noun string) (failure error) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		to := client.ConfigResources{Node: r.cluster.Seed(), Type: of}
		err := to.Replace(ctx, name, all[name])
		if of == kmsg.ConfigResourceTypeGroupConfig && errors.Is(err, kerr.InvalidConfig) {
			err = setEach(ctx, to, name, all[name])
		}
		if err != nil && failure == nil {
			failure = fmt.Errorf("%s %q: %w", noun, name, err)
		}
		if err != nil && !errors.As(err, new(*kerr.Error)) {
			break
		}
	}
	return failure
}

// restoreGroupSettings only notes a failure. Another cluster may have other bounds, or lack a setting or a dead-letter topic.
func (r *restorer) restoreGroupSettings(ctx context.Context, saved archive.Resources) {
	err := r.dropExisting(ctx, kmsg.ConfigResourceTypeGroupConfig, saved, "groups' settings")
	if err == nil {
		err = r.createResources(ctx, kmsg.ConfigResourceTypeGroupConfig, saved, "group")
	}
	if err != nil {
		r.env.Notef("Not all settings of groups are restored; the backup's manifest.json has them: %s", err)
	}
}

// setEach sets a resource's settings one by one, so that one that is refused does not cost the others.
func setEach(ctx context.Context, to client.ConfigResources, name string, values map[string]string) (failure error) {
	for _, setting := range slices.Sorted(maps.Keys(values)) {
		failure = cmp.Or(failure, to.Alter(ctx, name, map[string]*string{setting: new(values[setting])}))
	}
	return failure
}
