package groups

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

type row struct {
	*groups.Summary
	Members *int     `json:"members"`
	Topics  []string `json:"topics"`
}

type listing struct {
	Groups   []row    `json:"groups"`
	Problems []string `json:"problems"`
}

// withoutEmptyLag clears the lag of a group without offsets, because 0 would suggest that it has consumed everything.
func withoutEmptyLag(g *groups.Summary) *groups.Summary {
	if len(g.Lag) == 0 {
		g.LagAmount = insight.LagAmount{}
	}
	return g
}

// list lists the groups. It measures their lag only if the query has "lag" or "topic", because that waits for all leaders.
func list(ctx context.Context, c endpoint.Call) (listing, error) {
	admin, answer := readClient(c), listing{[]row{}, []string{}}
	nodes, err := admin.Nodes(ctx)
	if err != nil {
		return answer, err
	}
	topic := c.Query.Get("topic")
	found, failures := admin.List(ctx, nodes, groups.ListOptions{Lag: c.Query.Has("lag") || topic != "", Topic: topic})
	for _, g := range found {
		r := row{withoutEmptyLag(g), g.MemberCount, []string{}}
		for name := range g.Lag.Topics {
			r.Topics = append(r.Topics, name)
		}
		answer.Groups = append(answer.Groups, r)
	}
	for i, err := range failures {
		if err != nil {
			answer.Problems = append(answer.Problems,
				fmt.Sprintf("Groups of node %d, or their figures, may be missing. %s", nodes[i], endpoint.Explain(err)))
		}
	}
	return answer, nil
}
