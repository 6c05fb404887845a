package scan

import (
	"sync"
	"time"

	"github.com/chronik/chronik/internal/platform/tokens"
)

const (
	// MiBPerSecond is a rate at which whole topics can be read without disturbing producers (see make operator).
	MiBPerSecond = 40
	// burst is how far reading may be ahead of its rate. A short read is not slowed at all.
	burst = 100 * time.Millisecond
)

// Budget is a token bucket. Readers that share one share their byte rate, and one CPU for decoding.
type Budget struct {
	mu     sync.Mutex
	bucket tokens.Bucket // has no rate, since each reader has its own
}

// spend charges the greater of cost and work, the time that a read has just taken. It returns how far the budget is overdrawn.
func (b *Budget) spend(now time.Time, cost, work time.Duration) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bucket.Credit = work // that time has passed already
	b.bucket.SpendTime(max(cost, work), now)
	return b.bucket.Delay(now)
}

// pace is how one reader spends a budget.
type pace struct {
	budget *Budget
	work   time.Duration // decoding time that has not been charged yet
	free   int           // bytes that are exempt from the rate
	ahead  bool          // the rate limit is the bottleneck, not the network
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

// fetchBytes returns the size to fetch. A producer may have to wait behind one response, so a rate-limited reader asks for less.
func (p *pace) fetchBytes() int32 {
	if p.ahead {
		return fetchBytesMax / 4
	}
	return fetchBytesMax
}

// Share makes the reader use a budget that other readers use too.
func (r *Reader) Share(b *Budget) { r.pace.budget = b }

// Hurry exempts the next bytes from the rate limit, and from the broker's own pacing of reads from disk.
func (r *Reader) Hurry(bytes int) { r.pace.free = bytes }
