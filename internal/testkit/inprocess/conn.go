package inprocess

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"time"
)

// conn is one end of a connection. One goroutine at a time may read it.
type conn struct {
	host    *Host
	address netip.AddrPort
	peer    *conn
	wake    chan struct{} // capacity 1: the reader has to look again
	timer   *time.Timer   // the reader's

	// Guarded by network.mu.
	blocked  *bool // points into network.blocked
	inbox    []segment
	closed   bool
	deadline time.Time // of reads
}

// segment is the data of one Write. Nil data marks the end of the stream.
type segment struct {
	data []byte
	due  time.Time
}

func (c *conn) wakeReader() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *conn) Read(p []byte) (int, error) {
	for {
		n, until, err := c.take(p)
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		if until.IsZero() {
			<-c.wake
			continue
		}
		if c.timer == nil {
			c.timer = time.NewTimer(time.Until(until))
		} else {
			c.timer.Reset(time.Until(until))
		}
		select {
		case <-c.wake:
		case <-c.timer.C:
		}
	}
}

// take reads the data that has arrived. If there is none, until says when to look again at the latest.
func (c *conn) take(p []byte) (n int, until time.Time, err error) {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	now := time.Now()
	switch {
	case c.closed:
		return 0, until, net.ErrClosed
	case !c.deadline.IsZero() && !now.Before(c.deadline):
		return 0, until, os.ErrDeadlineExceeded
	case *c.blocked || !c.host.network.passesLocked(c.peer.host.machine, c.host.machine):
		return 0, c.deadline, nil
	}
	for n < len(p) && len(c.inbox) > 0 && !c.inbox[0].due.After(now) {
		s := &c.inbox[0]
		if s.data == nil && n == 0 {
			return 0, until, io.EOF
		}
		if s.data == nil {
			break
		}
		copied := copy(p[n:], s.data)
		n, s.data = n+copied, s.data[copied:]
		if len(s.data) == 0 {
			c.inbox = c.inbox[1:]
		}
	}
	if len(c.inbox) > 0 && (c.deadline.IsZero() || c.inbox[0].due.Before(c.deadline)) {
		return n, c.inbox[0].due, nil
	}
	return n, c.deadline, nil
}

func (c *conn) Write(p []byte) (int, error) {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed {
		return 0, net.ErrClosed
	}
	if len(p) > 0 {
		c.sendLocked(bytes.Clone(p))
	}
	return len(p), nil
}

func (c *conn) sendLocked(data []byte) {
	if c.peer.closed {
		return
	}
	due := time.Now()
	if n, from, to := c.host.network, c.host.machine, c.peer.host.machine; from != ClientMachine && to != ClientMachine {
		due = due.Add(n.latency + n.delay[from] + n.delay[to])
	}
	c.peer.inbox = append(c.peer.inbox, segment{data, due})
	if len(c.peer.inbox) == 1 {
		c.peer.wakeReader()
	}
}

func (c *conn) Close() error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.closeLocked()
	return nil
}

func (c *conn) closeLocked() {
	if c.closed {
		return
	}
	c.closed = true
	delete(c.host.network.conns, c)
	c.sendLocked(nil)
	c.wakeReader()
}

func (c *conn) LocalAddr() net.Addr              { return net.TCPAddrFromAddrPort(c.address) }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.LocalAddr() }
func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

func (c *conn) SetReadDeadline(t time.Time) error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.deadline = t
	c.wakeReader()
	return nil
}
