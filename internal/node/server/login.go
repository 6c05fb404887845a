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
	s := r.conn.server
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeUnauthenticatedLocked(r.conn)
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

// evictUnauthenticatedLocked makes room for a new connection by closing the oldest one that has not authenticated yet.
// It returns false if the listener, or with "" the server, has none.
func (s *Server) evictUnauthenticatedLocked(listener string) bool {
	oldest := s.mu.unauthenticated.Front()
	for oldest != nil && listener != "" && oldest.Value.(*conn).listener.Name != listener {
		oldest = oldest.Next()
	}
	if oldest == nil {
		return false
	}
	c := oldest.Value.(*conn)
	s.removeUnauthenticatedLocked(c)
	c.fail(&endError{ClosedNoLogin, errors.New("a newer connection has taken its place")})
	return true
}

func (s *Server) removeUnauthenticatedLocked(c *conn) {
	if c.loginQueue != nil {
		s.mu.unauthenticated.Remove(c.loginQueue)
		c.loginQueue = nil
	}
}
