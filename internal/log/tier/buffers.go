package tier

import (
	"math/bits"
	"sync"
)

// buffers pools the buffers of uploads and downloads, in four size classes for each power of two. The garbage collector
// frees buffers that are not reused.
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

// put returns a buffer to its pool. Do not pass the buffer of a failed request: the HTTP transport may still use it.
func (p *buffers) put(buf []byte) {
	if class, capacity := bufferClass(cap(buf)); capacity == cap(buf) {
		p.pools[class].Put(&buf)
	}
}
