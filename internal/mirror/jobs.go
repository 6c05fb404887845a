package mirror

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/jobs"
)

const (
	// jobsMax limits the jobs that are running or whose results have not been collected. Status requests are admitted
	// only up to half of the limit: they need fewer permissions, and must not crowd out the other commands.
	jobsMax = 64
	// abandonedAfter is how long a job outlives its client's last poll.
	abandonedAfter = 10 * time.Second
)

// job is the state of one client request while the controller works on it.
type job struct {
	mirrorjob.Request
	term     *term
	progress jobs.Tracker
	response mirrorjob.Response // complete once the job has ended
}

func (j *job) report(p mirrorjob.Progress) { j.progress.Set(p.Step, p.Done, p.Total) }

func errNotController() error { return wire.Errorf(kerr.NotController, "%s", site.ErrResigned) }

// currentTerm returns the term in which this node acts as the controller, or nil.
func (s *Service) currentTerm() *term {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// Start starts the job for a request, and returns the job's id.
func (s *Service) Start(request mirrorjob.Request) (id string, err error) {
	t := s.currentTerm()
	if t == nil {
		return "", errNotController()
	}
	limit := jobsMax
	if request.Status != nil {
		limit = jobsMax / 2
	}
	j := &job{Request: request, term: t}
	j.report(mirrorjob.Progress{Step: "asking the source"})
	id, err = t.jobs.Start(j, limit, func(ctx context.Context) error { return s.runJob(ctx, j) })
	if full, ok := errors.AsType[jobs.FullError](err); ok {
		return "", wire.Errorf(kerr.PolicyViolation,
			"the controller runs %d commands for mirrors already: wait until one ends", full.Jobs)
	}
	if err != nil {
		return "", errNotController()
	}
	return id, nil
}

// Poll returns a job's state once the job or ctx has ended. A result is returned only once.
func (s *Service) Poll(ctx context.Context, id string) (mirrorjob.Response, error) {
	var status jobs.Status[*job]
	found := false
	if t := s.currentTerm(); t != nil {
		status, found = t.jobs.Poll(ctx, id)
	}
	switch {
	case !found:
		return mirrorjob.Response{}, wire.Errorf(kerr.ResourceNotFound,
			"the controller has changed, or has not heard of the command for %s",
			abandonedAfter)
	case !status.Done:
		return mirrorjob.Response{Job: id, Progress: status.Job.progress.Get()}, nil
	case status.Err != nil:
		return mirrorjob.Response{}, status.Job.clientError(status.Err)
	}
	response := status.Job.response
	response.Job = id
	response.Done = true
	return response, nil
}

// clientError converts a job's error into the error for the client. Error codes from the source become INVALID_REQUEST,
// because the client would mistake them for this cluster's.
func (j *job) clientError(err error) error {
	_, notLeader := errors.AsType[*quorum.NotLeaderError](err)
	if notLeader || j.term.ctx.Err() != nil {
		return errNotController()
	}
	if refused, ok := errors.AsType[*wire.Error](err); ok && refused.Error() == err.Error() {
		return refused
	}
	return wire.Errorf(kerr.InvalidRequest, "%.4000s", err)
}

// runOnMirror opens the mirror that a job names, calls run with the arguments q, and closes the mirror.
func runOnMirror[Q, R any](ctx context.Context, s *Service, j *job, q *Q, run mirrorFunc[Q, R]) (*R, error) {
	mirror, err := s.find(j.Mirror)
	if err != nil {
		return nil, err
	}
	if err := s.checkDrill(j, mirror); err != nil {
		return nil, err
	}
	m, err := s.Open(mirror)
	if err != nil {
		return nil, err
	}
	defer m.Close()
	return run(ctx, m, *q, j.report)
}

// mirrorFunc is the signature of a job on one mirror.
type mirrorFunc[Q, R any] = func(context.Context, *site.Mirror, Q, func(mirrorjob.Progress)) (*R, error)

// runExclusive runs a job while holding the mirror's lock. Every job that changes a mirror runs this way.
func runExclusive[Q, R any](ctx context.Context, s *Service, j *job, q *Q, run mirrorFunc[Q, R]) (*R, error) {
	if _, err := s.find(j.Mirror); err != nil {
		return nil, err
	}
	lock := s.stateOf(j.term, j.Mirror).exclusive
	j.report(mirrorjob.Progress{Step: "waiting for another command on this mirror"})
	select {
	case lock <- struct{}{}:
		defer func() { <-lock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	j.report(mirrorjob.Progress{Step: "starting"})
	return runOnMirror(ctx, s, j, q, run)
}
