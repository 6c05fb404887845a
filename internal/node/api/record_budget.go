package api

import (
	"context"

	"github.com/chronik/chronik/internal/node/server"
)

const (
	// shareOfRoom is the divisor of its user's free memory that one response may take. A consumer that fetches and does not
	// read holds its response until its connection is closed. Each further one gets less, which leaves memory for those
	// that do read.
	shareOfRoom = 8
	// shareBytesMin is what one response may take, however little is free.
	shareBytesMin = 16 << 10
)

// recordBuffers holds the records of one Fetch or ShareFetch, and their reservation, until they are written to the
// connection. A fetch waits for the memory of its first partition, and takes more only if that needs no waiting. A response may
// always be smaller than requested, so no fetch waits while it holds memory.
type recordBuffers struct {
	memory  server.Reservation
	req     *server.Request
	buffers [][]byte
	spare   []byte // the unused end of the last buffer that tryBuffer has taken
	allowed int    // what is reserved for the read that is under way
	lacking int    // the size of a first batch for which grow has found no memory, or 0
}

// room returns what one response may hold now, in bytes.
func (m *recordBuffers) room() int { return int(max(m.memory.Room()/shareOfRoom, shareBytesMin)) }

// reserve reserves memory for a read of at most want bytes, and returns how many the read may take. Only the first read of
// a response waits for memory. The caller calls releaseUnused after the read.
func (m *recordBuffers) reserve(ctx context.Context, want int, first bool) (int, error) {
	m.allowed, m.lacking = 0, 0
	switch {
	case want <= 0:
		return 0, nil
	case first && m.memory.Held() == 0:
		if err := m.memory.Reserve(ctx, int64(want)); err != nil {
			return 0, err
		}
	case !m.memory.TryReserve(int64(want)):
		return 0, nil
	}
	m.allowed = want
	return want, nil
}

// awaitLacking waits for the memory of the batch that the first read has left out. That read can then be repeated.
func (m *recordBuffers) awaitLacking(ctx context.Context) error {
	want := max(m.lacking, m.allowed)
	m.release()
	_, err := m.reserve(ctx, want, true)
	return err
}

// releaseUnused returns the part of a reservation that a read did not use.
func (m *recordBuffers) releaseUnused(used int) {
	m.memory.Release(int64(max(m.allowed-used, 0)))
	m.allowed = 0
}

// grow is the Grow callback of partition.Read. Only a first batch can exceed the reservation (KIP-74).
func (m *recordBuffers) grow(buf []byte, n int) []byte {
	if size := len(buf) + n; size > m.allowed {
		if !m.memory.TryReserve(int64(size - m.allowed)) {
			m.lacking = size
			return nil
		}
		m.allowed = size
	}
	return append(m.newBuffer(len(buf)+n), buf...)
}

// newBuffer takes a buffer from the server's pool.
func (m *recordBuffers) newBuffer(n int) []byte {
	buffer := m.req.Buffer(n)
	m.buffers = append(m.buffers, buffer)
	return buffer
}

// tryBuffer reserves n bytes and returns an empty buffer for them, or nil if they are not free. Small ones share a pooled buffer.
func (m *recordBuffers) tryBuffer(n int) []byte {
	if !m.memory.TryReserve(int64(n)) {
		return nil
	}
	if cap(m.spare) < n {
		m.spare = m.newBuffer(max(n, shareBytesMin))
	}
	buffer := m.spare[:0:n]
	m.spare = m.spare[n:n]
	return buffer
}

func (m *recordBuffers) release() {
	m.memory.Release(m.memory.Held())
	for _, b := range m.buffers {
		m.req.Release(b)
	}
	clear(m.buffers)
	m.buffers, m.spare, m.allowed, m.lacking = m.buffers[:0], nil, 0, 0
}
