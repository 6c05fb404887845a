package extension

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of config resources that Kafka lacks. Kafka's own are powers of two. DescribeConfigs, AlterConfigs and
// IncrementalAlterConfigs serve them, and ListConfigResources lists them only if it is asked for their type. They need
// metadata.version 33. A resource without settings does not exist.
const (
	// PrincipalGroupResource is a group that ACLs name as Group:NAME. Each setting's name is a member, such as User:alice,
	// and its value is MemberValue. Reading needs DESCRIBE on the cluster, and altering ALTER.
	PrincipalGroupResource kmsg.ConfigResourceType = 101
	// TopicPolicyResource is named by a prefix of topics. Its settings are the rules of package topicpolicy.
	TopicPolicyResource kmsg.ConfigResourceType = 102
)

// MemberValue is the value of each setting of a principal group.
const MemberValue = "true"

// The bounds on the principal groups that a cluster stores.
const (
	GroupNameBytesMax  = 255
	MemberBytesMax     = 1024
	PrincipalGroupsMax = 10_000
	GroupMembersMax    = 10_000  // of one group
	MembershipsMax     = 100_000 // the sum of all groups' members
	GroupsPerMemberMax = 100
	// GroupBytesMax bounds the members of one group together, so that a restore can commit the group in one step.
	GroupBytesMax = 2 << 20
)

// CheckGroupName validates the name of a principal group, which is written without "Group:".
func CheckGroupName(name string) error {
	switch {
	case name == "*" || !isPlain(name, GroupNameBytesMax):
		return fmt.Errorf("%.100q cannot be the name of a group: it has 1 to %d bytes, no control characters and no space at its ends, and is not *",
			name, GroupNameBytesMax)
	case strings.HasPrefix(name, "Group:"):
		return fmt.Errorf("leave Group: out of the name of the group %q", name)
	}
	return nil
}

// CheckMember validates a member of a principal group.
func CheckMember(member string) error {
	user, ok := strings.CutPrefix(member, "User:")
	switch {
	case !ok || user == "*":
		return fmt.Errorf("%.100q cannot be a member of a group: a member is one user, such as User:alice", member)
	case len(member) > MemberBytesMax || !isPlain(user, MemberBytesMax):
		return fmt.Errorf("%.100q cannot be a member of a group: it has at most %d bytes, no control characters, and no space around the name",
			member, MemberBytesMax)
	}
	return nil
}

func isPlain(text string, bytesMax int) bool {
	return text != "" && len(text) <= bytesMax && utf8.ValidString(text) && text == strings.TrimSpace(text) &&
		!strings.ContainsFunc(text, unicode.IsControl)
}
