// Package jobs runs work that outlasts a request. A client starts a job, gets its id, and polls until the job has ended.
// A job that the client stops polling is cancelled.
//
// Each job has one goroutine, and Close waits for all of them. Runner.mu and Tracker.mu are leaf locks.
package jobs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrStopped is returned by Start after the runner's context has ended.
var ErrStopped = errors.New("the job runner has stopped")

// FullError is returned by Start if the runner has too many jobs.
type FullError struct{ Jobs int }

func (e FullError) Error() string { return fmt.Sprintf("%d jobs are already running", e.Jobs) }

// Options configure a Runner. J is the caller's state of one job: its request, progress and result.
type Options[J any] struct {
	// AbandonAfter is how long a job and its result outlive the last poll.
	AbandonAfter time.Duration
	// KeepResults lets a result be polled repeatedly, until it is abandoned or a new job needs its place. Otherwise a
	// result keeps its place until it has been polled once, or is abandoned.
	KeepResults bool
	// MustFinish, if set, reports whether a job must go on although nobody polls it. It must not call the Runner.
	MustFinish func(J) bool
}

// Runner runs jobs. Its methods may be called concurrently.
type Runner[J any] struct {
	options Options[J]
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	entries map[string]*entry[J] // by id: the running jobs, and the finished ones whose result is kept
}

type entry[J any] struct {
	job     J
	cancel  context.CancelFunc
	abandon *time.Timer
	done    chan struct{} // closed once err is set
	err     error
}

// New returns a Runner whose jobs end when ctx ends.
func New[J any](ctx context.Context, o Options[J]) *Runner[J] {
	r := &Runner[J]{options: o, entries: make(map[string]*entry[J])}
	r.ctx, r.cancel = context.WithCancel(ctx)
	return r
}

// Start runs work in the background, unless the runner already has limit jobs. The id is random, so knowing it proves
// that a client has started the job.
func (r *Runner[J]) Start(job J, limit int, work func(context.Context) error) (id string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return "", ErrStopped
	}
	if r.options.KeepResults {
		r.evictResultsLocked(limit)
	}
	if len(r.entries) >= limit {
		return "", FullError{Jobs: len(r.entries)}
	}
	id = rand.Text()
	ctx, cancel := context.WithCancel(r.ctx)
	e := &entry[J]{job: job, cancel: cancel, done: make(chan struct{})}
	e.abandon = time.AfterFunc(r.options.AbandonAfter, func() { r.abandon(id) })
	r.entries[id] = e
	r.running.Go(func() {
		defer close(e.done)
		defer cancel()
		e.err = work(ctx)
	})
	return id, nil
}

// Find returns the id of a job for which match is true. match must not call the Runner.
func (r *Runner[J]) Find(match func(J) bool) (id string, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, e := range r.entries {
		if match(e.job) {
			return id, true
		}
	}
	return "", false
}

// Status is what a poll learns about a job.
type Status[J any] struct {
	Job  J
	Done bool  // the work has returned, so what it has written to Job may be read
	Err  error // what the work has returned
}

// Poll waits until a job or ctx has ended, and returns the job's status. found is false for an unknown or abandoned job.
func (r *Runner[J]) Poll(ctx context.Context, id string) (status Status[J], found bool) {
	r.mu.Lock()
	e, found := r.entries[id]
	if found {
		e.abandon.Reset(r.options.AbandonAfter)
	}
	r.mu.Unlock()
	if !found {
		return status, false
	}
	select {
	case <-ctx.Done():
		return Status[J]{Job: e.job}, true
	case <-e.done:
	}
	if !r.options.KeepResults {
		r.mu.Lock()
		r.removeLocked(id)
		r.mu.Unlock()
	}
	return Status[J]{Job: e.job, Done: true, Err: e.err}, true
}

// Close cancels all jobs, drops all results, and waits until the jobs have returned.
func (r *Runner[J]) Close() {
	r.mu.Lock()
	r.cancel()
	for id := range r.entries {
		r.removeLocked(id)
	}
	r.mu.Unlock()
	r.running.Wait()
}

// abandon removes a job that has not been polled for AbandonAfter, unless the job must finish.
func (r *Runner[J]) abandon(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entries[id]; e != nil && r.options.MustFinish != nil && r.options.MustFinish(e.job) {
		e.abandon.Reset(r.options.AbandonAfter)
		return
	}
	r.removeLocked(id)
}

// evictResultsLocked removes finished jobs until fewer than limit jobs are left, or only running ones.
func (r *Runner[J]) evictResultsLocked(limit int) {
	for id, e := range r.entries {
		if len(r.entries) < limit {
			return
		}
		select {
		case <-e.done:
			r.removeLocked(id)
		default:
		}
	}
}

// removeLocked cancels a job and forgets it. An unknown id is ignored.
func (r *Runner[J]) removeLocked(id string) {
	if e := r.entries[id]; e != nil {
		e.cancel()
		e.abandon.Stop()
		delete(r.entries, id)
	}
}
