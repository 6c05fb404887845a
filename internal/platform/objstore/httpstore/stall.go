package httpstore

import (
	"context"
	"net"
	"time"
)

// stallMax is how long a connection may move no byte in either direction. The deadline of a call has to allow for the
// largest object that it might get, which is minutes. It is longer than a pool keeps an idle connection.
const stallMax = 30 * time.Second

// stallLimited is a connection that fails once it has stalled for stallMax.
type stallLimited struct{ net.Conn }

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return stallLimited{conn}, nil
}

func (c stallLimited) Read(p []byte) (int, error) {
	c.extend()
	return c.Conn.Read(p)
}

func (c stallLimited) Write(p []byte) (int, error) {
	c.extend()
	return c.Conn.Write(p)
}

// extend also moves the deadline of the read that waits for the answer to a long upload.
func (c stallLimited) extend() {
	_ = c.SetDeadline(time.Now().Add(stallMax)) // it fails only on a closed connection, as the read or write then does
}
