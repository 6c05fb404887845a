package groups

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Membership describes the members of a group.
type Membership struct {
	// Protocol is the protocol type of a classic group, such as "consumer" or "connect".
	Protocol string   `json:"protocol"`
	Assignor string   `json:"assignor"`
	Members  []Member `json:"members"`
	// Topology is empty except for a Streams group.
	Topology []Subtopology `json:"topology"`
}

// MemberSummary has the fields that members of all group types share.
type MemberSummary struct {
	Member   string     `json:"member"`
	Instance *string    `json:"instance"`
	ClientID string     `json:"client_id"`
	Host     string     `json:"host"`
	Assigned Assignment `json:"assigned"`
}

// Member is a member of a group of any type.
type Member struct {
	MemberSummary
	// Target is its target assignment. It is nil in classic groups and share groups.
	Target Assignment `json:"target"`
	// Thread is nil except in a Streams group.
	Thread *Thread `json:"thread"`
}

// Assignment has partitions by topic, or tasks by subtopology.
type Assignment map[string][]int32

func (a Assignment) add(topic string, partitions []int32) {
	if len(partitions) > 0 {
		a[topic] = append(a[topic], partitions...)
	}
}

// Describe returns a group's members, sorted by id. After an error the result is empty.
func (c Client) Describe(ctx context.Context, g *Summary) (Membership, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	r := Membership{Members: []Member{}, Topology: []Subtopology{}}
	read := r.readClassic
	switch g.Type {
	case Consumer:
		read = r.readConsumer
	case Share:
		read = r.readShare
	case Streams:
		read = r.readStreams
	}
	err := read(ctx, c.Cluster.Broker(g.Coordinator), g.Group)
	slices.SortFunc(r.Members, func(a, b Member) int { return cmp.Compare(a.Member, b.Member) })
	return r, err
}

func (r *Membership) readClassic(ctx context.Context, node kmsg.Requestor, id string) error {
	resp, err := (&kmsg.DescribeGroupsRequest{Groups: []string{id}}).RequestWith(ctx, node)
	if err != nil || len(resp.Groups) == 0 {
		return cmp.Or[error](err, ErrNoGroup)
	}
	g := &resp.Groups[0]
	r.Protocol, r.Assignor = g.ProtocolType, g.Protocol
	for _, m := range g.Members {
		assigned := make(Assignment)
		var given kmsg.ConsumerMemberAssignment
		if g.ProtocolType == Consumer && given.ReadFrom(m.MemberAssignment) == nil { // Connect, for one, assigns other things
			for _, t := range given.Topics {
				assigned.add(t.Topic, t.Partitions)
			}
		}
		r.Members = append(r.Members, Member{MemberSummary: MemberSummary{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, assigned}})
	}
	return kerr.ErrorForCode(g.ErrorCode)
}

func (r *Membership) readConsumer(ctx context.Context, node kmsg.Requestor, id string) error {
	resp, err := (&kmsg.ConsumerGroupDescribeRequest{Groups: []string{id}}).RequestWith(ctx, node)
	if err != nil || len(resp.Groups) == 0 {
		return cmp.Or[error](err, ErrNoGroup)
	}
	g := &resp.Groups[0]
	r.Assignor = g.AssignorName
	for _, m := range g.Members {
		assigned, target := make(Assignment), make(Assignment)
		for _, t := range m.Assignment.TopicPartitions {
			assigned.add(t.Topic, t.Partitions)
		}
		for _, t := range m.TargetAssignment.TopicPartitions {
			target.add(t.Topic, t.Partitions)
		}
		r.Members = append(r.Members, Member{
			MemberSummary: MemberSummary{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, assigned}, Target: target,
		})
	}
	return kerr.ErrorForCode(g.ErrorCode)
}

func (r *Membership) readShare(ctx context.Context, node kmsg.Requestor, id string) error {
	resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{id}}).RequestWith(ctx, node)
	if err != nil || len(resp.Groups) == 0 {
		return cmp.Or[error](err, ErrNoGroup)
	}
	g := &resp.Groups[0]
	r.Assignor = g.Assignor
	for _, m := range g.Members {
		assigned := make(Assignment)
		for _, t := range m.Assignment.TopicPartitions {
			assigned.add(t.Topic, t.Partitions)
		}
		r.Members = append(r.Members, Member{MemberSummary: MemberSummary{m.MemberID, nil, m.ClientID, m.ClientHost, assigned}})
	}
	return kerr.ErrorForCode(g.ErrorCode)
}
