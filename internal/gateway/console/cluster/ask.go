package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// nodeTimeout is how long a page waits for another node, which may hang.
const nodeTimeout = 1500 * time.Millisecond

// responses holds the reports of all nodes for one question. Fenced nodes are not asked.
type responses struct {
	// reports begins with that of the console's own node.
	reports []*nodeinfo.Report
	gaps
}

// gaps lists the nodes from which there is no report.
type gaps struct {
	Silent []int32 `json:"silent"`
}

// askOwn asks the console's own node over the seed connection, which works even while that node is fenced or partitioned.
func askOwn(ctx context.Context, c endpoint.Call, q nodeinfo.Request) (own *nodeinfo.Report, others []int32, err error) {
	resp, err := q.Send(ctx, c.Cluster.Seed())
	if err != nil {
		return nil, nil, fmt.Errorf("ask node %d: %w", c.Node, err)
	}
	if own = nodeinfo.ParseReport(resp); own == nil {
		return nil, nil, endpoint.Unavailable("node %d has not described the cluster", c.Node)
	}
	for _, b := range resp.Brokers {
		if b.NodeID != own.Node {
			others = append(others, b.NodeID)
		}
	}
	return own, others, nil
}

// askOther asks another node. It returns nil if the node is unreachable.
func askOther(ctx context.Context, c endpoint.Call, node int32, q nodeinfo.Request) *nodeinfo.Report {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	r := q.Report(ctx, c.Cluster.Broker(node))
	if r != nil && r.Node != node { // from here, its advertised address leads to another node
		return nil
	}
	return r
}

// askAll asks the console's own node, and then all others concurrently.
func askAll(ctx context.Context, c endpoint.Call, q nodeinfo.Request) (*responses, error) {
	own, others, err := askOwn(ctx, c, q)
	if err != nil {
		return nil, err
	}
	reports := make([]*nodeinfo.Report, len(others))
	var asking sync.WaitGroup
	for i, node := range others {
		asking.Go(func() { reports[i] = askOther(ctx, c, node, q) })
	}
	asking.Wait()
	r := &responses{reports: []*nodeinfo.Report{own}, Silent: []int32{}}
	for i, node := range others {
		if reports[i] != nil {
			r.reports = append(r.reports, reports[i])
		} else {
			r.Silent = append(r.Silent, node)
		}
	}
	return r, nil
}

func (r *responses) own() *nodeinfo.Report { return r.reports[0] }

// layoutSource picks the node whose layout is shown: of those that are up to date, the one that has been watching the
// longest. That way a restart of the console's own node does not lose the "since" times.
func (r *responses) layoutSource() *nodeinfo.Report {
	fit := slices.DeleteFunc(slices.Clone(r.reports), func(x *nodeinfo.Report) bool {
		return !x.Led || x.Watching == 0 || x.Index < r.own().Index
	})
	if len(fit) == 0 {
		return r.own()
	}
	return slices.MinFunc(fit, func(a, b *nodeinfo.Report) int { return cmp.Compare(a.Watching, b.Watching) })
}

// stalls has the stalled replicas by partition.
func (r *responses) stalls() map[model.TopicPartition][]nodeinfo.Stall {
	all := make(map[model.TopicPartition][]nodeinfo.Stall)
	for _, report := range r.reports {
		for _, s := range report.Stalls {
			name := model.TopicPartition{Topic: s.Topic, Partition: model.Partition(s.Partition)}
			all[name] = append(all[name], s)
		}
	}
	return all
}

// fetchView asks all nodes the question and for stalled replicas, and then asks the layoutSource for the layout.
func fetchView(ctx context.Context, c endpoint.Call, q nodeinfo.Request) (*view, error) {
	q.Stalls = true
	r, err := askAll(ctx, c, q)
	if err != nil {
		return nil, err
	}
	var described *nodeinfo.Report
	q = nodeinfo.Request{Layout: true, Topic: q.Topic}
	if w := r.layoutSource(); w != r.own() {
		described = askOther(ctx, c, w.Node, q)
	}
	if described == nil {
		if described, _, err = askOwn(ctx, c, q); err != nil {
			return nil, err
		}
	}
	if described.Layout == nil {
		return nil, endpoint.Unavailable("node %d has not described the cluster", described.Node)
	}
	return newView(r, described), nil
}

// nonNil returns an empty slice for nil, so that it is encoded as [] rather than null.
func nonNil[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}
