package restore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/platform/objstore"
)

const (
	// jobsMax is how many jobs a node runs at a time, or keeps the results of.
	jobsMax = 16
	// abandonedAfter is how long a job outlives its client's last poll, unless it is changing the cluster.
	abandonedAfter = 30 * time.Second
)

// progress is how far some work is. Its methods may be called concurrently.
type progress struct {
	mu  sync.Mutex
	now bucketjob.Progress
}

func (p *progress) set(step string, done, total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now = bucketjob.Progress{Step: step, Done: done, Total: total}
}

// add counts work as done. Work that is repeated does not take the count beyond the total.
func (p *progress) add(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now.Done = min(p.now.Done+n, p.now.Total)
}

func (p *progress) get() bucketjob.Progress {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now
}

// job is the work for one bucketjob.Question.
type job struct {
	progress
	restore *bucketjob.Restore // nil for other questions
	// changing is set while the job must go on without a client.
	changing atomic.Bool
	cancel   context.CancelFunc
	idle     *time.Timer

	done   chan struct{} // closed once the fields below are set
	answer bucketjob.Answer
	err    error
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Start starts the job for a question, and returns its id. If the same restore runs already, it returns that job's.
func (s *Service) Start(q bucketjob.Question) (id string, err error) {
	work, err := s.workFor(q)
	if err != nil {
		return "", wire.Errorf(kerr.InvalidRequest, "%s", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, j := range s.mu.jobs {
		if j.changing.Load() && q.Restore != nil && j.restore != nil && *j.restore == *q.Restore {
			return id, nil
		}
	}
	if !s.makeRoomLocked() {
		return "", wire.Errorf(kerr.PolicyViolation, "this node runs %d restores and verifications already: wait until one ends", jobsMax)
	}
	ctx, cancel := context.WithCancel(s.ctx)
	id, j := model.NewUUID().String(), &job{restore: q.Restore, cancel: cancel, done: make(chan struct{})}
	j.set("reading the bucket", 0, 0)
	if err := s.spawnLocked(func() {
		defer cancel()
		j.err = work(ctx, j)
		j.changing.Store(false)
		close(j.done)
	}); err != nil {
		return "", wire.Errorf(kerr.BrokerNotAvailable, "%s", err)
	}
	s.mu.jobs[id], j.idle = j, time.AfterFunc(abandonedAfter, func() { s.expire(id) })
	return id, nil
}

// workFor checks a question, and returns the function that answers it.
func (s *Service) workFor(q bucketjob.Question) (work func(context.Context, *job) error, err error) {
	switch {
	case q.Cancel:
		return func(ctx context.Context, _ *job) error { return s.cancelRestore(ctx) }, nil
	case s.URL == "":
		return nil, errNoStore
	case q.List != nil:
		work = func(ctx context.Context, j *job) (err error) {
			j.answer.Points, err = s.listPoints(ctx, *q.List)
			return err
		}
		return work, checkLocation(&q.List.From, q.List.Folder)
	case q.Restore != nil:
		q.Restore.At = q.Restore.At.UTC() // so that equal questions compare equal
		work = func(ctx context.Context, j *job) (err error) {
			j.answer.Restored, err = s.restore(ctx, j, *q.Restore)
			return err
		}
		return work, checkLocation(&q.Restore.From, q.Restore.Folder)
	case q.Verify != nil:
		return func(ctx context.Context, j *job) (err error) {
			j.answer.Verified, err = s.verify(ctx, &j.progress, *q.Verify)
			return err
		}, nil
	}
	return nil, errors.New("the question is too long, or this release does not know it")
}

// checkLocation checks a URL and a folder, and makes the URL canonical.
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

// makeRoomLocked drops the result of a finished job if there are too many.
func (s *Service) makeRoomLocked() bool {
	for id, j := range s.mu.jobs {
		if len(s.mu.jobs) >= jobsMax && isClosed(j.done) {
			j.idle.Stop()
			delete(s.mu.jobs, id)
		}
	}
	return len(s.mu.jobs) < jobsMax
}

// expire ends a job that nobody polls.
func (s *Service) expire(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch j := s.mu.jobs[id]; {
	case j == nil:
	case j.changing.Load():
		j.idle.Reset(abandonedAfter)
	default:
		j.cancel()
		delete(s.mu.jobs, id)
	}
}

// Poll returns a job's state once it has ended, or when ctx ends.
func (s *Service) Poll(ctx context.Context, id string) (bucketjob.Answer, error) {
	s.mu.Lock()
	j := s.mu.jobs[id]
	if j != nil {
		j.idle.Reset(abandonedAfter)
	}
	s.mu.Unlock()
	if j == nil {
		return bucketjob.Answer{}, wire.Errorf(kerr.ResourceNotFound,
			"the node has restarted, or has not heard of the command for %s: run it again", abandonedAfter)
	}
	select {
	case <-ctx.Done():
		return bucketjob.Answer{Job: id, Progress: j.get()}, nil
	case <-j.done:
	}
	if j.err != nil {
		return bucketjob.Answer{}, wire.Errorf(kerr.InvalidRequest, "%.4000s", explain(j.err))
	}
	answer := j.answer
	answer.Job, answer.Done = id, true
	return answer, nil
}

// explain returns an error's text, without the name of the code that a refusal of the controller has.
func explain(err error) string {
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return refused.Message
	}
	return err.Error()
}
