package group

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// member is one of a group of any type.
type member struct {
	Member   string     `json:"member"`
	Instance *string    `json:"instance"`
	ClientID string     `json:"client_id"`
	Host     string     `json:"host"`
	Assigned assignment `json:"assigned"`
}

// assignment has partitions by topic.
type assignment map[string][]int32

func (a assignment) add(topic string, partitions []int32) {
	if len(partitions) > 0 {
		a[topic] = append(a[topic], partitions...)
	}
}

func (s session) members(ctx context.Context, g *summary) ([]member, error) {
	ctx, cancel := context.WithTimeout(ctx, s.env.Timeout())
	defer cancel()
	switch node := s.cluster.Broker(g.Coordinator); g.Type {
	case consumer:
		return consumerMembers(ctx, node, g.Group)
	case share:
		return shareMembers(ctx, node, g.Group)
	case streams:
		return streamsMembers(ctx, node, g.Group)
	default:
		return classicMembers(ctx, node, g.Group)
	}
}

func classicMembers(ctx context.Context, node kmsg.Requestor, id string) (list []member, err error) {
	resp, err := (&kmsg.DescribeGroupsRequest{Groups: []string{id}}).RequestWith(ctx, node)
	if err != nil || len(resp.Groups) == 0 {
		return nil, cmp.Or(err, errNoGroup)
	}
	g := &resp.Groups[0]
	for _, m := range g.Members {
		assigned := make(assignment)
		var given kmsg.ConsumerMemberAssignment
		if g.ProtocolType == consumer && given.ReadFrom(m.MemberAssignment) == nil { // Connect, for one, assigns other things
			for _, t := range given.Topics {
				assigned.add(t.Topic, t.Partitions)
			}
		}
		list = append(list, member{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, assigned})
	}
	return list, kerr.ErrorForCode(g.ErrorCode)
}

func consumerMembers(ctx context.Context, node kmsg.Requestor, id string) (list []member, err error) {
	resp, err := (&kmsg.ConsumerGroupDescribeRequest{Groups: []string{id}}).RequestWith(ctx, node)
	if err != nil || len(resp.Groups) == 0 {
		return nil, cmp.Or(err, errNoGroup)
	}
	for _, m := range resp.Groups[0].Members {
		assigned := make(assignment)
		for _, t := range m.Assignment.TopicPartitions {
			assigned.add(t.Topic, t.Partitions)
		}
		list = append(list, member{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, assigned})
	}
	return list, kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

func shareMembers(ctx context.Context, node kmsg.Requestor, id string) (list []member, err error) {
	resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{id}}).RequestWith(ctx, node)
	if err != nil || len(resp.Groups) == 0 {
		return nil, cmp.Or(err, errNoGroup)
	}
	for _, m := range resp.Groups[0].Members {
		assigned := make(assignment)
		for _, t := range m.Assignment.TopicPartitions {
			assigned.add(t.Topic, t.Partitions)
		}
		list = append(list, member{m.MemberID, nil, m.ClientID, m.ClientHost, assigned})
	}
	return list, kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

// streamsMembers shows active tasks as the partitions that they read.
func streamsMembers(ctx context.Context, node kmsg.Requestor, id string) (list []member, err error) {
	resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{id}}).RequestWith(ctx, node)
	if err != nil || len(resp.Groups) == 0 {
		return nil, cmp.Or(err, errNoGroup)
	}
	g, sources := &resp.Groups[0], make(map[string][]string)
	if g.Topology != nil {
		for _, sub := range g.Topology.Subtopologies {
			sources[sub.SubtopologyID] = sub.SourceTopics
			for _, t := range sub.RepartitionSourceTopics {
				sources[sub.SubtopologyID] = append(sources[sub.SubtopologyID], t.Topic)
			}
		}
	}
	for _, m := range g.Members {
		assigned := make(assignment)
		for _, tasks := range m.Assignment.ActiveTasks {
			for _, topic := range sources[tasks.SubtopologyID] {
				assigned.add(topic, tasks.Partitions)
			}
		}
		list = append(list, member{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, assigned})
	}
	return list, kerr.ErrorForCode(g.ErrorCode)
}
