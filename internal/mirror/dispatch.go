package mirror

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/mirror/failover"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/promote"
	"github.com/chronik/chronik/internal/mirror/reverse/steps"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
)

// loops returns what runs on the controller for each mirror that is not paused.
func loops(st *state) []func(context.Context, *site.Mirror) error {
	return []func(context.Context, *site.Mirror) error{
		st.follower.Run,
		st.schemas.Run,
		failover.Checkpoints,
	}
}

// work does a job.
func (s *Service) work(ctx context.Context, j *job) (err error) {
	// A new controller may not have published all that its predecessor has committed.
	if _, err := s.options.Relay.Newest(ctx); err != nil && j.Status == nil {
		return errNotController()
	}
	switch a := &j.response; {
	case j.Status != nil:
		a.Status, err = s.status(ctx, j)
	case j.Check != nil:
		a.Check, err = s.check(ctx, j)
	case j.Create != nil:
		a.Create, err = s.create(ctx, j)
	case j.Failover != nil:
		a.Failover, err = runExclusive(ctx, s, j, &j, s.failOver)
	case j.Update != nil:
		_, err = runExclusive(ctx, s, j, &j, s.update)
	case j.Resume != nil:
		_, err = runExclusive(ctx, s, j, j.Resume, resume)
	case j.Delete != nil:
		_, err = runExclusive(ctx, s, j, j.Delete, remove)
	case j.Reverse != nil:
		_, err = runExclusive(ctx, s, j, j.Reverse, steps.Run)
	case j.Verify != nil:
		a.Verify, err = runOnMirror(ctx, s, j, j.Verify, s.Verifier.Run)
	case j.Promote != nil:
		follower := func() *follow.Follower { return s.stateOf(j.term, j.Mirror).follower }
		registry := func() *schemas.Follower { return s.stateOf(j.term, j.Mirror).schemas }
		a.Promote, err = runExclusive(ctx, s, j, j.Promote, promote.Job{Follower: follower, Schemas: registry}.Run)
	default:
		err = errors.New("this release does not know the command")
	}
	// Even a job that has failed may have ended the following of the source's registry.
	ends := j.Promote != nil || j.Failover != nil && !j.Failover.DryRun || j.Update != nil && j.Update.NoSchemas != nil || j.Delete != nil
	if ends && !schemas.ShouldFollow(s.Image(), j.Mirror) {
		if failure := s.registryLock.Release(ctx, j.Promote == nil); err == nil && failure != nil {
			return fmt.Errorf("the command is carried out, but %w", failure)
		}
	}
	return err
}
