package api

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/node/server"
)

const (
	// shareOfFree is the divisor of the free memory that one response may take. A consumer that fetches and does not
	// read holds its response until its connection is closed. Each further one gets less, which leaves memory for those
	// that do read.
	shareOfFree = 8
	// shareBytesMin is what one response may take, however little is free.
	shareBytesMin = 16 << 10
)

// recordBudget bounds the bytes of records that have been read for responses and not yet written to the connection. A
// fetch waits for the memory of its first partition, and takes more only if that needs no waiting. A response may
// always be smaller than requested, so no fetch waits while it holds memory.
type recordBudget struct {
	limit int64
	free  *semaphore.Weighted
	used  atomic.Int64 // bytes acquired from free
}

func newRecordBudget(limitBytes int64) *recordBudget {
	return &recordBudget{limit: limitBytes, free: semaphore.NewWeighted(limitBytes)}
}

// share is what one response may hold now, in bytes.
func (m *recordBudget) share() int {
	return int(min(max((m.limit-m.used.Load())/shareOfFree, shareBytesMin), m.limit))
}

// acquire reserves n bytes, but at most the whole budget, and returns how many it has reserved. If they are not free,
// it waits if mayWait is set, and otherwise returns 0.
func (m *recordBudget) acquire(ctx context.Context, n int64, mayWait bool) (int64, error) {
	n = min(n, m.limit)
	if m.tryAcquire(n) {
		return n, nil
	}
	if !mayWait {
		return 0, nil
	}
	if err := m.free.Acquire(ctx, n); err != nil {
		return 0, err
	}
	m.used.Add(n)
	return n, nil
}

// tryAcquire reserves n bytes if they are free.
func (m *recordBudget) tryAcquire(n int64) bool {
	if !m.free.TryAcquire(n) {
		return false
	}
	m.used.Add(n)
	return true
}

func (m *recordBudget) release(n int64) {
	if n > 0 {
		m.used.Add(-n)
		m.free.Release(n)
	}
}

// recordBuffers holds the records of one Fetch or ShareFetch, and their reservation in the memory budget.
type recordBuffers struct {
	memory   *recordBudget
	req      *server.Request
	buffers  [][]byte
	spare    []byte // the unused end of the last buffer that tryBuffer has taken
	reserved int64
}

// reserve reserves memory for a read of at most want bytes. Only the first read of a response waits for memory.
func (m *recordBuffers) reserve(ctx context.Context, want int, first bool) (int, error) {
	if want <= 0 {
		return 0, nil
	}
	got, err := m.memory.acquire(ctx, int64(want), first && m.reserved == 0)
	m.reserved += got
	return int(got), err
}

// releaseUnused returns the part of a reservation that a read did not use. A single batch larger than the reservation
// is not counted; max.message.bytes bounds it.
func (m *recordBuffers) releaseUnused(budget, used int) {
	if spare := int64(budget - used); spare > 0 {
		m.memory.release(spare)
		m.reserved -= spare
	}
}

// grow is the Grow callback of partition.Read. It takes buffers from the server's pool.
func (m *recordBuffers) grow(buf []byte, n int) []byte {
	grown := append(m.req.Buffer(len(buf)+n), buf...)
	m.buffers = append(m.buffers, grown)
	return grown
}

// tryBuffer reserves n bytes and returns an empty buffer for them, or nil if they are not free. Small ones share a pooled buffer.
func (m *recordBuffers) tryBuffer(n int) []byte {
	if !m.memory.tryAcquire(int64(n)) {
		return nil
	}
	m.reserved += int64(n)
	if cap(m.spare) < n {
		m.spare = m.grow(nil, max(n, shareBytesMin))
	}
	buffer := m.spare[:0:n]
	m.spare = m.spare[n:n]
	return buffer
}

func (m *recordBuffers) release() {
	m.memory.release(m.reserved)
	for _, b := range m.buffers {
		m.req.Release(b)
	}
	clear(m.buffers)
	m.buffers, m.spare, m.reserved = m.buffers[:0], nil, 0
}
