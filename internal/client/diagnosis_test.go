package client

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

// listen serves connections one at a time on a free loopback port, and returns its address.
func listen(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			serve(c)
			c.Close()
		}
	}()
	t.Cleanup(func() {
		l.Close()
		<-ended
	})
	return l.Addr().String()
}

func TestAServerThatDoesNotAnswer(t *testing.T) {
	silent := listen(t, func(c net.Conn) { io.Copy(io.Discard, c) })
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	o := Options{Servers: []string{silent}}
	if err := o.probe(ctx, silent); err == nil || !strings.HasPrefix(err.Error(), "it accepts connections, but does not answer") {
		t.Error(err)
	}
}

func TestInvalidAddressesAreRefused(t *testing.T) {
	if _, err := Open(t.Context(), Options{Servers: []string{"localhost:port"}}); err == nil ||
		!strings.HasPrefix(err.Error(), "--bootstrap-servers: ") {
		t.Error(err)
	}
}
