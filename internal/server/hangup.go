package server

import "context"

// Connection returns a context that ends with the request's connection. Unlike a Reply's, it may
// be kept.
func (r *Request) Connection() context.Context {
	if r.conn == nil {
		return context.Background()
	}
	return r.conn.ctx
}

// HungUp returns a channel that is closed when no more requests will be read from the connection.
// Those that were read may still be answered; see halfClosedMax.
func (r *Request) HungUp() <-chan struct{} {
	if r.conn == nil {
		return nil
	}
	return r.conn.hungUp()
}

// hungUp makes the channel when it is first asked for: few connections need it.
func (c *conn) hungUp() <-chan struct{} {
	c.end.Lock()
	defer c.end.Unlock()
	if c.end.signal == nil {
		c.end.signal = make(chan struct{})
		if c.end.err != nil {
			close(c.end.signal)
		}
	}
	return c.end.signal
}
