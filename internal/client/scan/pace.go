package scan

import (
	"sync"
	"time"
)

const (
	// MiBPerSecond is a rate for reading whole topics beside producers (docs/performance.md).
	MiBPerSecond = 40
	// burst is how far reading may be ahead of its rate. A short read is not slowed at all.
	burst = 100 * time.Millisecond
)

// Budget is a token bucket. Readers that share one share their rate, and one processor.
type Budget struct {
	mu  sync.Mutex
	due time.Time // when all reading so far is paid for
}

// spend pays for reading that has just taken the time of work, and returns the debt.
func (b *Budget) spend(now time.Time, cost, work time.Duration) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if began := now.Add(-work); b.due.Before(began) {
		b.due = began
	}
	b.due = b.due.Add(max(cost, work))
	return b.due.Sub(now)
}

// pace is how one reader spends a budget.
type pace struct {
	budget *Budget
	work   time.Duration // of decoding, not yet paid for
	free   int           // bytes that cost nothing
	ahead  bool          // the rate limits reading, and not the network
}

// spend returns how long to wait after some bytes were read.
func (p *pace) spend(now time.Time, bytes int, bytesPerSecond int64) time.Duration {
	if bytesPerSecond <= 0 {
		return 0
	}
	bytes, p.free = max(0, bytes-p.free), max(0, p.free-bytes)
	if p.budget == nil {
		p.budget = new(Budget)
	}
	debt := p.budget.spend(now, time.Duration(bytes)*time.Second/time.Duration(bytesPerSecond), p.work)
	p.ahead, p.work = debt > burst/2, 0
	return max(0, debt-burst)
}

// fetchBytes is how much to ask for. A producer may wait behind one answer, so a reader with time
// to spare asks for less.
func (p *pace) fetchBytes() int32 {
	if p.ahead {
		return fetchBytesMax / 4
	}
	return fetchBytesMax
}

// Share has the reader spend a budget that others spend too.
func (r *Reader) Share(b *Budget) { r.pace.budget = b }

// Hurry exempts the next bytes from the rate, and from the pauses of a broker that reads them from its disk.
func (r *Reader) Hurry(bytes int) { r.pace.free = bytes }
