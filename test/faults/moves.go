//go:build linux

package faults

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/load"
	"github.com/chronik/chronik/test/faults/plan"
)

const (
	// stayMax is the longest pause between two reassignments, or two changes of the voters.
	stayMax = 2 * time.Second
	// cancelMax is the longest delay before a reassignment is cancelled.
	cancelMax = time.Second
	// restoreMax is how long a fault tries to restore the replicas or voters at its end. If that fails, the recovery after
	// the last fault tries again.
	restoreMax = 10 * time.Second
	// electEvery is the interval of preferred leader elections. Other faults keep moving the leaders away.
	electEvery = time.Second
)

// move runs random reassignments one after the other, and finally restores all replicas. One in four is cancelled.
func (s *injector) move(ctx context.Context, b activeFault, imp *impact) error {
	s.moving.Lock()
	defer s.moving.Unlock()
	within, cancel := context.WithDeadline(ctx, b.end)
	defer cancel()
	asked, done, cancelled := 0, 0, 0
	topics, err := s.admin.Sizes(within)
	for err == nil && within.Err() == nil {
		s.moved = true // even if the request fails
		to := s.narrowProbes(randomAssignment(b.rng, topics, s.damagedNode))
		if s.admin.Move(within, to) != nil {
			break
		}
		asked++
		if b.rng.IntN(4) == 0 {
			sleepUntil(within, time.Now().Add(time.Duration(b.rng.Int64N(int64(cancelMax)))))
			if s.admin.Move(within, cancels(to)) == nil {
				cancelled++
			}
		}
		if s.admin.AwaitMoved(within, topics) == nil {
			done++
		}
		sleepUntil(within, time.Now().Add(time.Duration(b.rng.Int64N(int64(stayMax)))))
	}
	imp.effective, imp.what = asked > 0, fmt.Sprintf("%d moves asked for, %d cancelled, %d ended in time", asked, cancelled, done)
	restore, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	if s.moved && s.admin.Move(restore, s.narrowProbes(fullAssignment(b.rng, topics))) != nil {
		imp.what += "; restoring the replicas failed"
	}
	return nil
}

// coordinatorsMove means that one in so many partitions of the internal topics moves at a time, because there are a hundred
// of them.
const coordinatorsMove = 4

// randomAssignment picks two or three replicas for each partition that moves. Fewer would be below min.insync.replicas. If a
// node has damaged files it is the one left out, because it may not have noticed all damage yet.
func randomAssignment(rng *rand.Rand, topics admin.Sizes, damaged int) admin.Replicas {
	to := fullAssignment(rng, topics)
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		for p := range topics[name] {
			nodes := to[name][p]
			out := nodes[len(nodes)-1]
			if damaged != 0 {
				out = int32(damaged)
			}
			if rng.IntN(3) > 0 {
				to[name][p] = slices.DeleteFunc(nodes, func(n int32) bool { return n == out })
			}
			if strings.HasPrefix(name, "__") && rng.IntN(coordinatorsMove) > 0 {
				delete(to[name], p)
			}
		}
	}
	return to
}

// fullAssignment assigns each partition to all nodes, in random order.
func fullAssignment(rng *rand.Rand, topics admin.Sizes) admin.Replicas {
	to := admin.Replicas{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		to[name] = map[int32][]int32{}
		for p := range topics[name] {
			for _, i := range rng.Perm(plan.Nodes) {
				to[name][p] = append(to[name][p], int32(i+1))
			}
		}
	}
	return to
}

// cancels returns the request that cancels the given reassignments.
func cancels(moves admin.Replicas) admin.Replicas {
	to := admin.Replicas{}
	for name, partitions := range moves {
		to[name] = map[int32][]int32{}
		for p := range partitions {
			to[name][p] = nil
		}
	}
	return to
}

// narrowProbes leaves the probe's topics their own numbers of replicas, unless a node has damaged files.
func (s *injector) narrowProbes(to admin.Replicas) admin.Replicas {
	for name, replicas := range load.ProbeTopics() {
		for p, nodes := range to[name] {
			if s.damagedNode == 0 && replicas < len(nodes) {
				to[name][p] = nodes[:replicas]
			}
		}
	}
	return to
}

// restoreReplicas reassigns all partitions to all nodes, if any were moved, and otherwise those of the probe. It waits for the new
// replicas. The caller must hold moving, unless no fault is running.
func (s *injector) restoreReplicas(ctx context.Context, rng *rand.Rand) error {
	if !s.moved && s.probe == nil {
		return nil
	}
	topics, err := s.admin.Sizes(ctx)
	if err != nil {
		return err
	}
	if !s.moved {
		topics = probeSizes()
	}
	if err := s.admin.Move(ctx, fullAssignment(rng, topics)); err != nil {
		return err
	}
	return s.admin.AwaitMoved(ctx, topics)
}

// electPreferred repeatedly triggers preferred leader elections.
func (s *injector) electPreferred(ctx context.Context, b activeFault, imp *impact) error {
	within, cancel := context.WithDeadline(ctx, b.end)
	defer cancel()
	asked, answered, elected := 0, 0, 0
	topics, err := s.admin.Sizes(within)
	for err == nil && within.Err() == nil {
		asked++
		if n, err := s.admin.ElectPreferred(within, topics); err == nil {
			answered++
			elected += n
		}
		sleepUntil(within, time.Now().Add(electEvery))
	}
	imp.effective, imp.what = elected > 0, fmt.Sprintf("asked for %d times, answered %d times, %d preferred replicas elected",
		asked, answered, elected)
	return nil
}
