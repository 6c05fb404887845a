//go:build linux

package faults

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/load"
	"github.com/chronik/chronik/test/faults/plan"
)

// readLast reads all topics completely. Then it makes each node the leader in turn, and reads that node's replicas.
func (s *injector) readLast(ctx context.Context, o load.Options, res *result) {
	whole := []load.Options{o, o.Transactional(history.Source), o.Transactional(history.Target), o.Transactional(history.Counts)}
	ends := make([]load.Ends, len(whole))
	names := history.Operated()
	for i, of := range whole {
		var err error
		if ends[i], err = load.ReadAll(ctx, of); err != nil {
			res.problem("the last read: %v", err)
		}
		names = append(names, of.Topic)
	}
	if o.Schemas {
		names = append(names, history.SchemasTopic)
	}
	if s.probe != nil {
		names = slices.AppendSeq(names, maps.Keys(load.ProbeTopics()))
	}
	for _, node := range plan.All() {
		leading, cancel := context.WithTimeout(ctx, attemptTimeout)
		sizes, err := s.admin.MakeLeader(leading, append([]int{node}, plan.Others(node)...), names)
		cancel()
		if err != nil {
			res.problem("node %d does not come to lead: %v", node, err)
			continue
		}
		stop := s.keepLeading(ctx, node, sizes)
		for i, of := range whole {
			if err := load.ReadReplica(ctx, of, node, ends[i]); err != nil {
				res.problem("%v", err)
			}
		}
		if o.Schemas {
			if err := load.ListSchemas(ctx, o, node); err != nil {
				res.problem("%v", err)
			}
		}
		for _, name := range history.Operated() {
			if err := load.ReadServed(ctx, o.Transactional(name), node, sizes[name]); err != nil {
				res.problem("%v", err)
			}
		}
		stop()
	}
}

// keepLeading elects a damaged node again until stop is called. A read may find damage that was unnoticed so far, which
// costs the node the lead until it has replaced the replica.
func (s *injector) keepLeading(ctx context.Context, node int, topics admin.Sizes) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var electing sync.WaitGroup
	electing.Go(func() {
		for node == s.damagedNode && sleepUntil(ctx, time.Now().Add(electEvery)) {
			_, _ = s.admin.ElectPreferred(ctx, topics) // if it keeps failing, so does the read
		}
	})
	return func() { cancel(); electing.Wait() }
}
