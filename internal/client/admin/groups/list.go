package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
)

// ListOptions says what List returns.
type ListOptions struct {
	Lag bool
	// Topic, together with Lag, selects only the groups that consume this topic or have offsets for it, and their lag in it.
	Topic string
	// Progress, if set, is told how many groups are measured, and how many are known so far.
	Progress func(measured, known int64)
}

// Nodes lists the nodes that may coordinate groups.
func (c Client) Nodes(ctx context.Context) (nodes []int32, err error) {
	resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, c.anyNode())
	if err != nil {
		return nil, fmt.Errorf("list the nodes: %w", err)
	}
	for _, b := range resp.Brokers {
		nodes = append(nodes, b.NodeID)
	}
	return nodes, nil
}

// WorstFirst returns those of the measured groups that have lag, ordered by their verdicts, and then by their lag.
func WorstFirst(groups []*Summary) []*Summary {
	records := func(g *Summary) int64 { return *cmp.Or(g.Records, new(int64)) }
	behind := slices.DeleteFunc(slices.Clone(groups), func(g *Summary) bool { return records(g) == 0 && g.Diagnosis.Verdict == "" })
	slices.SortStableFunc(behind, func(a, b *Summary) int {
		return cmp.Or(cmp.Compare(a.Diagnosis.Verdict.Rank(), b.Diagnosis.Verdict.Rank()), cmp.Compare(records(b), records(a)))
	})
	return behind
}

// List returns the groups of the nodes that answer, sorted by id, and an error or nil for each node. One more error follows
// those if some groups have no coordinator.
func (c Client) List(ctx context.Context, nodes []int32, l ListOptions) ([]*Summary, []error) {
	parts, failures := make([][]*Summary, len(nodes)), make([]error, len(nodes))
	var measured, known atomic.Int64
	advance := func(groups int) {
		if l.Progress != nil {
			l.Progress(measured.Add(int64(groups)), known.Load())
		}
	}
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			failures[i] = c.retry(ctx, func(ctx context.Context) (err error) {
				parts[i], err = c.groupsOf(ctx, node)
				return err
			})
			if failures[i] == nil && l.Lag {
				known.Add(int64(len(parts[i])))
				failures[i] = c.measure(ctx, advance, parts[i]...)
			}
		})
	}
	var incomplete error
	asking.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		incomplete = client.CheckCoordinators(ctx, c.anyNode(), client.OffsetsTopic)
	})
	asking.Wait()
	if incomplete != nil {
		failures = append(failures, incomplete)
	}
	groups := []*Summary{}
	for _, g := range slices.Concat(parts...) {
		if l.Topic != "" {
			g.setLag(slices.DeleteFunc(g.Lag, func(p insight.PartitionLag) bool { return p.Topic != l.Topic }))
		}
		if l.Topic == "" || len(g.Lag) > 0 {
			groups = append(groups, g)
		}
	}
	slices.SortFunc(groups, func(a, b *Summary) int { return cmp.Compare(a.Group, b.Group) })
	// While a group's coordinator moves, two nodes may list it.
	return slices.CompactFunc(groups, func(a, b *Summary) bool { return a.Group == b.Group }), failures
}
