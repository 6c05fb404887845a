package tiering

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/cluster/partition"
)

// partitionQueue is a set of partitions that wait for one consumer goroutine. Adding never blocks.
type partitionQueue struct {
	wake chan struct{} // signalled after an add; capacity 1

	mu      sync.Mutex
	waiting map[*partition.Partition]struct{}
}

func newPartitionQueue() *partitionQueue {
	return &partitionQueue{wake: make(chan struct{}, 1), waiting: make(map[*partition.Partition]struct{})}
}

func (q *partitionQueue) add(p *partition.Partition) {
	q.mu.Lock()
	q.waiting[p] = struct{}{}
	q.mu.Unlock()
	signal(q.wake)
}

// signal wakes the goroutine that waits on a channel of capacity 1. It does not block.
func signal(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}

// wait returns true after an add, and false once ctx ends.
func (q *partitionQueue) wait(ctx context.Context) bool {
	select {
	case <-q.wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// take empties the queue, and returns its partitions in no particular order.
func (q *partitionQueue) take() []*partition.Partition {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := slices.Collect(maps.Keys(q.waiting))
	q.waiting = make(map[*partition.Partition]struct{})
	return all
}
