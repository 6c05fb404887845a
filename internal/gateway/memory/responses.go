package memory

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// decodedTimes is about how much larger a response becomes when it is decoded and turned into JSON. Records stay as they are.
	decodedTimes = 8
	// responseReadMax is how long a large response may take once there is memory for it.
	responseReadMax = 15 * time.Second
	// sizeBytes precede each request and response.
	sizeBytes = 4
)

// Counting returns options whose connections count for the account: each as its largest response since the last Release. A
// batch may have 100 MiB, and only the size in front of a response tells before the client allocates.
func (a *Account) Counting(o client.Options) client.Options {
	dial := o.Dial
	o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		counted := &countedConn{Conn: conn, account: a}
		counted.open, counted.interrupt = context.WithCancel(context.Background())
		return counted, nil
	}
	return o
}

// countedConn is a connection of a Kafka client, which writes each request in one call.
type countedConn struct {
	net.Conn
	account   *Account
	open      context.Context // ends when the client gives up
	interrupt context.CancelFunc
	fetches   atomic.Bool // the last request was a Fetch

	size   [sizeBytes]byte
	unread []byte // of size
	left   int    // of the response behind it
}

// Write implements net.Conn.
func (c *countedConn) Write(request []byte) (int, error) {
	c.fetches.Store(len(request) >= sizeBytes+2 && kmsg.Key(binary.BigEndian.Uint16(request[sizeBytes:])) == kmsg.Fetch)
	return c.Conn.Write(request)
}

// Read implements net.Conn. It holds back the size of a response until there is memory for it.
func (c *countedConn) Read(p []byte) (n int, err error) {
	if len(c.unread) == 0 && c.left == 0 {
		if _, err := io.ReadFull(c.Conn, c.size[:]); err != nil {
			return 0, err
		}
		size := max(int(int32(binary.BigEndian.Uint32(c.size[:]))), 0) // the client refuses a negative one
		if err := c.reserve(size); err != nil {
			return 0, err
		}
		c.unread, c.left = c.size[:], size
	}
	if len(c.unread) > 0 {
		n = copy(p, c.unread)
		c.unread = c.unread[n:]
		return n, nil
	}
	n, err = c.Conn.Read(p[:min(len(p), c.left)])
	c.left -= n
	return n, err
}

func (c *countedConn) reserve(bytes int) error {
	if bytes <= SmallBytesMax {
		return nil
	}
	if !c.fetches.Load() {
		bytes = c.account.Estimate(bytes, decodedTimes)
	}
	err := c.account.Grow(c.open, c, bytes)
	if rest.StatusOf(err) != 0 {
		return scan.RefusedError{Err: err}
	} else if err == nil {
		err = c.Conn.SetReadDeadline(time.Now().Add(responseReadMax)) // the client's own may have passed meanwhile
	}
	if c.open.Err() != nil {
		c.account.Drop(c)
		return os.ErrDeadlineExceeded
	}
	return err
}

// SetReadDeadline implements net.Conn. A client cancels a request by a deadline that has passed.
func (c *countedConn) SetReadDeadline(t time.Time) error {
	if !t.IsZero() && !t.After(time.Now()) {
		c.interrupt()
	}
	return c.Conn.SetReadDeadline(t)
}

// Close implements net.Conn.
func (c *countedConn) Close() error {
	c.interrupt()
	c.account.Drop(c)
	return c.Conn.Close()
}
