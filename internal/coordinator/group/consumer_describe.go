package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeConsumers describes a consumer group. A share group's description is a part of that.
func (s *Groups) DescribeConsumers(id string, kind Type) kmsg.ConsumerGroupDescribeResponseGroup {
	c := s.consumersOf(id, kind)
	switch {
	case id == "":
		return undescribed(id, kerr.InvalidGroupID)
	case c == nil:
		return undescribed(id, s.notFound(id, kind))
	}
	g := kmsg.NewConsumerGroupDescribeResponseGroup()
	g.Group, g.State, g.Epoch, g.AssignmentEpoch, g.AssignorName = id, c.state(), c.epoch, c.assignmentEpoch, c.assignor()
	for _, m := range c.sorted() {
		one := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.id, InstanceID: instancePointer(m.instance), RackID: instancePointer(m.rack), MemberEpoch: m.epoch,
			ClientID: m.client.ID, ClientHost: m.client.Host,
			SubscribedTopics: m.subscription.names, SubscribedTopicRegex: &m.subscription.pattern, MemberType: int8(Consumer),
		}
		one.Assignment.TopicPartitions = slices.Concat(m.assigned, m.revoking).sorted().named(s.image)
		one.TargetAssignment.TopicPartitions = heldSince(m.target, 0).named(s.image)
		if m.classic() {
			one.MemberType = int8(Classic)
		}
		g.Members = append(g.Members, one)
	}
	return g
}

func undescribed(id string, why error) kmsg.ConsumerGroupDescribeResponseGroup {
	g := kmsg.NewConsumerGroupDescribeResponseGroup()
	g.Group = id
	g.ErrorCode, g.ErrorMessage = onWire(why)
	return g
}
