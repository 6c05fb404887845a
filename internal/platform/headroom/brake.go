package headroom

import (
	"sync"
	"sync/atomic"
)

const (
	// What a connection may grow by when it is used: stacks and a request, and with TLS its buffer.
	plainGrowthBytes, tlsGrowthBytes = 64 << 10, 128 << 10
	// grownPercent is the part of the memory that connections may grow to before it is measured again.
	grownPercent = 85
	// growthBytesMin lets a few connections go on in each round, however short the memory is.
	growthBytesMin = 4 << 20
)

// Brake keeps connections from growing faster than the memory is measured. Thousands of idle ones that are used at the same
// moment would outrun the garbage collector, and fill the memory before any could be closed.
//
// It works in rounds. A connection's first read in a round counts as all that it may grow by. Once that has used up the free
// memory, further connections wait for a new measurement, which begins the next round. The zero value holds nobody back.
type Brake struct {
	// Measure collects the garbage, and calls Update. It must be set before the first Update.
	Measure func()

	freeBytes atomic.Int64 // 0: the brake is off
	rounds    atomic.Int64 // that have ended; changed under mu
	mu        sync.Mutex   // held during Measure
	usedBytes int64        // in this round; guarded by mu
}

// Update takes a measurement. Without connections that a listener could close, waiting would not help, and the brake is off.
func (b *Brake) Update(m Memory, hasSurplus bool) {
	free := max(m.LimitBytes/100*grownPercent-m.UsedBytes, growthBytesMin)
	if !hasSurplus {
		free = 0
	}
	b.freeBytes.Store(free)
}

// Ticket is one connection's state in a Brake. Only its reader uses it. The zero value never waits.
type Ticket struct {
	brake *Brake
	bytes int64
	round int64 // in which it was last counted, from 1
}

// Ticket returns the ticket of a new connection. b may be nil.
func (b *Brake) Ticket(hasTLS bool) Ticket {
	if hasTLS {
		return Ticket{brake: b, bytes: tlsGrowthBytes}
	}
	return Ticket{brake: b, bytes: plainGrowthBytes}
}

// AfterRead is called with the result of each read from the socket, and may wait.
func (t *Ticket) AfterRead(n int) {
	b := t.brake
	if n == 0 || b == nil || b.freeBytes.Load() == 0 || t.round > b.rounds.Load() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if free := b.freeBytes.Load(); free > 0 && b.usedBytes+t.bytes > free {
		b.Measure()
		b.usedBytes = 0
		b.rounds.Add(1)
	}
	b.usedBytes, t.round = b.usedBytes+t.bytes, b.rounds.Load()+1
}
