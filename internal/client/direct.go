package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Direct is a client of whichever node answers at one address. Unlike a Cluster it follows no metadata and retries
// nothing, so that no other node can hide this one's failure.
type Direct struct {
	Versions *kmsg.ApiVersionsResponse
	options  Options
	client   *kgo.Client
	shown    *handshake
}

// handshake records a connection's TLS state.
type handshake struct {
	state atomic.Pointer[tls.ConnectionState]
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h *handshake) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if secured, ok := conn.(*tls.Conn); ok && err == nil {
		h.state.Store(new(secured.ConnectionState()))
	}
}

// OpenDirect connects and authenticates, or explains why it cannot. o.Timeout must be set.
func OpenDirect(ctx context.Context, o Options, address string) (*Direct, error) {
	o.Servers = []string{address}
	shown := new(handshake)
	c, err := kgo.NewClient(append(o.Kafka(), kgo.WithHooks(shown), kgo.DisableClientMetrics())...)
	if err != nil {
		return nil, err
	}
	d, ask := &Direct{options: o, client: c, shown: shown}, kmsg.NewPtrApiVersionsRequest()
	ask.ClientSoftwareName, ask.ClientSoftwareVersion = "chronik", "unknown"
	if d.Versions, err = ask.RequestWith(ctx, d); err == nil {
		err = kerr.ErrorForCode(d.Versions.ErrorCode)
	}
	if err != nil {
		d.Close()
		return nil, o.diagnose(ctx, err)
	}
	return d, nil
}

// Request implements kmsg.Requestor.
func (d *Direct) Request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, d.options.Timeout)
	defer cancel()
	return d.client.SeedBrokers()[0].Request(ctx, r)
}

// Certificates returns the chain that the node has presented, or nil without TLS.
func (d *Direct) Certificates() []*x509.Certificate {
	if state := d.shown.state.Load(); state != nil {
		return state.PeerCertificates
	}
	return nil
}

// Explain diagnoses the connection and the authentication, after a request has failed.
func (d *Direct) Explain(ctx context.Context, failure error) error {
	return d.options.diagnose(ctx, failure)
}

// Close closes the connections.
func (d *Direct) Close() { d.client.Close() }
