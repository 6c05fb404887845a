package cluster

import (
	"context"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// connectionsMax is how many connections the page gets. The nodes filter and sort all of theirs.
const connectionsMax = 500

type clientsQuery struct {
	Search  string `json:"search"`
	Sort    string `json:"sort"`
	Reverse bool   `json:"reverse"`
}

type clients struct {
	*nodeinfo.Connections
	gaps
}

func getClients(ctx context.Context, c endpoint.Call, asked clientsQuery) (*clients, error) {
	if max(len(asked.Search), len(asked.Sort)) > nodeinfo.FilterBytesMax {
		return nil, endpoint.Invalid("The filter may have %d bytes at most.", nodeinfo.FilterBytesMax)
	}
	q := &nodeinfo.ConnectionQuery{Search: asked.Search, Sort: asked.Sort, Reverse: asked.Reverse, Limit: connectionsMax}
	r, err := askAll(ctx, c, nodeinfo.Request{Connections: q})
	if err != nil {
		return nil, err
	}
	if r.own().Limited {
		return nil, endpoint.Forbidden("you need an ACL that allows DESCRIBE on the cluster to see clients")
	}
	var answers []*nodeinfo.Connections
	for _, report := range r.reports {
		if report.Connections != nil {
			answers = append(answers, report.Connections)
		} else { // it has yet to apply the ACL
			r.Silent = append(r.Silent, report.Node)
		}
	}
	return &clients{q.Merge(answers), r.gaps}, nil
}
