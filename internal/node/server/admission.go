package server

import (
	"math"
	"net/netip"
	"time"
)

// Admission holds the limits on new connections. Those that have yet to log in may exceed them by Server.roomForLogins.
// Its maps must not be changed once the server has it.
type Admission struct {
	// ConnectionsMax bounds the connections of all listeners (max.connections). With math.MaxInt32 the memory does.
	ConnectionsMax int
	// ConnectionsPerIPMax bounds those of one address (max.connections.per.ip), and ConnectionsPerIPOverrides those of
	// particular ones (max.connections.per.ip.overrides).
	ConnectionsPerIPMax       int
	ConnectionsPerIPOverrides map[netip.Addr]int
	// CreationRate bounds the connections that are accepted in a second (max.connection.creation.rate); 0 means no limit.
	CreationRate int
	// Listeners has further limits, by listener name.
	Listeners map[string]ListenerAdmission
}

// ListenerAdmission holds the limits of one listener; 0 means no limit.
type ListenerAdmission struct{ ConnectionsMax, CreationRate int }

// isLimitSet reports whether an operator has said how many connections a listener may have. The memory then sets no limit.
func (a *Admission) isLimitSet(listener string) bool {
	own := a.Listeners[listener].ConnectionsMax
	return a.ConnectionsMax < math.MaxInt32 || own > 0 && own < math.MaxInt32
}

// gate is an Admission with what it counts. Server.mu guards it.
type gate struct {
	Admission
	// paidUntil is when the connections so far would have been accepted at the exact rate: by listener name, and for all under "".
	paidUntil map[string]time.Time
}

func newGate(a Admission) gate {
	return gate{Admission: a, paidUntil: make(map[string]time.Time)}
}

// SetAdmission replaces the limits on new connections. Open connections stay, as in Kafka.
func (s *Server) SetAdmission(a Admission) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.gate.Admission = a
}

// creationDelay counts a new connection of a listener, and returns how long it has to wait.
func (s *Server) creationDelay(listener string, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := &s.mu.gate
	return max(g.charge("", g.CreationRate, now), g.charge(listener, g.Listeners[listener].CreationRate, now))
}

// charge counts a connection against a rate, of which one second can be saved up.
func (g *gate) charge(account string, rate int, now time.Time) time.Duration {
	if rate <= 0 || rate == math.MaxInt32 {
		return 0
	}
	paid := g.paidUntil[account]
	if earliest := now.Add(-time.Second); paid.Before(earliest) {
		paid = earliest
	}
	g.paidUntil[account] = paid.Add(time.Second / time.Duration(rate))
	return max(g.paidUntil[account].Sub(now), 0)
}
