package tenants

import (
	"context"
	"crypto/tls"
	"net"
	"regexp"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

func connectionLoads() []load {
	return []load{
		{name: "all connections that the open files allow", files: 1024, run: func(t *trial) {
			t.holdAllConnections(100, 1024)
			t.connectWithoutLogin()
			t.administratorsGetIn()
		}},
		{name: "all connections of max.connections", settings: []string{"max.connections=50"}, run: func(t *trial) {
			t.holdAllConnections(30, 50)
			t.connectWithoutLogin()
			t.administratorsGetIn()
		}},
		{name: "all connections under the administrator's name", settings: []string{"max.connections=50"}, run: func(t *trial) {
			as := t.tlsOf(administrator)
			for range 100 {
				conn, err := t.dial(as)
				t.NoError(err)
				_, err = rawkafka.ExchangeWithin(conn, rawkafka.APIVersionsRequest(), serviceTimeout)
				t.NoError(err)
			}
			t.administratorsGetIn()
		}},
		{name: "all connections of an address", settings: []string{"max.connections.per.ip=50"}, run: func(t *trial) {
			t.holdAllConnections(30, 50)
			t.connectWithoutLogin()
			t.administratorsGetIn()
		}},
		{name: "all connections that the memory allows", memoryMiB: 256, long: true, run: func(t *trial) {
			held := t.holdAllConnections(4000, 12_000)
			// A large request leaves a connection with a larger buffer in TLS, for which the memory has no room.
			large := encode(produceRequest(careless, make([]byte, 60_000)))
			for _, conn := range held {
				_, _ = conn.Write(large) // the node may have closed it
			}
			t.administratorsGetIn()
		}},
	}
}

// holdAllConnections opens connections of the careless user until one is refused, and checks their number. Instead of refusing
// one, the node may close an idle one.
func (t *trial) holdAllConnections(least, most int) (held []net.Conn) {
	as := t.tlsOf(careless)
	for len(held) <= most {
		conn, err := t.dial(as)
		if err == nil {
			_, err = rawkafka.ExchangeWithin(conn, rawkafka.APIVersionsRequest(), serviceTimeout)
		}
		if err != nil && len(held) >= least {
			return held
		}
		t.NoError(err)
		held = append(held, conn)
		if len(held)%100 == 0 && replacedIdle.Match(t.metrics()) {
			t.Equal("the node has taken enough connections before it replaces one", len(held) >= least, true)
			return held
		}
	}
	t.Failf("the node takes more than %d connections", most)
	return nil
}

var replacedIdle = regexp.MustCompile(`a newer connection needed its place"} [1-9]`)

// connectWithoutLogin keeps 100 connections that send nothing and 20 that stop after the TLS handshake. Each that the node
// closes is opened again.
func (t *trial) connectWithoutLogin() {
	ctx, cancel := context.WithCancel(t.Ctx)
	t.atEnd(cancel)
	keep := func(dial func(context.Context, string, string) (net.Conn, error), addr string) {
		for retry.Sleep(ctx, 200*time.Millisecond) == nil {
			conn, err := dial(ctx, "tcp", addr)
			if err != nil {
				continue
			}
			stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
			_, _ = conn.Read(make([]byte, 1)) // until it is closed
			stop()
			_ = conn.Close()
		}
	}
	secured := &tls.Dialer{Config: t.tlsOf(careless)}
	for range 100 {
		go keep(new(net.Dialer).DialContext, t.node.Addr)
	}
	for range 20 {
		go keep(secured.DialContext, t.saslAddr)
	}
}

// administratorsGetIn checks a super user, and a user who has ALTER on the cluster.
func (t *trial) administratorsGetIn() {
	const operator = "operator"
	t.Exec(command.Line{Args: []string{t.ServerPath(), "init", "user", operator, "--dir", t.dir}})
	t.Exec(t.chronik(administrator, "acl", "create", "--principal", operator, "--operation", "alter", "--cluster"))
	t.Matches(t.Exec(t.chronik(operator, "acl", "list")), operator)
}
