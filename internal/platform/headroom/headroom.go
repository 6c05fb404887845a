// Package headroom decides how many connections fit into the memory that a process has left.
//
// A connection takes from 15 KiB to more than 100, depending on what its client has done. A fixed number would either refuse
// connections that fit, or let a flood fill the memory. So a listener always takes a number that fits whatever they do, and
// more for as long as the measured memory has room.
package headroom

import (
	"cmp"
	"slices"
)

const (
	// SocketBytes is about what the kernel takes for an idle socket. A container's limit includes it.
	SocketBytes = 4 << 10
	// connectionBytes is what a connection is expected to take until the next measurement.
	connectionBytes = 24 << 10
	// Connections are added up to fullPercent of the memory, and closed beyond shortPercent. The rest is for garbage, and for
	// what grows between two measurements.
	fullPercent, shortPercent = 70, 80
)

// Memory is a measurement of a process. UsedBytes is without garbage.
type Memory struct{ LimitBytes, UsedBytes int64 }

// Connections returns how many connections a listener may have, if so many were open at the measurement.
func (m Memory) Connections(open, least int) int {
	return max(open+int((m.LimitBytes/100*fullPercent-m.UsedBytes)/connectionBytes), least)
}

// IsShort reports whether a listener has to close what it has beyond Connections.
func (m Memory) IsShort() bool { return m.UsedBytes > m.LimitBytes/100*shortPercent }

// Surplus chooses n connections to close: those of the users who have the most. The connections are in the order in which
// their users would keep them.
func Surplus[C any, U comparable](connections []C, n int, userOf func(C) U) []C {
	type ranked struct {
		connection C
		rank       int // among those of its user
	}
	all, counts := make([]ranked, len(connections)), make(map[U]int)
	for i, c := range connections {
		u := userOf(c)
		counts[u]++
		all[i] = ranked{c, counts[u]}
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	var surplus []C
	for _, r := range all[len(all)-min(max(n, 0), len(all)):] {
		surplus = append(surplus, r.connection)
	}
	return surplus
}
