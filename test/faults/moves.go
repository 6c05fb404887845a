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
	"github.com/chronik/chronik/test/faults/plan"
)

const (
	// stayMax is how long the load goes on with the replicas that a move has come to.
	stayMax = 2 * time.Second
	// cancelMax is how long after it was asked for a move may be cancelled.
	cancelMax = time.Second
	// restoreMax is how long the end of a strike asks for all replicas again. Where it is in
	// vain, the end of all strikes asks once more.
	restoreMax = 10 * time.Second
	// electEvery is how often the first replicas are elected: other faults take the lead
	// from them again.
	electEvery = time.Second
)

// move gives partitions other replicas, one choice after the other, and asks for all again in the
// end. One in four choices is cancelled.
func (s *striker) move(ctx context.Context, b blow, bit *bite) error {
	s.moving.Lock()
	defer s.moving.Unlock()
	within, cancel := context.WithDeadline(ctx, b.end)
	defer cancel()
	asked, done, cancelled := 0, 0, 0
	topics, err := s.admin.Sizes(within)
	for err == nil && within.Err() == nil {
		s.moved = true // whatever is answered
		to := choice(b.rng, topics, s.damaged())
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
	bit.felt, bit.what = asked > 0, fmt.Sprintf("%d moves asked for, %d cancelled, %d ended in time", asked, cancelled, done)
	restore, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	if s.moved && s.admin.Move(restore, everywhere(b.rng, topics)) != nil {
		bit.what += "; nobody hears of the way back"
	}
	return nil
}

// coordinatorsMove is how many of the partitions that coordinators have move at a time, one in so
// many: there are a hundred of them.
const coordinatorsMove = 4

// choice is two or three replicas for each partition that moves. Fewer could not write. A node that has
// damaged files is the one that is left out: the others' copies are the last ones.
func choice(rng *rand.Rand, topics admin.Sizes, damaged int) admin.Replicas {
	to := everywhere(rng, topics)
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

// everywhere is all replicas for each partition, in any order.
func everywhere(rng *rand.Rand, topics admin.Sizes) admin.Replicas {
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

// cancels has no partition go to where it was to go.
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

// bringBack asks for all replicas, where somebody may have moved them, and waits until all
// but those on nodes that are excused have come. The caller holds moving, or is the last.
func (s *striker) bringBack(ctx context.Context, rng *rand.Rand, excused ...int) error {
	if !s.moved {
		return nil
	}
	topics, err := s.admin.Sizes(ctx)
	if err != nil {
		return err
	}
	if err := s.admin.Move(ctx, everywhere(rng, topics)); err != nil {
		return err
	}
	return s.admin.AwaitMoved(ctx, topics, excused...)
}

// electFirst has the first replicas lead, again and again.
func (s *striker) electFirst(ctx context.Context, b blow, bit *bite) error {
	within, cancel := context.WithDeadline(ctx, b.end)
	defer cancel()
	asked, answered, elected := 0, 0, 0
	topics, err := s.admin.Sizes(within)
	for err == nil && within.Err() == nil {
		asked++
		if n, err := s.admin.ElectFirst(within, topics); err == nil {
			answered++
			elected += n
		}
		sleepUntil(within, time.Now().Add(electEvery))
	}
	bit.felt, bit.what = elected > 0, fmt.Sprintf("asked for %d times, answered %d times, %d first replicas elected", asked, answered, elected)
	return nil
}
