package audit

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/security/acl"
)

// GroupsDetail returns the details of a login whose token names groups, or nil. Nothing else records those memberships.
func GroupsDetail(claim acl.Claim) map[string]string {
	if groups := slices.Collect(claim.All); len(groups) > 0 {
		return map[string]string{"groups": strings.Join(groups, ",")}
	}
	return nil
}
