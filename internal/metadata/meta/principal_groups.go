package meta

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

// IsWhole reports whether the settings of such a resource only make sense together, so that a restore takes all or none.
func (t ResourceType) IsWhole() bool { return t == PrincipalGroupResource || t == TopicPolicyResource }

// principalGroups is an index of the settings of PrincipalGroupResource.
type principalGroups struct {
	byMember            table[nameKey, []string] // by the name of the user
	groups, memberships int
}

// GroupsOf returns the names of the stored groups that a user is a member of, sorted. It does not allocate.
// The caller must not change the slice.
func (c Configs) GroupsOf(member model.Principal) []string {
	groups, _ := c.principalGroups.byMember.get(nameKey(member.Name))
	return groups
}

// PrincipalGroups returns the number of principal groups, and the sum of their members.
func (c Configs) PrincipalGroups() (groups, memberships int) {
	return c.principalGroups.groups, c.principalGroups.memberships
}

// indexMember updates the index for a record of a principal group that has so many members before the record.
func (e *editor) indexMember(r *ConfigRecord, members int) {
	index, group, user := &e.next.Configs.principalGroups, r.Resource.Name, nameKey(strings.TrimPrefix(r.Name, "User:"))
	groups, _ := e.byMember.get(user)
	switch at, isMember := slices.BinarySearch(groups, group); {
	case !isMember && !r.Remove:
		groups = slices.Concat(groups[:at], []string{group}, groups[at:])
		index.memberships++
		if members == 0 {
			index.groups++
		}
	case isMember && r.Remove:
		groups = slices.Concat(groups[:at], groups[at+1:])
		index.memberships--
		if members == 1 {
			index.groups--
		}
	}
	if len(groups) == 0 {
		e.byMember.delete(user)
	} else {
		e.byMember.set(user, groups)
	}
}
