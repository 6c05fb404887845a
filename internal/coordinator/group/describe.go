package group

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeNotFound is the version of DescribeGroups from which a group that is
// not there is an error, and not one that is Dead (KIP-1043).
const describeNotFound = 6

// Describe describes one group. The answer is a kmsg.DescribeGroupsResponseGroup.
func (s *Groups) Describe(w *waiter, id string, version int16) outcome {
	resp := kmsg.NewDescribeGroupsResponseGroup()
	resp.Group = id
	c := s.classicOf(id)
	if c == nil {
		resp.State = Dead.String()
		if version >= describeNotFound {
			resp.ErrorCode, resp.ErrorMessage = onWire(s.notFound(id, Classic))
		}
		return answer(w, resp)
	}
	resp.State, resp.ProtocolType = c.state.String(), c.protocolType
	if c.state == Stable {
		resp.Protocol = c.protocol
	}
	for _, m := range c.members {
		one := kmsg.NewDescribeGroupsResponseGroupMember()
		one.MemberID, one.InstanceID = m.id, instancePointer(m.instance)
		one.ClientID, one.ClientHost = m.client.ID, m.client.Host
		one.ProtocolMetadata, one.MemberAssignment = []byte{}, m.assignment
		if c.state == Stable {
			one.ProtocolMetadata = m.metadata(c.protocol)
		}
		resp.Members = append(resp.Members, one)
	}
	return answer(w, resp)
}

// List lists the groups that a request's filters let through.
func (s *Groups) List(r *kmsg.ListGroupsRequest) (list []kmsg.ListGroupsResponseGroup) {
	for id, g := range s.groups {
		is := g.membership().summary()
		one := kmsg.ListGroupsResponseGroup{Group: id, ProtocolType: is.Type.String(), GroupState: is.State, GroupType: is.Type.String()}
		if is.Type == Classic {
			one.ProtocolType = g.classic.protocolType
		}
		if passes(r.TypesFilter, one.GroupType) && passes(r.StatesFilter, one.GroupState) {
			list = append(list, one)
		}
	}
	return list
}

// passes reports whether a filter has a word; case does not matter, and an empty
// filter has all.
func passes(filter []string, word string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, word) })
}
