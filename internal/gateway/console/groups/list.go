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
	topic := c.Query.Get("topic")
	options := groups.ListOptions{Lag: c.Query.Has("lag") || topic != "", Topic: topic}
	return listChosen(ctx, readClient(c), options, func(all []*groups.Summary) []*groups.Summary { return all })
}

// worstMax is how many groups the overview shows.
const worstMax = 5

// worst lists the groups that are furthest behind. Unlike list it does not make the coordinators sample, since every visitor sees it.
func worst(ctx context.Context, c endpoint.Call) (listing, error) {
	admin := readClient(c)
	admin.Watch = false
	return listChosen(ctx, admin, groups.ListOptions{Lag: true}, func(all []*groups.Summary) []*groups.Summary {
		behind := groups.WorstFirst(all)
		return behind[:min(len(behind), worstMax)]
	})
}

func listChosen(
	ctx context.Context, admin groups.Client, options groups.ListOptions, choose func([]*groups.Summary) []*groups.Summary,
) (listing, error) {
	answer := listing{[]row{}, []string{}}
	nodes, err := admin.Nodes(ctx)
	if err != nil {
		return answer, err
	}
	found, failures := admin.List(ctx, nodes, options)
	for _, g := range choose(found) {
		r := row{withoutEmptyLag(g), g.MemberCount, []string{}}
		for name := range g.Lag.Topics {
			r.Topics = append(r.Topics, name)
		}
		answer.Groups = append(answer.Groups, r)
	}
	for i, err := range failures {
		if i >= len(nodes) {
			answer.Problems = append(answer.Problems, "Groups may be missing. "+endpoint.Explain(err))
		} else if err != nil {
			answer.Problems = append(answer.Problems,
				fmt.Sprintf("Groups of node %d, or their figures, may be missing. %s", nodes[i], endpoint.Explain(err)))
		}
	}
	return answer, nil
}
