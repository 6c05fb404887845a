package server

import (
	"cmp"
	"errors"
	"slices"

	"github.com/chronik/chronik/internal/platform/headroom"
)

// busyConnectionBytes is about the most that a connection takes outside the budgets.
const busyConnectionBytes = 128 << 10

var errMemoryNeeded = errors.New("the node is short of memory, and this user has the most connections")

// connectionsMin returns how many connections are taken however much memory is in use, or 0 if the memory is unknown.
func (l *Limits) connectionsMin() int { return int(l.MemoryBytes / busyConnectionBytes) }

// FitConnections limits the connections by a measurement of the memory. If that is short, it closes those that are too many.
// Connections for which an operator has set a limit are exempt. It reports whether a later call could close any.
func (s *Server) FitConnections(m headroom.Memory) (hasSurplus bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, least := s.countsLocked(scope{}), s.limits.connectionsMin()
	open := n.admitted + n.unknown
	s.mu.connectionsForMemory = m.Connections(open, least)
	surplus := -least
	for in, n := range s.mu.scopes {
		if in.listener != "" && !s.mu.gate.isLimitSet(in.listener) {
			surplus += n.admitted + n.unknown
		}
	}
	excess := min(open-s.mu.connectionsForMemory, surplus)
	if excess <= 0 || !m.IsShort() {
		return surplus > 0
	}
	var all []lastUse
	for c := range s.mu.conns {
		if c.counted && !s.mu.gate.isLimitSet(c.listener.Name) {
			all = append(all, lastUse{c, c.idleSince()})
		}
	}
	slices.SortFunc(all, func(a, b lastUse) int { return cmp.Compare(b.since, a.since) })
	for _, c := range headroom.Surplus(all, excess, func(c lastUse) *user { return c.user.Load() }) {
		s.uncountLocked(c.conn)
		c.fail(&endError{RefusedMemory, errMemoryNeeded})
	}
	return surplus > excess
}
