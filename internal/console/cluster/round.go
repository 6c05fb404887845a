package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/console/endpoint"
	"github.com/chronik/chronik/internal/nodeinfo"
)

// patience is how long a page waits for another node, which may hang.
const patience = 1500 * time.Millisecond

// round is what the nodes have answered to one question. Fenced nodes are not asked.
type round struct {
	// reports begins with that of the console's own node.
	reports []*nodeinfo.Report
	gaps
}

// gaps are the nodes that a round has no report of.
type gaps struct {
	Silent []int32 `json:"silent"`
	// Older nodes answer, but run a release without reports.
	Older []int32 `json:"older"`
}

// askOwn asks the console's node as the seed, which works while it is fenced or cut off.
func askOwn(ctx context.Context, c endpoint.Call, q nodeinfo.Question) (own *nodeinfo.Report, others []int32, err error) {
	resp, err := q.Ask(ctx, c.Cluster.Seed())
	if err != nil {
		return nil, nil, fmt.Errorf("ask node %d: %w", c.Node, err)
	}
	if own = nodeinfo.Answered(resp); own == nil {
		return nil, nil, endpoint.Unavailable("node %d has not described the cluster", c.Node)
	}
	for _, b := range resp.Brokers {
		if b.NodeID != own.Node {
			others = append(others, b.NodeID)
		}
	}
	return own, others, nil
}

func askOther(ctx context.Context, c endpoint.Call, node int32, q nodeinfo.Question) (r *nodeinfo.Report, answers bool) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	resp, err := q.Ask(ctx, c.Cluster.Broker(node))
	if err != nil {
		return nil, false
	}
	if r = nodeinfo.Answered(resp); r != nil && r.Node != node { // its advertised address leads elsewhere from here
		return nil, false
	}
	return r, true
}

func askAll(ctx context.Context, c endpoint.Call, q nodeinfo.Question) (*round, error) {
	own, others, err := askOwn(ctx, c, q)
	if err != nil {
		return nil, err
	}
	reports, answers := make([]*nodeinfo.Report, len(others)), make([]bool, len(others))
	var asking sync.WaitGroup
	for i, node := range others {
		asking.Go(func() { reports[i], answers[i] = askOther(ctx, c, node, q) })
	}
	asking.Wait()
	r := &round{reports: []*nodeinfo.Report{own}, gaps: gaps{Silent: []int32{}, Older: []int32{}}}
	for i, node := range others {
		switch {
		case reports[i] != nil:
			r.reports = append(r.reports, reports[i])
		case answers[i]:
			r.Older = append(r.Older, node)
		default:
			r.Silent = append(r.Silent, node)
		}
	}
	return r, nil
}

func (r *round) own() *nodeinfo.Report { return r.reports[0] }

// witness is the node whose layout is shown: of those that are up to date, the one that has
// watched for longest. So a restart of the console's own node does not lose the times.
func (r *round) witness() *nodeinfo.Report {
	fit := slices.DeleteFunc(slices.Clone(r.reports), func(x *nodeinfo.Report) bool {
		return !x.Led || x.Watching == 0 || x.Index < r.own().Index
	})
	if len(fit) == 0 {
		return r.own()
	}
	return slices.MinFunc(fit, func(a, b *nodeinfo.Report) int { return cmp.Compare(a.Watching, b.Watching) })
}

// look asks all nodes a question, and then the witness for the layout.
func look(ctx context.Context, c endpoint.Call, q nodeinfo.Question) (*view, error) {
	r, err := askAll(ctx, c, q)
	if err != nil {
		return nil, err
	}
	var told *nodeinfo.Report
	q = nodeinfo.Question{Layout: true, Topic: q.Topic}
	if w := r.witness(); w != r.own() {
		told, _ = askOther(ctx, c, w.Node, q)
	}
	if told == nil {
		if told, _, err = askOwn(ctx, c, q); err != nil {
			return nil, err
		}
	}
	if told.Layout == nil {
		return nil, endpoint.Unavailable("node %d has not described the cluster", told.Node)
	}
	return newView(r, told), nil
}

// list keeps an empty list from becoming null.
func list[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}
