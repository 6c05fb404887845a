package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// standing is what a member has been told last.
type standing struct {
	epoch int32
	owned []partition
}

// claim is a partition with one of its owners.
type claim struct {
	member string
	partition
}

// roster is a group as its members see it.
type roster struct {
	partitions int           // that the group reads
	shared     bool          // a partition may have several owners
	changed    chan struct{} // wakes the one who waits

	mu      sync.Mutex
	members map[string]standing
	epochs  map[int32]int     // how many members have each; no zeros
	owners  map[partition]int // the same
	givenUp map[claim]bool    // since the group was last seen settled
}

func newRoster(partitions int, shared bool) *roster {
	return &roster{partitions: partitions, shared: shared, changed: make(chan struct{}, 1),
		members: map[string]standing{}, epochs: map[int32]int{}, owners: map[partition]int{}, givenUp: map[claim]bool{}}
}

// update takes down an answer. A member calls it before its next heartbeat, so a partition is given
// up here before the coordinator may hand it on.
func (r *roster) update(member string, now standing) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	before, known := r.members[member]
	if known && before.epoch == now.epoch && slices.Equal(before.owned, now.owned) {
		return nil
	}
	if known {
		decrement(r.epochs, before.epoch)
	}
	r.members[member] = now
	r.epochs[now.epoch]++
	kept := make(map[partition]bool, len(now.owned))
	for _, p := range now.owned {
		kept[p] = true
	}
	for _, p := range before.owned {
		decrement(r.owners, p)
		if !kept[p] {
			r.givenUp[claim{member, p}] = true
		}
	}
	for _, p := range now.owned {
		if r.owners[p]++; r.owners[p] > 1 && !r.shared {
			return fmt.Errorf("member %s was given partition %d of topic %x, which another still has", member, p.index, p.topic)
		}
	}
	select {
	case r.changed <- struct{}{}:
	default:
	}
	return nil
}

func decrement[K comparable](counts map[K]int, key K) {
	if counts[key]--; counts[key] == 0 {
		delete(counts, key)
	}
}

// settled is a group at rest.
type settled struct {
	epoch   int32
	members map[string]standing
	givenUp map[claim]bool // on the way from the last time at rest
}

// trySettled succeeds if all members have one epoch and all partitions an owner. No member may be idle
// that could have work: a coordinator may admit it at the old epoch, and assign later.
func (r *roster) trySettled() (settled, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.epochs) != 1 || len(r.owners) != r.partitions {
		return settled{}, false
	}
	s, busy := settled{givenUp: r.givenUp}, 0
	for _, m := range r.members {
		s.epoch = m.epoch
		busy += min(1, len(m.owned))
	}
	if busy < len(r.members) && (r.shared || busy < r.partitions) {
		return settled{}, false
	}
	s.members, r.givenUp = maps.Clone(r.members), map[claim]bool{}
	return s, true
}

func (r *roster) awaitSettled(ctx context.Context) (settled, error) {
	late := time.After(patience)
	for {
		if s, ok := r.trySettled(); ok {
			return s, nil
		}
		select {
		case <-r.changed:
		case <-late:
			return settled{}, fmt.Errorf("the group has not settled after %s: %s", patience, r.describe())
		case <-ctx.Done():
			return settled{}, context.Cause(ctx)
		}
	}
}

func (r *roster) describe() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Sprintf("%d of %d partitions have an owner, and its members have the epochs %v", len(r.owners), r.partitions, slices.Sorted(maps.Keys(r.epochs)))
}

// since counts the partitions that have another owner now, and the members that had to give up a
// partition only to get it back.
func (s settled) since(before settled) (moved, disturbed int) {
	for id, m := range s.members {
		for _, p := range m.owned {
			if !slices.Contains(before.members[id].owned, p) {
				moved++
			}
		}
		if slices.ContainsFunc(m.owned, func(p partition) bool { return s.givenUp[claim{id, p}] }) {
			disturbed++
		}
	}
	return moved, disturbed
}
