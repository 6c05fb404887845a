package server

import (
	"math"
	"net/netip"
)

// scope is a set of connections that has a limit: those of an address, those of a listener, or else all.
type scope struct {
	ip       netip.Addr
	listener string
}

// scopesOf returns the scopes that a connection is in, the narrowest first: room in one is also room in the last.
func scopesOf(c *conn) []scope {
	all := []scope{{ip: c.ip}, {listener: c.listener.Name}, {}}
	if !c.ip.IsValid() {
		return all[1:]
	}
	return all
}

func (in scope) has(c *conn) bool {
	return in == scope{} || in.ip.IsValid() && in.ip == c.ip || in.listener == c.listener.Name
}

// counts are the connections of a scope.
type counts struct {
	unknown  int           // have no user yet
	admitted int           // have one
	users    map[*user]int // the same, by user; no zero entries
}

func (s *Server) countsLocked(in scope) counts { return s.mu.scopes[in] }

// limitLocked returns how many connections with a user a scope may have, and the reason for refusing one more of a listener.
func (s *Server) limitLocked(in scope, l *listener) (int, CloseReason) {
	g := &s.mu.gate
	switch {
	case in.ip.IsValid():
		if most, ok := g.ConnectionsPerIPOverrides[in.ip]; ok {
			return most, RefusedPerIP
		}
		return g.ConnectionsPerIPMax, RefusedPerIP
	case in.listener != "":
		if most := g.Listeners[in.listener].ConnectionsMax; most > 0 {
			return most, RefusedConnections
		}
		return math.MaxInt32, RefusedConnections
	}
	most, reason := g.ConnectionsMax, RefusedConnections
	if n := s.mu.connectionsForMemory; n > 0 && !g.isLimitSet(l.Name) {
		most, reason = n, RefusedMemory
	}
	if n := s.connectionsForFiles() - s.roomForLogins(); n < most {
		most, reason = n, RefusedFiles
	}
	return most, reason
}

func (s *Server) connectionsForFiles() int {
	if s.limits.ConnectionsForFiles == nil {
		return math.MaxInt
	}
	return s.limits.ConnectionsForFiles()
}

// roomForLogins is how many connections a full scope accepts to learn their users.
func (s *Server) roomForLogins() int {
	const share, least, most = 8, 2, 64
	if !s.admitsLater {
		return 0
	}
	return min(max(s.connectionsForFiles()/share, least), most)
}

// hasRoomLocked reports whether a scope takes another connection that has no user yet. Such connections may fill the places
// that connections with a user have left free, and roomForLogins more. For example, with a limit of 100, 98 admitted connections
// and room for 8 logins, 10 connections may be logging in. Without those extra places, a full node could not learn that a
// newcomer has a better claim than an idle connection.
func (s *Server) hasRoomLocked(in scope, l *listener) (bool, CloseReason) {
	most, reason := s.limitLocked(in, l)
	if !s.admitsLater && reason.isShortage() {
		return true, reason // admitUser follows at once, and may find an idle connection to close
	}
	n := s.countsLocked(in)
	free := max(most-n.admitted, 0)
	return most > 0 && n.unknown-s.roomForLogins() < free, reason // subtracted, since free may be the greatest int
}

// countLocked adds a connection to its scopes, and to its user if it has one.
func (s *Server) countLocked(c *conn) {
	c.counted = true
	if !c.hasUser {
		c.loginQueue = s.mu.unauthenticated.PushBack(c)
	}
	s.addLocked(c, 1)
}

// uncountLocked undoes countLocked, unless that has been done.
func (s *Server) uncountLocked(c *conn) {
	if !c.counted {
		return
	}
	c.counted = false
	if c.loginQueue != nil {
		s.mu.unauthenticated.Remove(c.loginQueue)
		c.loginQueue = nil
	}
	s.addLocked(c, -1)
}

func (s *Server) addLocked(c *conn, delta int) {
	u := c.user.Load()
	if c.hasUser {
		u.connections += delta
		s.mu.users[u.userKey] = u
		if u.connections == 0 {
			delete(s.mu.users, u.userKey)
		}
	}
	for _, in := range scopesOf(c) {
		n := s.mu.scopes[in]
		if c.hasUser {
			if n.users == nil {
				n.users = make(map[*user]int)
			}
			n.admitted += delta
			n.users[u] += delta
			if n.users[u] == 0 {
				delete(n.users, u)
			}
		} else {
			n.unknown += delta
		}
		s.mu.scopes[in] = n
		if n.unknown+n.admitted == 0 {
			delete(s.mu.scopes, in)
		}
	}
}
