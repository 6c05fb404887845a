package access

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension"
)

func groupResources(c kmsg.Requestor) client.ConfigResources {
	return client.ConfigResources{Node: c, Type: extension.PrincipalGroupResource}
}

// Groups returns the sorted members, such as User:alice, of each group that the cluster lists. A name has no "Group:".
// The error is client.ErrResourceType if the cluster cannot have groups.
func Groups(ctx context.Context, c kmsg.Requestor) (map[string][]string, error) {
	stored, err := groupResources(c).All(ctx)
	groups := make(map[string][]string, len(stored))
	for name, members := range stored {
		groups[name] = slices.Sorted(maps.Keys(members))
	}
	return groups, err
}

// AlterGroup adds and removes members, all or none. A group exists for as long as it has a member.
func AlterGroup(ctx context.Context, c kmsg.Requestor, name string, add, remove []string) error {
	values := make(map[string]*string)
	for _, member := range add {
		values[Principal(member)] = new(extension.MemberValue)
	}
	for _, member := range remove {
		values[Principal(member)] = nil
	}
	return groupResources(c).Alter(ctx, name, values)
}
