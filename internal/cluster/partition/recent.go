package partition

import (
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// A leader keeps a copy of its newest small appends in memory, and sends them to followers and to consumers at the tail from
// there. Reading a batch back from the file costs two system calls and a checksum for each reader, however small it is.
const (
	// recentBufferBytes is the size of the copies of all partitions of a node. Followers in sync get a batch within
	// milliseconds; those further behind are sent what is in the file.
	recentBufferBytes = 2 << 20
	// recentAppendBytesMax is the size of the largest append that is copied.
	recentAppendBytesMax = 16 << 10
	// recentAppendsMax is how many appends a partition remembers. If more are unsent, they share one read of the file.
	recentAppendsMax = 8
)

// recentBuffer is a ring buffer in which new bytes overwrite the oldest. A position counts all bytes before it, so it is
// never used twice. The lock is a leaf.
type recentBuffer struct {
	mu    sync.Mutex
	bytes []byte // allocated by the first put
	end   int64  // the position after the newest byte
}

// put copies b, which is not larger than the buffer, and returns its position.
func (r *recentBuffer) put(b []byte) (position int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes == nil {
		r.bytes = make([]byte, recentBufferBytes)
	}
	position = r.end
	n := copy(r.bytes[position%recentBufferBytes:], b)
	copy(r.bytes, b[n:])
	r.end += int64(len(b))
	return position
}

// appendTo appends the size bytes at a position to dst. ok is false if they have been overwritten.
func (r *recentBuffer) appendTo(dst []byte, position int64, size int) (_ []byte, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.end-position > recentBufferBytes {
		return dst, false
	}
	rest := r.bytes[position%recentBufferBytes:]
	n := min(size, len(rest))
	return append(append(dst, rest[:n]...), r.bytes[:size-n]...), true
}

// recentAppend says where the recentBuffer has the batches with the offsets [base, end).
type recentAppend struct {
	base, end model.Offset
	position  int64
	size      int // 0 if the entry is unused
}

// recentAppends has a partition's newest appends, not necessarily in order or without gaps. The zero value is empty.
type recentAppends struct {
	entries [recentAppendsMax]recentAppend
	next    int // the entry to replace next
}

// add remembers batches that the log has at the offsets [base, end), unless they are large.
func (a *recentAppends) add(buffer *recentBuffer, batches []byte, base, end model.Offset) {
	if len(batches) > recentAppendBytesMax {
		return
	}
	a.entries[a.next] = recentAppend{base: base, end: end, position: buffer.put(batches), size: len(batches)}
	a.next = (a.next + 1) % recentAppendsMax
}

// read appends the batches from an offset on to the empty dst, until one is missing or there are bytesMax. It returns
// them, and their end.
func (a *recentAppends) read(buffer *recentBuffer, dst []byte, from model.Offset, bytesMax int) (_ []byte, end model.Offset) {
	end = from
	for i := range recentAppendsMax {
		e := &a.entries[(a.next+i)%recentAppendsMax]
		if e.size == 0 || e.base != end {
			continue
		}
		if len(dst) > 0 && len(dst)+e.size > bytesMax {
			break
		}
		var ok bool
		dst, ok = buffer.appendTo(dst, e.position, e.size)
		if !ok {
			break
		}
		end = e.end
	}
	return dst, end
}

// size returns the bytes of the batches in [from, to), or 0 unless read would find exactly those.
func (a *recentAppends) size(from, to model.Offset) (bytes int) {
	for i := range recentAppendsMax {
		if e := &a.entries[(a.next+i)%recentAppendsMax]; e.size > 0 && e.base == from {
			if from, bytes = e.end, bytes+e.size; from == to {
				return bytes
			}
		}
	}
	return 0
}

// ReadRecent is Read for a consumer at the tail, without a system call. It returns all that the consumer may read, in the memory
// that buffer gives for so many bytes. If it returns false, as it does if buffer returns nil, the caller uses Read.
func (p *Partition) ReadRecent(r Read, buffer func(bytes int) []byte) (ReadResult, bool) {
	result, bound, err := p.prepareRead(r)
	if err != nil || bound == r.From {
		return result, err == nil // there is nothing to read, and Read would say the same
	}
	if r.From < result.LocalStart {
		return result, false
	}
	p.mu.Lock()
	recent := p.mu.recent
	p.mu.Unlock()
	size := recent.size(r.From, bound)
	if size == 0 || size > r.MaxBytes {
		return result, false
	}
	aborted, valid := p.log().ValidateCopy(storage.Read{From: r.From, To: bound, Committed: r.Isolation == ReadCommitted})
	if !valid {
		return result, false
	}
	dst := buffer(size)
	if dst == nil {
		return result, false
	}
	batches, end := recent.read(&p.set.recent, dst, r.From, size)
	result.Batches, result.Aborted = batches, aborted
	return result, end == bound
}
