//go:build linux

package faults

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/test/faults/plan"
)

// toggleVoter repeatedly removes the victim from the metadata quorum's voters and adds it again. The other two stay voters.
func (s *injector) toggleVoter(ctx context.Context, b activeFault, imp *impact) error {
	s.voting.Lock()
	defer s.voting.Unlock()
	within, cancel := context.WithDeadline(ctx, b.end)
	defer cancel()
	if s.restoreVoters(within) != nil {
		imp.what = "another has no vote yet"
		return ctx.Err()
	}
	taken, given := 0, 0
	for within.Err() == nil {
		if s.admin.RemoveVoter(within, b.node.ID) == nil {
			taken++
		}
		sleepUntil(within, time.Now().Add(time.Duration(b.rng.Int64N(int64(stayMax)))))
		if s.restoreVoters(within) == nil {
			given++
		}
		sleepUntil(within, time.Now().Add(time.Duration(b.rng.Int64N(int64(stayMax)))))
	}
	restore, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	imp.effective, imp.what = taken > 0, fmt.Sprintf("taken %d times, given back %d times", taken, given)
	if s.restoreVoters(restore) != nil {
		imp.what += "; then it has none"
	}
	return ctx.Err()
}

// restoreVoters makes all nodes voters.
func (s *injector) restoreVoters(ctx context.Context) error {
	return s.admin.AddVoters(ctx, plan.All()...)
}

// withoutVote runs a fault on a node that is no voter meanwhile.
func (s *injector) withoutVote(do handler) handler {
	return func(ctx context.Context, b activeFault, imp *impact) error {
		s.voting.Lock()
		defer s.voting.Unlock()
		within, cancel := context.WithTimeout(ctx, restoreMax)
		defer cancel()
		if s.restoreVoters(within) != nil || s.admin.RemoveVoter(within, b.node.ID) != nil {
			imp.what = "the voters cannot be changed"
			return ctx.Err()
		}
		err := do(ctx, b, imp)
		restore, cancel := context.WithTimeout(ctx, restoreMax)
		defer cancel()
		if s.restoreVoters(restore) != nil {
			imp.what += "; then it has no vote"
		}
		return err
	}
}
