package tier

import (
	"math/bits"
	"sync"
)

// buffers recycles the memory of uploads and downloads. There are four sizes to each power of two. The collector frees
// what is not used again.
type buffers struct{ pools [4 * 64]sync.Pool }

// bufferClass returns the pool for n bytes, and the capacity of its buffers.
func bufferClass(n int) (class, capacity int) {
	n = max(n, 64) - 1
	shift := bits.Len(uint(n)) - 3
	return 4*shift + n>>shift&3, (n>>shift + 1) << shift
}

// get returns a buffer of length n with undefined content.
func (p *buffers) get(n int) []byte {
	class, capacity := bufferClass(n)
	if buf, ok := p.pools[class].Get().(*[]byte); ok {
		return (*buf)[:n]
	}
	return make([]byte, n, capacity)
}

// put recycles a buffer. That of a failed request must not be recycled: an HTTP transport may still use it.
func (p *buffers) put(buf []byte) {
	if class, capacity := bufferClass(cap(buf)); capacity == cap(buf) {
		p.pools[class].Put(&buf)
	}
}
