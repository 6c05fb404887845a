package login

import (
	"cmp"
	"net/netip"
	"sync"
	"time"
)

const (
	// failuresMax is how many logins from one address may fail within a window.
	failuresMax = 10
	window      = time.Minute
	// addressesMax bounds the addresses with failures in a window. Further ones wait for the next.
	addressesMax = 4096
)

// Attempts limits failed logins by address. It does not count by user, or anybody could lock an
// administrator out. The zero value is ready, and may be used concurrently.
type Attempts struct {
	// FailuresMax replaces failuresMax, unless it is 0.
	FailuresMax int

	mu    sync.Mutex
	since time.Time
	taken map[netip.Prefix]int
}

// Take reports whether an address may try to log in. It counts the attempt in advance, so that concurrent attempts gain nothing.
func (a *Attempts) Take(from netip.Addr) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.since) >= window {
		a.since, a.taken = time.Now(), make(map[netip.Prefix]int)
	}
	n, known := a.taken[networkOf(from)]
	if n >= cmp.Or(a.FailuresMax, failuresMax) || !known && len(a.taken) >= addressesMax {
		return false
	}
	a.taken[networkOf(from)]++
	return true
}

// GiveBack refunds the attempt of a login that has succeeded.
func (a *Attempts) GiveBack(from netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if network := networkOf(from); a.taken[network] > 1 {
		a.taken[network]--
	} else {
		delete(a.taken, network) // or many clients with right passwords would fill the window
	}
}

// networkOf returns the unit that is rate-limited: an IPv4 address, or an IPv6 /64.
func networkOf(address netip.Addr) netip.Prefix {
	network, _ := address.Prefix(min(address.BitLen(), 64)) // cannot fail, since the length fits the address
	return network
}
