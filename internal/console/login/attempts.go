package login

import (
	"net/netip"
	"sync"
	"time"
)

const (
	// failuresMax logins of one address may fail in a window.
	failuresMax = 10
	window      = time.Minute
	// addressesMax bounds the addresses of a window. Further ones wait for the next.
	addressesMax = 4096
)

// Attempts limits failed logins by address. It does not count by user, or anybody could lock an
// administrator out. The zero value is ready, and may be used concurrently.
type Attempts struct {
	mu    sync.Mutex
	since time.Time
	taken map[netip.Prefix]int
}

// Take counts a login before it is tried, so that many at once gain nothing.
func (a *Attempts) Take(from netip.Addr) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.since) >= window {
		a.since, a.taken = time.Now(), make(map[netip.Prefix]int)
	}
	n, known := a.taken[networkOf(from)]
	if n >= failuresMax || !known && len(a.taken) >= addressesMax {
		return false
	}
	a.taken[networkOf(from)]++
	return true
}

// GiveBack uncounts a login that has succeeded.
func (a *Attempts) GiveBack(from netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.taken[networkOf(from)] > 0 {
		a.taken[networkOf(from)]--
	}
}

// networkOf is what one machine has: an address of IPv4, or a /64 of IPv6.
func networkOf(address netip.Addr) netip.Prefix {
	network, _ := address.Prefix(min(address.BitLen(), 64)) // the length is within the address's
	return network
}
