package fetch

import (
	"sync"
	"time"
)

const (
	// responseBytesMax is what a fetch asks for. With its headers the response fits a buffer of 16 MiB.
	responseBytesMax = 15 << 20
	responseBytesMin = 16 << 10
	// paceCredit is how much idle time a link may make up for, so that round trips do not lower the rate.
	paceCredit = 250 * time.Millisecond
)

// pace holds a link's lanes to the node's share of the mirror's rate.
type pace struct {
	mu   sync.Mutex // a leaf
	rate float64    // bytes a second; 0 is unlimited
	paid time.Time  // when all that was fetched is paid for
}

// setRate takes the share of a rate that some of all partitions have.
func (p *pace) setRate(rate int64, some, all int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rate = float64(rate) * float64(some) / float64(all)
}

// allowance returns when the next fetch may be sent, and how many bytes it may ask for.
func (p *pace) allowance() (from time.Time, bytes int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rate == 0 {
		return time.Time{}, responseBytesMax
	}
	return p.paid, int32(min(max(p.rate/lanesMax, responseBytesMin), responseBytesMax))
}

func (p *pace) spend(bytes int, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.rate > 0 && bytes > 0 {
		seconds := min(float64(bytes)/p.rate, (24 * time.Hour).Seconds())
		p.paid = later(p.paid, now.Add(-paceCredit)).Add(time.Duration(seconds * float64(time.Second)))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
