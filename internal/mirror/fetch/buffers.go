package fetch

import (
	"context"
	"math/bits"
	"sync"

	"golang.org/x/sync/semaphore"
)

const (
	// bufferClassMin and bufferClassMax are the logarithms of the smallest and the largest buffer.
	bufferClassMin, bufferClassMax = 16, 28
	// bufferedBytesMax limits the responses that a node holds at a time, and so the size of a batch.
	bufferedBytesMax = 1 << bufferClassMax
)

// buffers lends the memory for fetch responses, in powers of two.
type buffers struct {
	room  *semaphore.Weighted
	pools [bufferClassMax + 1]sync.Pool
}

func newBuffers() *buffers { return &buffers{room: semaphore.NewWeighted(bufferedBytesMax)} }

// get returns a buffer of at most bufferedBytesMax. The smallest never waits, so that a backlog does not delay other partitions.
func (b *buffers) get(ctx context.Context, size int) (*[]byte, error) {
	class := max(bits.Len(uint(size-1)), bufferClassMin)
	if class > bufferClassMin {
		if err := b.room.Acquire(ctx, 1<<class); err != nil {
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

func (b *buffers) put(buf *[]byte) {
	class := bits.Len(uint(cap(*buf) - 1))
	b.pools[class].Put(buf)
	if class > bufferClassMin {
		b.room.Release(1 << class)
	}
}
