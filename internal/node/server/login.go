package server

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

// loginFramesMax is how many frames a client may send before it has authenticated. SCRAM takes
// five, with ApiVersions asked twice.
const loginFramesMax = 8

// smallLoginBytesMax is the largest frame before authentication that never waits for memory. OAuth tokens fit.
const smallLoginBytesMax = 16 << 10

// login is the state of a connection's SASL authentication. Only the reader uses it.
type login struct {
	timer    *time.Timer // ends the connection after Limits.LoginMax
	frames   int
	bare     bool // the next frame has no header
	rejected *endError
}

// startLoginTimer closes the connection unless the client authenticates within Limits.LoginMax.
func (c *conn) startLoginTimer() {
	limit := c.server.limits.LoginMax
	c.login.timer = time.AfterFunc(limit, func() {
		c.fail(&endError{ClosedNoLogin, fmt.Errorf("no authentication within %v", limit)})
	})
}

// checkLoginFrame bounds a frame of a client that has not authenticated.
func (c *conn) checkLoginFrame(size int) *endError {
	if limit := c.server.limits.FirstFrameBytesMax; size > limit {
		return &endError{ClosedTooLarge, fmt.Errorf("a frame of %d bytes before authentication exceeds the limit of %d "+
			"(sasl.server.max.receive.size)", size, limit)}
	}
	c.login.frames++
	if c.login.frames > loginFramesMax {
		return &endError{ClosedNoLogin, fmt.Errorf("no authentication within %d requests", loginFramesMax)}
	}
	return nil
}

// ExpectBareToken says that the next frame is a token of SASL, as after SaslHandshake v0. Only
// Start may call it.
func (r *Request) ExpectBareToken() { r.conn.login.bare = true }

// Authenticate sets the principal and the claim of the connection's later requests. Only Start may call it.
func (r *Request) Authenticate(p model.Principal, claim acl.Claim, mechanism string, byToken bool) {
	if timer := r.conn.login.timer; timer != nil { // a listener without SASL has none
		timer.Stop()
	}
	r.conn.becomeAuthenticated(p, claim, mechanism, byToken)
}

// Reject ends the connection after this request's response. The response is held back until
// Limits.FailedAuthenticationDelay has passed since the request came, so that all failures take
// the same time. Only Start may call it.
func (r *Request) Reject(why error) {
	r.conn.listener.failedLogins.Add(1)
	r.conn.login.rejected = &endError{ClosedLoginFailed, why}
}

// ErrNoLogin is wrapped in the error of a Start whose client has not authenticated, or whose session has expired.
var ErrNoLogin = errors.New("the client has to authenticate")

// becomeAuthenticated replaces the ConnInfo: requests in flight keep the old one.
func (c *conn) becomeAuthenticated(p model.Principal, claim acl.Claim, mechanism string, byToken bool) {
	info := *c.info
	info.Principal, info.Claim, info.Authenticated, info.ByToken, info.Mechanism = p, claim, true, byToken, mechanism
	c.state, c.info = stateIdentified, &info
	c.listener.logins.Add(1)
}

// How long a connection is safe from newer ones before it has logged in: if nothing of it has arrived, and otherwise.
const (
	silentGrace = 100 * time.Millisecond
	loginGrace  = time.Second
	// roomCheckInterval is how often a connection that waits for the end of such a time looks again.
	roomCheckInterval = 10 * time.Millisecond
	// addressRoomFactor is how many times Server.roomForLogins an address may have of connections that are still safe.
	addressRoomFactor = 16
)

// room says whether a new connection can be accepted.
type room uint8

const (
	noRoom room = iota
	roomLater
	roomNow
)

// evictUnauthenticatedLocked makes room in a scope by closing the oldest connection that has had its time to log in. Without
// that time, clients that connect in a loop would keep everybody from logging in. The listener must not wait for the sake of
// one address, which gets more room instead.
func (s *Server) evictUnauthenticatedLocked(in scope) room {
	if s.countsLocked(in).unknown == 0 {
		return noRoom
	}
	now := time.Now()
	for e := s.mu.unauthenticated.Front(); e != nil; e = e.Next() {
		c := e.Value.(*conn)
		age := now.Sub(c.registered)
		if in.has(c) && (age >= loginGrace || !c.heard.Load() && age >= silentGrace) {
			s.uncountLocked(c)
			c.fail(&endError{ClosedNoLogin, fmt.Errorf("%w: a newer connection has taken its place", ErrReset)})
			return roomNow
		}
	}
	switch {
	case !in.ip.IsValid():
		return roomLater
	case s.countsLocked(in).unknown < addressRoomFactor*s.roomForLogins():
		return roomNow
	}
	return noRoom
}
