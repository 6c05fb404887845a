package acl

import (
	"fmt"
	"slices"
	"strings"
)

// groupType is the type of a principal that stands for its members. It has nothing to do with the resource type Group.
const groupType = "Group"

// GroupPrefix begins the principal of a group in a binding.
const GroupPrefix = groupType + ":"

// The bounds of a Claim. Each decision visits all its groups, and each connection holds their names.
const (
	ClaimedGroupsMax = 256
	ClaimBytesMax    = 16 << 10
)

// Claim is the set of groups that an OAuth token gives its user: their sorted names, each followed by claimSeparator.
// It is a string so that it is immutable and comparable, and can be sent to another node as it is.
type Claim string

const (
	claimSeparator = "\x00"
	// UnknownClaim is the claim of a client that acts for a user without showing an OAuth token, as with a delegation
	// token. Where Config.ReadsClaims is set, the user may be in any group, so each group's denials apply.
	UnknownClaim Claim = claimSeparator
)

// NewClaim returns the claim of some groups. It leaves out "" and "*", which are no groups. It refuses what it cannot
// hold, since a user who loses a group also loses its denials.
func NewClaim(groups []string) (Claim, error) {
	var text strings.Builder
	count := 0
	for _, name := range slices.Compact(slices.Sorted(slices.Values(groups))) {
		if strings.Contains(name, claimSeparator) {
			return "", fmt.Errorf("the group %.100q has a NUL in its name", name)
		}
		if name != "" && name != wildcard {
			text.WriteString(name + claimSeparator)
			count++
		}
	}
	if size := text.Len() - count; count > ClaimedGroupsMax || size > ClaimBytesMax {
		return "", fmt.Errorf("%d groups with %d bytes in their names exceed the limit of %d groups and %d bytes",
			count, size, ClaimedGroupsMax, ClaimBytesMax)
	}
	return Claim(text.String()), nil
}

// All yields the names of the groups.
func (c Claim) All(yield func(string) bool) {
	name, rest, _ := strings.Cut(string(c), claimSeparator)
	for name != "" && yield(name) {
		name, rest, _ = strings.Cut(rest, claimSeparator)
	}
}

// Groups yields the names of the groups that the subject is known to be in. A name may come twice.
func (s *Subject) Groups(yield func(string) bool) {
	for _, name := range s.Listed {
		if !yield(name) {
			return
		}
	}
	s.Claim.All(yield)
}

func (s *Subject) hasGroups() bool { return len(s.Listed) > 0 || s.Claim != "" }

// Group returns the name of the group that a binding is for, if it is for one.
func (b Binding) Group() (name string, ok bool) { return strings.CutPrefix(b.Principal, GroupPrefix) }
