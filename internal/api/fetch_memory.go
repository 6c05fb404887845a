package api

import (
	"context"

	"github.com/chronik/chronik/internal/server"
)

// heldRecords is the memory that the records of one Fetch or ShareFetch are in, and its part of the
// budget for responses.
type heldRecords struct {
	memory   *responseMemory
	req      *server.Request
	buffers  [][]byte
	reserved int64
}

// reserve takes memory for a read of at most want bytes. Only a first read waits for it.
func (m *heldRecords) reserve(ctx context.Context, want int, first bool) (int, error) {
	if want <= 0 {
		return 0, nil
	}
	got, err := m.memory.take(ctx, int64(want), first && m.reserved == 0)
	m.reserved += got
	return int(got), err
}

// settle gives back what a read did not use. A single batch above the budget is
// not counted: max.message.bytes bounds it.
func (m *heldRecords) settle(budget, used int) {
	if spare := int64(budget - used); spare > 0 {
		m.memory.give(spare)
		m.reserved -= spare
	}
}

// grow is partition.Read's.
func (m *heldRecords) grow(buf []byte, n int) []byte {
	grown := append(m.req.Buffer(len(buf)+n), buf...)
	m.buffers = append(m.buffers, grown)
	return grown
}

func (m *heldRecords) release() {
	m.memory.give(m.reserved)
	for _, b := range m.buffers {
		m.req.Release(b)
	}
	m.buffers, m.reserved = m.buffers[:0], 0
}
