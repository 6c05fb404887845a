package cluster

import (
	"context"
	"strconv"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// load holds one node's counters. The browser computes recent values from two responses, using the node's own clock.
type load struct {
	Time int64 `json:"time"`
	// Load is nil if the node is among the gaps.
	Load *nodeinfo.Load `json:"load"`
	gaps
}

// nodeOf returns the query's node.
func nodeOf(c endpoint.Call) (int32, error) {
	id, err := strconv.ParseUint(c.Query.Get("node"), 10, 31)
	if err != nil {
		return 0, endpoint.Invalid("Name a node by its id, such as node=1.")
	}
	return int32(id), nil
}

func getLoad(ctx context.Context, c endpoint.Call) (*load, error) {
	id, err := nodeOf(c)
	if err != nil {
		return nil, err
	}
	q := nodeinfo.Request{Load: true}
	var r *nodeinfo.Report
	if id != c.Node {
		r = askOther(ctx, c, id, q)
	} else if r, _, err = askOwn(ctx, c, q); err != nil {
		return nil, err
	}
	l := &load{Silent: []int32{}}
	switch {
	case r == nil:
		l.Silent = []int32{id}
	case r.Limited:
		return nil, endpoint.Forbidden("You need an ACL that allows DESCRIBE on the cluster to see a node's latency, CPU and memory.")
	default:
		l.Time, l.Load = r.Time, r.Load
	}
	return l, nil
}
