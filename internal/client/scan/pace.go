package scan

import "time"

// burst is how far reading may be ahead of its rate. A short read is not slowed at all.
const burst = 2 * time.Second

// pace is a token bucket.
type pace struct {
	due time.Time // when all bytes so far are paid for
}

// spend returns how long to wait after some bytes were read.
func (p *pace) spend(now time.Time, bytes int, bytesPerSecond int64) time.Duration {
	if bytesPerSecond <= 0 {
		return 0
	}
	if p.due.Before(now) {
		p.due = now
	}
	p.due = p.due.Add(time.Duration(bytes) * time.Second / time.Duration(bytesPerSecond))
	return max(0, p.due.Sub(now)-burst)
}
