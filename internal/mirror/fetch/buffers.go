package fetch

import (
	"context"
	"math/bits"
	"sync"

	"golang.org/x/sync/semaphore"
)

const (
	// A buffer of size class n has a capacity of 2^n bytes.
	bufferClassMin = 16
	bufferClassMax = 28
	// bufferedBytesMax limits the memory that a node uses for Fetch responses. It therefore also limits the size of a
	// batch that can be mirrored.
	bufferedBytesMax = 1 << bufferClassMax
)

// bufferPool provides reusable buffers for Fetch responses, within a memory budget that all fetchers of a node share.
type bufferPool struct {
	budget *semaphore.Weighted
	pools  [bufferClassMax + 1]sync.Pool
}

func newBufferPool() *bufferPool { return &bufferPool{budget: semaphore.NewWeighted(bufferedBytesMax)} }

// get returns a buffer of length size, which must not exceed bufferedBytesMax. It blocks while the budget is used up.
// Buffers of the smallest class are exempt from the budget, so that a backlog does not delay fetchers that are caught
// up.
func (b *bufferPool) get(ctx context.Context, size int) (*[]byte, error) {
	class := max(bits.Len(uint(size-1)), bufferClassMin)
	if class > bufferClassMin {
		if err := b.budget.Acquire(ctx, 1<<class); err != nil {
			return nil, err
		}
	}
	buf, ok := b.pools[class].Get().(*[]byte)
	if !ok {
		buf = new(make([]byte, 1<<class))
	}
	*buf = (*buf)[:size]
	return buf, nil
}

// put returns a buffer to the pool.
func (b *bufferPool) put(buf *[]byte) {
	class := bits.Len(uint(cap(*buf) - 1))
	b.pools[class].Put(buf)
	if class > bufferClassMin {
		b.budget.Release(1 << class)
	}
}
