package consumers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/insight"
)

// Kafka's words for the types of groups.
const (
	Classic  = "classic"
	Consumer = "consumer"
	Share    = "share"
	Streams  = "streams"
)

// Summary is a group as its coordinator lists it.
type Summary struct {
	Group       string `json:"group"`
	Type        string `json:"type"`
	State       string `json:"state"`
	Coordinator int32  `json:"coordinator"`
	insight.Behind

	// Lag is set by measuring, as Behind is. So is MemberCount, under Client.Watch.
	Lag         insight.Lag `json:"-"`
	MemberCount *int        `json:"-"`
}

func (c Client) groupsOf(ctx context.Context, node int32) (list []*Summary, err error) {
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, c.Cluster.Broker(node))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("list the groups of node %d: %w", node, err)
	}
	for _, g := range resp.Groups {
		list = append(list, &Summary{Group: g.Group, Type: cmp.Or(strings.ToLower(g.GroupType), Classic), State: g.GroupState, Coordinator: node})
	}
	return list, nil
}

// Find looks a group up and measures it. Only its own coordinator has to be there for that.
// A group that cannot be measured is returned with the error.
func (c Client) Find(ctx context.Context, id string) (found *Summary, err error) {
	err = c.retry(ctx, func(ctx context.Context) error {
		// This comes first, since a node that is not the coordinator says so here, but not in a list.
		if _, err := c.fetch(ctx, id, ""); err != nil {
			return err
		}
		node, err := c.coordinatorOf(ctx, id)
		if err != nil {
			return err
		}
		list, err := c.groupsOf(ctx, node)
		if i := slices.IndexFunc(list, func(g *Summary) bool { return g.Group == id }); i >= 0 {
			found = list[i]
			return nil
		}
		return cmp.Or[error](err, ErrNoGroup)
	})
	if err != nil {
		return nil, fmt.Errorf("group %q: %w", id, err)
	}
	return found, c.measure(ctx, found)
}

func (c Client) coordinatorOf(ctx context.Context, id string) (int32, error) {
	resp, err := (&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{id}}).RequestWith(ctx, c.anyNode())
	if err != nil || len(resp.Coordinators) == 0 {
		return 0, cmp.Or[error](err, kerr.CoordinatorNotAvailable)
	}
	return resp.Coordinators[0].NodeID, kerr.ErrorForCode(resp.Coordinators[0].ErrorCode)
}

// fetch asks a group's coordinator a question, and for no offsets.
func (c Client) fetch(ctx context.Context, id string, q insight.Question) (*kmsg.OffsetFetchResponseGroup, error) {
	var to kmsg.Requestor = c.Cluster
	if c.Home != nil {
		node, err := c.coordinatorOf(ctx, id)
		if err != nil {
			return nil, err
		}
		to = c.Cluster.Broker(node)
	}
	asked := kmsg.NewOffsetFetchRequestGroup()
	asked.Group, asked.Topics = id, []kmsg.OffsetFetchRequestGroupTopic{}
	insight.Ask(&asked, q)
	resp, err := (&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{asked}}).RequestWith(ctx, to)
	switch {
	case err != nil:
		return nil, err
	case len(resp.Groups) != 1:
		return nil, fmt.Errorf("the coordinator answers for %d groups", len(resp.Groups))
	case resp.Groups[0].ErrorCode == kerr.GroupIDNotFound.Code: // Kafka may say so of a share group
		return &resp.Groups[0], nil
	}
	return &resp.Groups[0], kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

// CheckEmpty says in words what the coordinator would say by a code.
func (g *Summary) CheckEmpty() error {
	if g.State == "" || strings.EqualFold(g.State, "Empty") {
		return nil
	}
	return fmt.Errorf("group %q %w", g.Group, ErrHasMembers)
}
