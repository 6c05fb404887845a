package scan

import "time"

const (
	// MiBPerSecond is a rate for reading whole topics beside producers (docs/performance.md).
	MiBPerSecond = 40
	// burst is how far reading may be ahead of its rate. A short read is not slowed at all.
	burst = 100 * time.Millisecond
)

// pace is a token bucket.
type pace struct {
	due   time.Time // when all bytes so far are paid for
	free  int       // bytes that cost nothing
	ahead bool      // the rate limits reading, and not the network
}

// spend returns how long to wait after some bytes were read.
func (p *pace) spend(now time.Time, bytes int, bytesPerSecond int64) time.Duration {
	if bytesPerSecond <= 0 {
		return 0
	}
	bytes, p.free = max(0, bytes-p.free), max(0, p.free-bytes)
	if p.due.Before(now) {
		p.due = now
	}
	p.due = p.due.Add(time.Duration(bytes) * time.Second / time.Duration(bytesPerSecond))
	p.ahead = p.due.Sub(now) > burst/2
	return max(0, p.due.Sub(now)-burst)
}

// fetchBytes is how much to ask for. A producer may wait behind one answer, so a reader with time
// to spare asks for less.
func (p *pace) fetchBytes() int32 {
	if p.ahead {
		return fetchBytesMax / 4
	}
	return fetchBytesMax
}

// Hurry exempts the next bytes from the rate.
func (r *Reader) Hurry(bytes int) { r.pace.free = bytes }
