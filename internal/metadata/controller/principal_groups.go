package controller

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// refusal returns nil if err is nil.
func refusal(code *kerr.Error, err error) *wire.Error {
	if err == nil {
		return nil
	}
	return wire.Errorf(code, "%s", err)
}

func checkMembers(members map[string]string) *wire.Error {
	bytes := 0
	for _, member := range slices.Sorted(maps.Keys(members)) {
		bytes += len(member)
		if bytes > extension.GroupBytesMax {
			return wire.Errorf(kerr.PolicyViolation, "The names of a group's members may have %d MiB together.", extension.GroupBytesMax>>20)
		}
		if err := extension.CheckMember(member); err != nil {
			return refusal(kerr.InvalidConfig, err)
		}
		if members[member] != extension.MemberValue {
			return wire.Errorf(kerr.InvalidConfig, "The value of the member %s must be %s; delete it to remove it.", member, extension.MemberValue)
		}
	}
	return nil
}

// takeMembers makes room for the change of a principal group. Removing members is always possible.
func (r *configRoom) takeMembers(image *meta.Image, before, after map[string]string) *wire.Error {
	full := func(format string, args ...any) *wire.Error {
		return wire.Errorf(kerr.PolicyViolation, format, args...)
	}
	more := len(after) - len(before)
	switch {
	case more > 0 && len(before) == 0 && r.principalGroups <= 0:
		return full("There may be %d groups of principals: delete one first.", extension.PrincipalGroupsMax)
	case more > 0 && len(after) > extension.GroupMembersMax:
		return full("A group may have %d members, and this one would have %d.", extension.GroupMembersMax, len(after))
	case more > max(r.memberships, 0):
		return full("All groups together may have %d members: remove some first.", extension.MembershipsMax)
	}
	joining := slices.DeleteFunc(slices.Sorted(maps.Keys(after)), func(member string) bool { return before[member] != "" })
	for _, member := range joining {
		kind, name, _ := strings.Cut(member, ":")
		if len(image.Configs.GroupsOf(model.Principal{Type: kind, Name: name}))+r.joined[member] >= extension.GroupsPerMemberMax {
			return full("%s is a member of %d groups, which is the maximum: remove it from one first.", member, extension.GroupsPerMemberMax)
		}
	}
	for _, member := range joining {
		r.joined[member]++
	}
	r.memberships -= more
	if more > 0 && len(before) == 0 {
		r.principalGroups--
	}
	return nil
}
