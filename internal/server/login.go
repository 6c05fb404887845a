package server

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/model"
)

// loginFramesMax is how many frames a client may send before it has authenticated. SCRAM takes
// five, with ApiVersions asked twice.
const loginFramesMax = 8

// smallLoginBytesMax is the largest such frame that never waits for memory. OAuth tokens fit.
const smallLoginBytesMax = 16 << 10

// login is how far a connection of a SASL listener has come. It is the reader's own.
type login struct {
	late     *time.Timer // ends the connection after Limits.LoginMax
	frames   int
	bare     bool // the next frame has no header
	rejected *endError
}

// awaitLogin gives the client a time to authenticate in.
func (c *conn) awaitLogin() {
	limit := c.server.limits.LoginMax
	c.login.late = time.AfterFunc(limit, func() {
		c.fail(&endError{ClosedNoLogin, fmt.Errorf("no authentication within %v", limit)})
	})
}

// checkLoginFrame bounds a frame of a client that has not authenticated.
func (c *conn) checkLoginFrame(size int) *endError {
	if limit := c.server.limits.FirstFrameBytesMax; size > limit {
		return &endError{ClosedTooLarge, fmt.Errorf("a frame of %d bytes before authentication exceeds the limit of %d (sasl.server.max.receive.size)", size, limit)}
	}
	if c.login.frames++; c.login.frames > loginFramesMax {
		return &endError{ClosedNoLogin, fmt.Errorf("no authentication within %d requests", loginFramesMax)}
	}
	return nil
}

// ExpectBareToken says that the next frame is a token of SASL, as after SaslHandshake v0. Only
// Start may call it.
func (r *Request) ExpectBareToken() { r.conn.login.bare = true }

// Authenticate has the requests after this one speak for a principal. Only Start may call it.
func (r *Request) Authenticate(p model.Principal, byToken bool) {
	r.conn.login.late.Stop()
	r.conn.becomeAuthenticated(p, byToken)
	s := r.conn.server
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetStrangerLocked(r.conn)
}

// Reject ends the connection after this request's response. The response is held back until
// Limits.FailedAuthenticationDelay has passed since the request came, so that all failures take
// the same time. Only Start may call it.
func (r *Request) Reject(why error) {
	r.conn.listener.failedLogins.Add(1)
	r.conn.login.rejected = &endError{ClosedLoginFailed, why}
}

// ErrNoLogin is in the error of a Start whose client has not authenticated, or whose session has
// expired.
var ErrNoLogin = errors.New("the client has to authenticate")

// becomeAuthenticated replaces the ConnInfo: requests in flight keep the old one.
func (c *conn) becomeAuthenticated(p model.Principal, byToken bool) {
	info := *c.info
	info.Principal, info.Authenticated, info.ByToken = p, true, byToken
	c.state, c.info = stateIdentified, &info
	c.listener.logins.Add(1)
}

// evictStrangerLocked makes room for a new connection, by closing the one that has had the most time
// to authenticate. It is false where there is none.
func (s *Server) evictStrangerLocked() bool {
	oldest := s.mu.strangers.Front()
	if oldest == nil {
		return false
	}
	c := oldest.Value.(*conn)
	s.forgetStrangerLocked(c)
	c.fail(&endError{ClosedNoLogin, errors.New("a newer connection has taken its place")})
	return true
}

func (s *Server) forgetStrangerLocked(c *conn) {
	if c.stranger != nil {
		s.mu.strangers.Remove(c.stranger)
		c.stranger = nil
	}
}
