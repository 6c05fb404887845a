package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/insight"
)

// Kafka's words for the types of groups.
const (
	classic  = "classic"
	consumer = "consumer"
	share    = "share"
	streams  = "streams"
)

var errNoGroup = errors.New("there is no such group")

// summary is a group as its coordinator lists it.
type summary struct {
	Group       string `json:"group"`
	Type        string `json:"type"`
	State       string `json:"state"`
	Coordinator int32  `json:"coordinator"`
	insight.Behind

	lag insight.Lag // set by measure, as Behind is
}

func (s session) groupsOf(ctx context.Context, node int32) (list []*summary, err error) {
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, s.cluster.Broker(node))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("list the groups of node %d: %w", node, err)
	}
	for _, g := range resp.Groups {
		list = append(list, &summary{Group: g.Group, Type: cmp.Or(strings.ToLower(g.GroupType), classic), State: g.GroupState, Coordinator: node})
	}
	return list, nil
}

// find looks a group up and measures it. Only its own coordinator has to be there for that.
func (s session) find(ctx context.Context, id string) (found *summary, err error) {
	err = s.retry(ctx, func(ctx context.Context) error {
		// This comes first, since a node that is not the coordinator says so here, but not in a list.
		if _, err := s.fetch(ctx, id, ""); err != nil {
			return err
		}
		at := s.cluster.FindGroupCoordinators(ctx, id)[id]
		if at.Err != nil {
			return at.Err
		}
		list, err := s.groupsOf(ctx, at.NodeID)
		if i := slices.IndexFunc(list, func(g *summary) bool { return g.Group == id }); i >= 0 {
			found = list[i]
			return nil
		}
		return cmp.Or(err, errNoGroup)
	})
	if err != nil {
		return nil, fmt.Errorf("group %q: %w", id, err)
	}
	return found, s.measure(ctx, found)
}

// fetch asks a group's coordinator a question, and for no offsets.
func (s session) fetch(ctx context.Context, id string, q insight.Question) (*kmsg.OffsetFetchResponseGroup, error) {
	asked := kmsg.NewOffsetFetchRequestGroup()
	asked.Group, asked.Topics = id, []kmsg.OffsetFetchRequestGroupTopic{}
	insight.Ask(&asked, q)
	resp, err := (&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{asked}}).RequestWith(ctx, s.cluster)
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

// checkEmpty says in words what the coordinator would say by a code.
func (g *summary) checkEmpty() error {
	if g.State == "" || strings.EqualFold(g.State, "Empty") {
		return nil
	}
	return fmt.Errorf("group %q has members; stop them first (`chronik group describe` shows where they run)", g.Group)
}
