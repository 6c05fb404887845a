package objstore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"
)

// Op is a kind of request, as stores bill them.
type Op int

// The kinds of requests. GetAll counts as OpGet, and Folders as OpList.
const (
	OpPut Op = iota
	OpGet
	OpDelete
	OpList
	OpsEnd
)

func (o Op) String() string { return [OpsEnd]string{"put", "get", "delete", "list"}[o] }

// Counts are the totals of one kind of request.
type Counts struct {
	Requests int64
	Errors   int64 // without missing objects, and calls that their caller has given up
	Bytes    int64
	Time     time.Duration
}

// Stats is what a Meter has seen.
type Stats struct {
	Ops [OpsEnd]Counts
	// FailingSince is when the first of the current failures began, or zero while the store works. Any success ends
	// them, except that only a write ends failures to write: a full or read-only store still answers reads. They are also
	// forgotten when no call has failed for ten minutes, since a node may have no reason to make another.
	FailingSince time.Time
	LastError    error // nil while the store works
}

const (
	// A call may take callTimeMax, and a second more for every bytesPerSecondMin, up to transferTimeMax.
	callTimeMax       = 30 * time.Second
	bytesPerSecondMin = 256 << 10
	transferTimeMax   = 5 * time.Minute
	// failureMemory is longer than any call, so that failures are not forgotten while calls hang.
	failureMemory = 10 * time.Minute
	// PageKeys is how many keys one request to S3 lists or deletes.
	PageKeys = 1000
)

// Meter is a Store that gives each call a deadline, and counts it.
type Meter struct {
	store Store
	mu    struct {
		sync.Mutex
		stats      Stats
		putFailing bool
		failed     time.Time // the last time
	}
}

// Metered wraps a store.
func Metered(store Store) *Meter { return &Meter{store: store} }

// Stats returns the totals so far.
func (m *Meter) Stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forgetLocked()
	return m.mu.stats
}

func (m *Meter) forgetLocked() {
	if time.Since(m.mu.failed) > failureMemory {
		m.recoverLocked()
	}
}

func (m *Meter) recoverLocked() {
	m.mu.stats.FailingSince, m.mu.stats.LastError, m.mu.putFailing = time.Time{}, nil, false
}

func (m *Meter) Put(ctx context.Context, key string, data []byte) error {
	return m.call(ctx, OpPut, int64(len(data)), func(ctx context.Context) (int, error) {
		return len(data), m.store.Put(ctx, key, data)
	})
}

func (m *Meter) Get(ctx context.Context, key string, offset int64, into []byte) error {
	return m.call(ctx, OpGet, int64(len(into)), func(ctx context.Context) (int, error) {
		return len(into), m.store.Get(ctx, key, offset, into)
	})
}

func (m *Meter) GetAll(ctx context.Context, key string, maxBytes int64) (data []byte, err error) {
	err = m.call(ctx, OpGet, maxBytes, func(ctx context.Context) (int, error) {
		data, err = m.store.GetAll(ctx, key, maxBytes)
		return len(data), err
	})
	return data, err
}

func (m *Meter) Delete(ctx context.Context, keys []string) error {
	const bytesPerKey = 32 << 10 // some stores take a request for each key; this allows them an eighth of a second
	var undeleted UndeletedError
	for page := range slices.Chunk(keys, PageKeys) {
		err := m.call(ctx, OpDelete, int64(len(page))*bytesPerKey, func(ctx context.Context) (int, error) {
			return 0, m.store.Delete(ctx, page)
		})
		if left, ok := errors.AsType[*UndeletedError](err); ok {
			undeleted.Add(left.Cause, left.Keys...)
		} else if err != nil {
			return err
		}
	}
	return undeleted.OrNil()
}

func (m *Meter) Folders(ctx context.Context, prefix string) (names []string, err error) {
	err = m.call(ctx, OpList, 0, func(ctx context.Context) (int, error) {
		names, err = m.store.Folders(ctx, prefix)
		return 0, err
	})
	return names, err
}

// List counts a request for every PageKeys entries. The deadline is for each entry, and leaves out the caller's time.
func (m *Meter) List(caller context.Context, prefix string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		ctx, cancel := context.WithCancel(caller)
		defer cancel()
		timer := time.AfterFunc(callTimeMax, cancel)
		defer timer.Stop()
		began, waited, entries := time.Now(), time.Duration(0), 0
		for entry, err := range m.store.List(ctx, prefix) {
			timer.Stop()
			waited += time.Since(began)
			if err != nil {
				if ctx.Err() != nil && caller.Err() == nil {
					err = overdue(OpList, callTimeMax)
				}
				m.count(caller, OpList, 0, waited, err)
				yield(Entry{}, err)
				return
			}
			entries++
			if entries%PageKeys == 0 {
				m.count(caller, OpList, 0, waited, nil)
				waited = 0
			}
			more := yield(entry, nil)
			began = time.Now()
			if !more {
				break
			}
			timer.Reset(callTimeMax)
		}
		m.count(caller, OpList, 0, waited+time.Since(began), nil)
	}
}

func (m *Meter) call(caller context.Context, op Op, bytesMax int64, do func(context.Context) (bytes int, err error)) error {
	limit := callTimeMax + time.Duration(min(bytesMax/bytesPerSecondMin, int64(transferTimeMax/time.Second)))*time.Second
	ctx, cancel := context.WithTimeout(caller, limit)
	defer cancel()
	began := time.Now()
	bytes, err := do(ctx)
	if err != nil && ctx.Err() != nil && caller.Err() == nil {
		err = overdue(op, limit)
	}
	m.count(caller, op, bytes, time.Since(began), err)
	return err
}

func overdue(op Op, limit time.Duration) error {
	return fmt.Errorf("the object store has not answered a %s request within %s: %w", op, limit, context.DeadlineExceeded)
}

func (m *Meter) count(caller context.Context, op Op, bytes int, took time.Duration, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &m.mu.stats
	s.Ops[op].Requests++
	s.Ops[op].Time += took
	switch {
	case err == nil, errors.Is(err, ErrNotFound):
		if err == nil {
			s.Ops[op].Bytes += int64(bytes)
		}
		if op == OpPut || !m.mu.putFailing {
			m.recoverLocked()
		}
	case concernsOnlyObjects(err):
		s.Ops[op].Errors++
	case !errors.Is(caller.Err(), context.Canceled):
		s.Ops[op].Errors++
		m.forgetLocked()
		s.LastError, m.mu.putFailing, m.mu.failed = err, m.mu.putFailing || op == OpPut, time.Now()
		if s.FailingSince.IsZero() {
			s.FailingSince = time.Now().Add(-took)
		}
	}
}
