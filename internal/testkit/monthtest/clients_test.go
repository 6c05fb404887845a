package monthtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The topics that last for the whole month.
const (
	events = "events" // groups read it
	orders = "orders" // idempotent producers write to it
	ledger = "ledger" // transactions write to it; it is compacted
)

// clientMachine runs the clients. It is not inprocess.ClientMachine, on which no time would pass while a client retries.
const clientMachine = inprocess.Machines - 1

// clients are those that stay for the whole month.
type clients struct {
	host     *inprocess.Host
	operator *client.Cluster
	admin    *kadm.Client
	owner    *kadm.Client // logs in, and owns the tokens
	writer   *kgo.Client  // is not idempotent
	newest   string       // the last of the topics that come and go
	records  []int64      // the offsets of the things of the kind "record"
}

func (m *month) connect() {
	m.host = m.network.Attach(clientMachine)
	var err error
	m.operator, err = client.New(m.options())
	require.NoError(m.t, err)
	m.t.Cleanup(m.operator.Close)
	m.writer = m.lasting(m.client(m.host, "writer", kgo.DisableIdempotentWrite()))
	m.renewAdmin()
	m.t.Cleanup(func() { m.admin.Close() })
	m.owner = kadm.NewClient(m.lasting(m.login("owner", plain.Auth{User: "owner", Pass: "secret"}.AsMechanism())))
	for topic, policy := range map[string]string{events: "delete", orders: "delete", ledger: "compact"} {
		_, err := m.admin.CreateTopic(m.t.Context(), 1, -1, map[string]*string{"cleanup.policy": &policy}, topic)
		require.NoError(m.t, err)
	}
	go m.keepConnection(m.t.Context())
}

// renewAdmin replaces the admin client. franz-go remembers the coordinator of every group, which would look like a leak.
func (m *month) renewAdmin() {
	if m.admin != nil {
		m.admin.Close()
	}
	m.admin = kadm.NewClient(m.client(m.host, "admin"))
}

func addresses(of func(node int) string) []string { return []string{of(1), of(2), of(3)} }

func dialer(host *inprocess.Host) func(ctx context.Context, _, address string) (net.Conn, error) {
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // as franz-go's own dialer, so that a machine without power is passed over
		defer cancel()
		return host.Dial(ctx, address)
	}
}

func (m *month) options() client.Options {
	return client.Options{Servers: addresses(inprocess.ClientAddress), Timeout: time.Minute, Dial: dialer(m.host)}
}

// client returns a client with an id of its own, so that what a node keeps by client id shows as a leak.
func (m *month) client(host *inprocess.Host, id string, opts ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(addresses(inprocess.ClientAddress)...), kgo.Dialer(dialer(host)), kgo.ClientID(id), kgo.MetadataMinAge(time.Second),
	}, opts...)...)
	require.NoError(m.t, err)
	return c
}

func (m *month) login(id string, as sasl.Mechanism) *kgo.Client {
	return m.client(m.host, id, kgo.SeedBrokers(addresses(inprocess.LoginAddress)...), kgo.SASL(as))
}

func (m *month) lasting(c *kgo.Client) *kgo.Client {
	m.t.Cleanup(c.Close)
	return c
}

// visit returns a client for one use of a thing, and the function that ends it. Every other one vanishes without a goodbye, as a
// process that is killed.
func (m *month) visit(it *thing, opts ...kgo.Opt) (_ *kgo.Client, leave func()) {
	host := m.network.Attach(clientMachine)
	c := m.client(host, it.id, opts...)
	return c, func() {
		if it.number%2 == 0 {
			host.Detach(false)
		}
		c.Close()
	}
}

// write writes a record with one of a few keys, and returns its offset.
func write(ctx context.Context, c *kgo.Client, topic string, it *thing) (offset int64, _ error) {
	r, err := c.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: fmt.Append(nil, it.number%100), Value: make([]byte, 200)}).First()
	return r.Offset, err
}

// keepConnection uses a connection to node 1 a little more often than connections.max.idle.ms, which must keep it open for as
// long as the process lives. Then it abandons one, which the node must close.
func (m *month) keepConnection(ctx context.Context) {
	const idleMax = 10 * time.Minute
	for wait(ctx, time.Minute) {
		p := m.nodes[0].process.Load()
		if p == nil || !p.Serving() {
			continue
		}
		used, err1 := m.host.Dial(ctx, inprocess.ClientAddress(1))
		abandoned, err2 := m.host.Dial(ctx, inprocess.ClientAddress(1))
		err := errors.Join(err1, err2)
		for i := 0; err == nil && wait(ctx, idleMax-10*time.Second); i++ {
			_, err = client.Ask[*kmsg.ApiVersionsResponse](used, &kmsg.ApiVersionsRequest{})
			if err == nil && i == 1 {
				_ = abandoned.SetDeadline(time.Now().Add(time.Second))
				if _, end := abandoned.Read(make([]byte, 1)); !errors.Is(end, io.EOF) {
					m.report("connection: does not expire", end)
				}
			}
		}
		if err != nil && m.nodes[0].process.Load() == p {
			m.report("connection: expired early", err)
		}
		if err1 == nil && err2 == nil {
			_, _ = used.Close(), abandoned.Close()
		}
	}
}

// wait reports whether d has passed before ctx has ended.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
