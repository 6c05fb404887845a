//go:build linux

package faults

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/plan"
)

// toggleVoter repeatedly removes the victim from the metadata quorum's voters and adds it again. The other two stay voters.
// Every other time, a new dedicated controller has the third vote meanwhile. If the voters are dedicated controllers anyway, one of
// them gives its vote to a broker, and gets it back.
func (s *injector) toggleVoter(ctx context.Context, b activeFault, imp *impact) error {
	s.voting.Lock()
	defer s.voting.Unlock()
	within, cancel := context.WithDeadline(ctx, b.end)
	defer cancel()
	if s.restoreVoters(within) != nil {
		imp.what = "another has no vote yet"
		return ctx.Err()
	}
	taken, given, dedicated := 0, 0, b.rng.IntN(2) == 0 && len(s.cluster.Controllers) == 0
	if len(s.cluster.Controllers) > 0 && !s.isController(b.node) {
		b.node = oneOf(b.rng, s.cluster.Controllers...)
		imp.victim = b.node.ID
	}
	for within.Err() == nil {
		switch { // another fault may be in the way of the new vote
		case dedicated:
			if err := s.cluster.StartController(); err != nil {
				return err
			}
			_ = s.admin.AddVoters(within, s.cluster.ControllerID())
		case s.isController(b.node):
			_ = s.admin.AddVoters(within, b.Victim)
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

// restoreVoters gives the votes to the nodes that began with them, and removes a controller that toggleVoter has added.
func (s *injector) restoreVoters(ctx context.Context) error {
	if len(s.cluster.Controllers) > 0 {
		err := s.admin.AddVoters(ctx, cluster.IDs(s.cluster.Controllers)...)
		for _, id := range plan.All() {
			if err == nil {
				err = s.admin.RemoveVoter(ctx, id)
			}
		}
		return err
	}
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
