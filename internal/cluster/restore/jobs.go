package restore

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

const (
	// jobsMax limits the jobs on a node, counting running jobs and finished jobs whose results are kept.
	jobsMax = 16
	// abandonedAfter is how long a job outlives its client's last poll, unless it is changing the cluster.
	abandonedAfter = 30 * time.Second
)

// job is the state of one client request while this node works on it.
type job struct {
	progress jobs.Tracker
	restore  *bucketjob.Restore // nil for other requests
	// changing is set while a restore changes the cluster. The job then goes on even if its client has gone.
	changing atomic.Bool
	response bucketjob.Response // complete once the job has ended
}

func newJobRunner(ctx context.Context) *jobs.Runner[*job] {
	return jobs.New(ctx, jobs.Options[*job]{
		AbandonAfter: abandonedAfter,
		KeepResults:  true,
		MustFinish:   func(j *job) bool { return j.changing.Load() },
	})
}

// Start starts the job for a request, and returns the job's id. If the same restore is running, Start returns its id.
func (s *Service) Start(request bucketjob.Request) (id string, err error) {
	work, err := s.workFor(request)
	if err != nil {
		return "", wire.Errorf(kerr.InvalidRequest, "%s", err)
	}
	sameRestore := func(j *job) bool {
		return j.changing.Load() && request.Restore != nil && reflect.DeepEqual(j.restore, request.Restore)
	}
	if id, found := s.jobs.Find(sameRestore); found {
		return id, nil
	}
	j := &job{restore: request.Restore}
	j.progress.Set("reading the bucket", 0, 0)
	id, err = s.jobs.Start(j, jobsMax, func(ctx context.Context) error {
		defer j.changing.Store(false)
		return work(ctx, j)
	})
	if full, ok := errors.AsType[jobs.FullError](err); ok {
		return "", wire.Errorf(kerr.PolicyViolation, "this node runs %d restores and verifications already: wait until one ends", full.Jobs)
	}
	if err != nil {
		return "", wire.Errorf(kerr.BrokerNotAvailable, "%s", errStopping)
	}
	return id, nil
}

// workFor validates a request, and returns the function that executes it.
func (s *Service) workFor(q bucketjob.Request) (work func(context.Context, *job) error, err error) {
	switch {
	case q.Cancel:
		return func(ctx context.Context, _ *job) error { return s.cancelRestore(ctx) }, nil
	case s.URL == "":
		return nil, errNoStore
	case q.List != nil:
		work = func(ctx context.Context, j *job) (err error) {
			j.response.Points, err = s.listPoints(ctx, *q.List)
			return err
		}
		return work, checkLocation(&q.List.From, q.List.Folder)
	case q.Restore != nil:
		q.Restore.At = q.Restore.At.UTC() // so that Start can compare requests
		q.Restore.WithoutTopics = slices.Compact(slices.Sorted(slices.Values(q.Restore.WithoutTopics)))
		work = func(ctx context.Context, j *job) (err error) {
			j.response.Restored, err = s.restore(ctx, j, *q.Restore)
			return err
		}
		return work, checkLocation(&q.Restore.From, q.Restore.Folder)
	case q.Accept != nil:
		return func(ctx context.Context, j *job) (err error) {
			j.response.Accepted, err = s.accept(ctx, j, *q.Accept)
			return err
		}, nil
	case q.Verify != nil:
		return func(ctx context.Context, j *job) (err error) {
			j.response.Verified, err = s.verify(ctx, &j.progress, *q.Verify)
			return err
		}, nil
	}
	return nil, errors.New("the request is too large, or this node's version does not support it")
}

// checkLocation validates a URL and a folder name, and rewrites the URL in its canonical form.
func checkLocation(url *string, folder string) error {
	location, err := objstore.ParseURL(*url)
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	*url = location.String()
	if folder != "" && !isFolder(folder) {
		return fmt.Errorf("%.100q is not the name of a folder; --list shows them", folder)
	}
	return nil
}

// Poll returns a job's state once the job or ctx has ended.
func (s *Service) Poll(ctx context.Context, id string) (bucketjob.Response, error) {
	status, found := s.jobs.Poll(ctx, id)
	switch {
	case !found:
		return bucketjob.Response{}, wire.Errorf(kerr.ResourceNotFound,
			"job not found: the node has restarted, or the job was not polled for %s; run the command again", abandonedAfter)
	case !status.Done:
		return bucketjob.Response{Job: id, Progress: status.Job.progress.Get()}, nil
	case status.Err != nil:
		return bucketjob.Response{}, wire.Errorf(kerr.InvalidRequest, "%.4000s", errorText(status.Err))
	}
	response := status.Job.response
	response.Job = id
	response.Done = true
	return response, nil
}

// errorText returns an error's message for the operator. For a *wire.Error it omits the name of the Kafka error code.
func errorText(err error) string {
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return refused.Message
	}
	return err.Error()
}
