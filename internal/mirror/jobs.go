package mirror

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/mirror/site"
)

const (
	// jobsMax is how many jobs the controller runs at a time, or keeps the results of. Half of them may ask for the status,
	// which needs fewer rights.
	jobsMax = 64
	// abandonedAfter is how long a job outlives its client's last poll.
	abandonedAfter = 10 * time.Second
)

// job is the work for one question.
type job struct {
	mirrorjob.Question
	term     *term
	progress atomic.Pointer[mirrorjob.Progress]
	cancel   context.CancelFunc
	idle     *time.Timer

	done   chan struct{} // closed once the fields below are set
	answer mirrorjob.Answer
	err    error
}

func (j *job) report(p mirrorjob.Progress) { j.progress.Store(&p) }

func errNotController() error { return wire.Errorf(kerr.NotController, "%s", site.ErrResigned) }

// Start starts the job for a question, and returns its id.
func (s *Service) Start(q mirrorjob.Question) (id string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.current
	if t == nil || t.ctx.Err() != nil {
		return "", errNotController()
	}
	if len(s.jobs) >= jobsMax || q.Status != nil && len(s.jobs) >= jobsMax/2 {
		return "", wire.Errorf(kerr.PolicyViolation, "the controller runs %d commands for mirrors already: wait until one ends", len(s.jobs))
	}
	ctx, cancel := context.WithCancel(t.ctx)
	id, j := model.NewUUID().String(), &job{Question: q, term: t, cancel: cancel, done: make(chan struct{})}
	j.report(mirrorjob.Progress{Step: "asking the source"})
	s.jobs[id], j.idle = j, time.AfterFunc(abandonedAfter, func() { s.forget(id, j) })
	t.running.Go(func() {
		defer close(j.done)
		defer cancel()
		j.err = s.work(ctx, j)
	})
	return id, nil
}

// forget ends a job, and drops its result.
func (s *Service) forget(id string, j *job) {
	j.cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	j.idle.Stop()
	delete(s.jobs, id)
}

// Poll returns a job's state once it has ended, or when ctx ends. The result is given once.
func (s *Service) Poll(ctx context.Context, id string) (mirrorjob.Answer, error) {
	s.mu.Lock()
	j := s.jobs[id]
	if j != nil {
		j.idle.Reset(abandonedAfter)
	}
	s.mu.Unlock()
	if j == nil {
		return mirrorjob.Answer{}, wire.Errorf(kerr.ResourceNotFound, "the controller has changed, or has not heard of the command for %s",
			abandonedAfter)
	}
	select {
	case <-ctx.Done():
		return mirrorjob.Answer{Job: id, Progress: *j.progress.Load()}, nil
	case <-j.done:
	}
	s.forget(id, j)
	if j.err != nil {
		return mirrorjob.Answer{}, j.failure()
	}
	answer := j.answer
	answer.Job, answer.Done = id, true
	return answer, nil
}

// failure returns the job's error for the client. The source's error codes are not passed on, since the client would take
// them for this cluster's.
func (j *job) failure() error {
	_, notLeader := errors.AsType[*quorum.NotLeaderError](j.err)
	if notLeader || j.term.ctx.Err() != nil {
		return errNotController()
	}
	if refused, ok := errors.AsType[*wire.Error](j.err); ok && refused.Error() == j.err.Error() {
		return refused
	}
	return wire.Errorf(kerr.InvalidRequest, "%.4000s", j.err)
}

// on runs a job on its mirror.
func on[Q, R any](ctx context.Context, s *Service, j *job, q *Q, run runner[Q, R]) (*R, error) {
	mirror, err := s.find(j.Mirror)
	if err != nil {
		return nil, err
	}
	m, err := s.Open(mirror)
	if err != nil {
		return nil, err
	}
	defer m.Close()
	return run(ctx, m, *q, j.report)
}

// runner is the signature of a job on one mirror.
type runner[Q, R any] = func(context.Context, *site.Mirror, Q, func(mirrorjob.Progress)) (*R, error)

// alone is on for a job that changes its mirror. It waits for the other such jobs.
func alone[Q, R any](ctx context.Context, s *Service, j *job, q *Q, run runner[Q, R]) (*R, error) {
	if _, err := s.find(j.Mirror); err != nil {
		return nil, err
	}
	turn := s.stateOf(j.term, j.Mirror).turn
	j.report(mirrorjob.Progress{Step: "waiting for another command on this mirror"})
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	j.report(mirrorjob.Progress{Step: "starting"})
	return on(ctx, s, j, q, run)
}
