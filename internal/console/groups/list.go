package groups

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/client/consumers"
	"github.com/chronik/chronik/internal/console/endpoint"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
)

type row struct {
	*consumers.Summary
	Members *int     `json:"members"`
	Topics  []string `json:"topics"`
}

type listing struct {
	Groups   []row    `json:"groups"`
	Problems []string `json:"problems"`
}

// shown takes the lag from a group without offsets, since 0 would say that it has read everything.
func shown(g *consumers.Summary) *consumers.Summary {
	if len(g.Lag) == 0 {
		g.Behind = insight.Behind{}
	}
	return g
}

// list has figures only if the query has lag or a topic, since they wait for all leaders.
func list(ctx context.Context, c endpoint.Call) (listing, error) {
	groups, answer := looking(c), listing{[]row{}, []string{}}
	nodes, err := groups.Nodes(ctx)
	if err != nil {
		return answer, err
	}
	topic := c.Query.Get("topic")
	found, failures := groups.List(ctx, nodes, consumers.Listing{Lag: c.Query.Has("lag") || topic != "", Topic: topic})
	for _, g := range found {
		r := row{shown(g), g.MemberCount, []string{}}
		for name := range g.Lag.Topics {
			r.Topics = append(r.Topics, name)
		}
		answer.Groups = append(answer.Groups, r)
	}
	for i, err := range failures {
		if err != nil {
			answer.Problems = append(answer.Problems, fmt.Sprintf("Groups of node %d, or their figures, may be missing. %s", nodes[i], endpoint.Explain(err)))
		}
	}
	return answer, nil
}
