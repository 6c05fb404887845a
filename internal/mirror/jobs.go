package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/mirror/drill"
	"github.com/chronik/chronik/internal/mirror/failover"
	"github.com/chronik/chronik/internal/mirror/promote"
	"github.com/chronik/chronik/internal/mirror/reverse/steps"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/release"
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
	if request.Outdated() {
		return "", wire.Errorf(kerr.UnsupportedVersion, "this chronik command is older than 0.7, and the cluster runs %s: "+
			"upgrade the command line, and run the command again, which continues the reversal", release.Version)
	}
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
			"the controller has changed, or has not heard of the command for %s", abandonedAfter)
	case !status.Done:
		return mirrorjob.Response{Job: id, Progress: status.Job.progress.Get()}, nil
	case status.Err != nil:
		return mirrorjob.Response{}, status.Job.clientError(status.Err)
	}
	response := status.Job.response
	response.Job, response.Done = id, true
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

// runJob calls the handler for the job's command, and stores the result in j.response.
func (s *Service) runJob(ctx context.Context, j *job) (err error) {
	// Wait for the newest metadata: a new controller's image may still lack commits of its predecessor. Only a status
	// request may continue with a stale image.
	if _, err := s.options.Relay.Newest(ctx); err != nil && j.Status == nil {
		return errNotController()
	}
	switch response := &j.response; {
	case j.Status != nil:
		response.Status, err = s.status(ctx, j)
	case j.Check != nil:
		response.Check, err = s.check(ctx, j)
	case j.Create != nil:
		response.Create, err = s.create(ctx, j)
	case j.Reverse != nil && j.Reverse.Step == mirrorjob.StepCheck:
		response.Reverse, err = steps.Check(ctx, s.Cluster, j.Mirror, *j.Reverse)
	default:
		err = s.runOnMirror(ctx, j)
	}
	// Make the schema registry writable if the command has stopped the copying of schemas. Even a command that has
	// failed may have got that far.
	failsOver := j.Failover != nil && !j.Failover.DryRun || j.Drill != nil && !j.Drill.DryRun && !j.Drill.End
	setsNoSchemas := j.Update != nil && j.Update.NoSchemas != nil
	mayStopSchemas := j.promotes() || failsOver || setsNoSchemas || j.Delete != nil
	if mayStopSchemas && !schemas.ShouldFollow(s.Image(), j.Mirror) {
		if failure := s.registryLock.Release(ctx); err == nil && failure != nil {
			return fmt.Errorf("the command is carried out, but %w", failure)
		}
	}
	return err
}

func (j *job) promotes() bool { return j.Promote != nil && !j.Promote.DryRun }

// runOnMirror opens the existing mirror that a job names, and runs the job. Every job that changes a mirror holds its lock.
func (s *Service) runOnMirror(ctx context.Context, j *job) error {
	if _, err := s.find(j.Mirror); err != nil {
		return err
	}
	plans := j.Promote != nil && j.Promote.DryRun || j.Reverse != nil && j.Reverse.DryRun || j.CopyBack != nil && j.CopyBack.DryRun
	if lock := s.stateOf(j.term, j.Mirror).exclusive; !plans && j.Verify == nil {
		j.report(mirrorjob.Progress{Step: "waiting for another command on this mirror"})
		select {
		case lock <- struct{}{}:
			defer func() { <-lock }()
		case <-ctx.Done():
			return ctx.Err()
		}
		j.report(mirrorjob.Progress{Step: "starting"})
	}
	mirror, err := s.find(j.Mirror) // the other command may have changed or deleted it
	if changesOwner := j.promotes() || j.Failover != nil || j.Reverse != nil || j.CopyBack != nil || j.Delete != nil; err == nil && changesOwner {
		err = drill.CheckNone(s.Image(), mirror)
	}
	if err != nil {
		return err
	}
	m, err := s.Open(mirror)
	if err != nil {
		return err
	}
	defer m.Close()
	return s.dispatch(ctx, m, j)
}

// dispatch calls the handler of a job on an open mirror.
func (s *Service) dispatch(ctx context.Context, m *site.Mirror, j *job) (err error) {
	st := s.stateOf(j.term, m.Name)
	switch response := &j.response; {
	case j.Update != nil:
		err = s.update(ctx, m, j)
	case j.Delete != nil:
		err = remove(ctx, m, *j.Delete, j.report)
	case j.Resume != nil:
		response.Resume, err = resume(ctx, m, *j.Resume, j.report)
	case j.ResumeGroups != nil:
		err = promote.ResumeGroups(ctx, m, *j.ResumeGroups)
	case j.Unfence != nil:
		response.Unfence, err = unfence(ctx, m, *j.Unfence)
	case j.Promote != nil:
		response.Promote, err = promote.Job{Follower: st.follower, Schemas: st.schemas}.Run(ctx, m, *j.Promote, j.report)
	case j.Failover != nil:
		response.Failover, err = failover.Job{Schemas: st.schemas}.Run(ctx, m, *j.Failover, j.report)
	case j.Drill != nil:
		response.Drill, err = drill.Job{Schemas: st.schemas}.Run(ctx, m, *j.Drill, j.report)
	case j.Reverse != nil:
		response.Reverse, err = steps.Run(ctx, m, *j.Reverse, j.report)
	case j.CopyBack != nil:
		response.CopyBack, err = steps.CopyBack(ctx, m, *j.CopyBack, j.report)
	case j.Verify != nil:
		if !m.Meta().Spec.Paused { // do not wait for the mirror's next round to learn of the source's topics
			_ = st.follower.SyncTopics(ctx, m) // the comparison reports what is missing
		}
		response.Verify, err = s.Verifier.Run(ctx, m, *j.Verify, j.report)
	default:
		err = errors.New("this node's version does not support the command")
	}
	return err
}
