package storage

import "github.com/chronik/chronik/internal/kafka/model"

const (
	// A ring has ringBytesMin bytes, doubled up to ringSizes-1 times. The largest has room for a piece and one more append.
	ringBytesMin = 2 << 10
	ringSizes    = 7
	ringBytesMax = ringBytesMin << (ringSizes - 1)
	// ringMarks is how many appends a ring can find by their offsets. A reader that is further behind reads the file.
	ringMarks = 32
)

// ring is the memory of a write buffer. The byte at a position of the file is at that position modulo the size, which is a power of two.
type ring struct {
	bytes []byte
	// marks has the newest appends, each adjacent in the file to the one before. Number i of the marked ones is at i%ringMarks.
	marks  [ringMarks]mark
	marked int
}

// mark says at which position an append with the offsets [base, end) begins.
type mark struct {
	base, end model.Offset
	position  int64
}

// size returns the capacity in bytes; 0 for nil.
func (r *ring) size() int {
	if r == nil {
		return 0
	}
	return len(r.bytes)
}

// contiguous returns the bytes from a position on, up to another or to where the ring wraps.
func (r *ring) contiguous(from, to int64) []byte {
	rest := r.bytes[from&int64(len(r.bytes)-1):]
	return rest[:min(to-from, int64(len(rest)))]
}

func (r *ring) write(p []byte, position int64) {
	n := copy(r.contiguous(position, position+int64(len(p))), p)
	copy(r.bytes, p[n:])
}

func (r *ring) read(p []byte, position int64) {
	n := copy(p, r.contiguous(position, position+int64(len(p))))
	copy(p[n:], r.bytes)
}

// copyFrom takes the marks of a smaller ring, and its bytes in [from, to).
func (r *ring) copyFrom(old *ring, from, to int64) {
	r.marks, r.marked = old.marks, old.marked
	for from < to {
		piece := old.contiguous(from, to)
		r.write(piece, from)
		from += int64(len(piece))
	}
}

func (r *ring) addMark(m mark) {
	r.marks[r.marked%ringMarks] = m
	r.marked++
}

func (r *ring) mark(i int) *mark { return &r.marks[i%ringMarks] }

// findMark returns the number of the append that begins with an offset, if that is known.
func (r *ring) findMark(base model.Offset) (int, bool) {
	for i := r.marked - 1; i >= max(r.marked-ringMarks, 0) && r.mark(i).base >= base; i-- {
		if r.mark(i).base == base {
			return i, true
		}
	}
	return 0, false
}
