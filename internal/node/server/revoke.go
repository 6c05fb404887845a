package server

import (
	"errors"
	"sync/atomic"
)

// standing says whether a connection's login is still good. No request looks at it: Server.CloseRevoked does.
type standing struct {
	valid    atomic.Pointer[func() bool] // nil: the login cannot be revoked
	deferred atomic.Bool                 // see Request.DeferRevocation
}

// RevokeUnless closes the connection if valid reports false, now or in a later CloseRevoked. It replaces the function of an
// earlier call. valid is called concurrently, and must not block.
func (r *Request) RevokeUnless(valid func() bool) {
	r.conn.standing.valid.Store(&valid)
	r.conn.closeIfRevoked() // CloseRevoked may have run during the login
}

// DeferRevocation keeps the connection open until the response is written, for a request that may revoke its own login.
// Only the Reply may call it. It sets OnWritten.
func (r *Request) DeferRevocation() {
	if c := r.conn; c != nil {
		c.standing.deferred.Store(true)
		r.OnWritten = func() {
			c.standing.deferred.Store(false)
			c.closeIfRevoked()
		}
	}
}

// CloseRevoked closes the connections whose login is no longer valid, also those whose requests are waiting.
func (s *Server) CloseRevoked() {
	for _, c := range s.openConns() {
		c.closeIfRevoked()
	}
}

func (c *conn) closeIfRevoked() {
	if valid := c.standing.valid.Load(); valid != nil && !(*valid)() && !c.standing.deferred.Load() {
		c.fail(&endError{ClosedRevoked, errors.New("its user or its delegation token no longer exists")})
	}
}
