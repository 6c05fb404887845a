//go:build linux

package faults

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/test/faults/plan"
)

// toggleVoter repeatedly removes the victim from the metadata quorum's voters and adds it again. The other two stay voters.
// Every other time, a dedicated controller has the third vote meanwhile.
func (s *injector) toggleVoter(ctx context.Context, b activeFault, imp *impact) error {
	s.voting.Lock()
	defer s.voting.Unlock()
	within, cancel := context.WithDeadline(ctx, b.end)
	defer cancel()
	if s.restoreVoters(within) != nil {
		imp.what = "another has no vote yet"
		return ctx.Err()
	}
	taken, given, dedicated := 0, 0, b.rng.IntN(2) == 0
	for within.Err() == nil {
		if dedicated {
			if err := s.cluster.StartController(); err != nil {
				return err
			}
			_ = s.admin.AddVoters(within, s.cluster.ControllerID()) // another fault may be in the way
		}
		if s.admin.RemoveVoter(within, b.node.ID) == nil {
			taken++
		}
		sleepUntil(within, time.Now().Add(time.Duration(b.rng.Int64N(int64(stayMax)))))
		if s.restoreVoters(within) == nil { // otherwise the time is up
			given++
		}
		sleepUntil(within, time.Now().Add(time.Duration(b.rng.Int64N(int64(stayMax)))))
	}
	restore, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	imp.effective, imp.what = taken > 0, fmt.Sprintf("taken %d times, given back %d times", taken, given)
	if dedicated {
		imp.what += ", with a dedicated controller in between"
	}
	if s.restoreVoters(restore) != nil {
		imp.what += "; then it has none"
	}
	return ctx.Err()
}

// restoreVoters makes all nodes voters, and removes a dedicated controller.
func (s *injector) restoreVoters(ctx context.Context) error {
	if err := s.admin.AddVoters(ctx, plan.All()...); err != nil || !s.cluster.HasController() {
		return err
	}
	id := s.cluster.ControllerID()
	if err := s.admin.RemoveVoter(ctx, id); err != nil {
		return err
	}
	s.cluster.KillController() // first, so that it does not join again
	if err := s.admin.Unregister(ctx, id); err != nil {
		return err
	}
	s.cluster.ForgetController()
	return nil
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
