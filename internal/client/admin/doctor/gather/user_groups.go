package gather

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/doctor"
)

// readUserGroups reads the groups' members, if an ACL names a group.
func readUserGroups(ctx context.Context, to kmsg.Requestor, f *doctor.Facts) {
	if !slices.ContainsFunc(f.ACLs, func(b access.Binding) bool { _, ok := b.ACL().Group(); return ok }) {
		return
	}
	if groups, err := access.Groups(ctx, to); !errors.Is(err, client.ErrResourceType) {
		f.UserGroups, f.ACLsErr = groups, err
	}
}
