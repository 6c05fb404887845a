package server

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// administratorBonus is how many of an administrator's connections do not count when users are compared.
const administratorBonus = 16

// replacedIdleMin is how long a connection is safe from newer ones of its own user. It is longer than the pause between the
// heartbeats of a classic group, so that clients who work do not take turns to disconnect each other.
const replacedIdleMin = 4 * time.Second

// userKey identifies a user. ACLs can make a principal an administrator at some addresses only.
type userKey struct {
	principal     model.Principal
	administrator bool
}

// user is what all connections of one user have in common.
type user struct {
	userKey
	connections   int // guarded by Server.mu
	accounts      [usesEnd]account
	stallsChecked atomic.Int64 // by disconnectStalledConsumers; Unix nanoseconds
}

// admitIfChanged calls admitUser if the connection has learned its principal, or another address.
func (c *conn) admitIfChanged() *endError {
	if c.info == c.admitted || c.state == stateAuthenticating {
		return nil
	}
	return c.admitUser()
}

// admitUser counts the connection for the principal and the address that it now has. At a limit it takes the place of a
// connection of the user who has the most, or in a shortage that of an idle one of its own user. Otherwise it is refused.
// Only the reader calls it, or openConn before there is one.
func (c *conn) admitUser() *endError {
	s := c.server
	c.admitted = c.info
	key := userKey{c.info.Principal, s.limits.IsAdministrator != nil && s.limits.IsAdministrator(c.info)}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !c.counted || c.hasUser && c.user.Load().userKey == key { // it was evicted, or has authenticated again
		return nil
	}
	u := s.mu.users[key]
	if u == nil {
		u = &user{userKey: key}
	}
	s.uncountLocked(c)
	for _, in := range scopesOf(c) {
		most, reason := s.limitLocked(in, c.listener)
		if s.countsLocked(in).admitted < most || s.evictForLocked(u, in) || reason.isShortage() && s.replaceIdleLocked(u) {
			continue
		}
		return &endError{reason, fmt.Errorf("%w: %s has too many connections", ErrReset, key.principal)}
	}
	c.user.Store(u)
	c.hasUser = true
	s.countLocked(c)
	return nil
}

// evictForLocked closes a connection of the user who has the most in a scope, unless u would then have more than that one.
// An administrator is never refused, and then replaces one of its own: applications may hold all of them under its name.
// It prefers a connection without a request in flight, and then the least recently used.
func (s *Server) evictForLocked(u *user, in scope) bool {
	users := s.countsLocked(in).users
	weight := func(of *user) int {
		if of.administrator {
			return users[of] - administratorBonus
		}
		return users[of]
	}
	var largest *user
	for other := range users {
		if largest == nil || weight(other) > weight(largest) {
			largest = other
		}
	}
	switch {
	case largest == nil:
		return false
	case weight(largest) > weight(u)+1:
	case !u.administrator:
		return false
	case users[u] > 0:
		largest = u
	}
	victim := s.idlestLocked(largest, in)
	s.uncountLocked(victim)
	victim.fail(&endError{ClosedForOtherUser, fmt.Errorf("%s has its share of the connections, and %s needs one",
		largest.principal, u.principal)})
	return true
}

// replaceIdleLocked closes the connection of u that has been idle for longest, if that is replacedIdleMin or more. Its client
// connects again when it needs to, as after Limits.IdleMax. Without logins, this is how an operator gets into a full node.
func (s *Server) replaceIdleLocked(u *user) bool {
	victim := s.idlestLocked(u, scope{})
	if victim == nil || victim.idleSince() > time.Now().Add(-replacedIdleMin).UnixNano() {
		return false
	}
	s.uncountLocked(victim)
	victim.fail(&endError{ClosedForNewer, errors.New("the node has no room for more: see max.connections and ulimit -n")})
	return true
}

// idlestLocked returns the connection of a user in a scope that is closed first, or nil.
func (s *Server) idlestLocked(u *user, in scope) (idlest *conn) {
	for c := range s.mu.conns {
		if c.counted && c.hasUser && c.user.Load() == u && in.has(c) && (idlest == nil || c.isIdlerThan(idlest)) {
			idlest = c
		}
	}
	return idlest
}

func (c *conn) isIdlerThan(other *conn) bool {
	if idle := c.unanswered.Load() == 0; idle != (other.unanswered.Load() == 0) {
		return idle
	}
	return c.lastWrite.Load() < other.lastWrite.Load()
}
