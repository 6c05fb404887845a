package broker

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"

	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/gateway/records"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/httpapi"
	"github.com/chronik/chronik/internal/node/httpserver"
	"github.com/chronik/chronik/internal/node/registry"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/proxy"
)

// buildHTTP binds http.addr and builds its server, if it is set. Connections queue in the system until that runs.
func (b *Broker) buildHTTP(ctx context.Context) (err error) {
	c := b.config.HTTP
	if c == nil {
		return nil
	}
	var secured *tls.Config
	if c.TLS != nil {
		store, err := b.certificates.open("the HTTP listener", *c.TLS)
		if err != nil {
			return err
		}
		secured = store.Config()
	}
	var ports []httpapi.Port
	for _, address := range c.Addresses {
		opened, err := bindEach(ctx, address.Binds, listenTCP(net.ListenConfig{}), "the HTTP listener", "--http-addr (http.addr)")
		b.httpListeners = append(b.httpListeners, opened...)
		if err != nil {
			return err
		}
		for _, l := range opened {
			ports = append(ports, httpapi.Port{Listener: l, Only: address.Only})
		}
	}
	gateway := records.Options{
		Gate: login.NewGate(c.Listener, b.selfAt(c.Listener.Name)), Node: b.config.NodeID, ClientsMax: b.files.httpClients(),
		ClusterID: func() string { return b.quorum.Image().ClusterID }, Stopping: b.stopping, Memory: b.httpMemory(),
	}
	if b.config.HasSecurity() {
		gateway.Tickets = &b.browsers.tickets
	}
	o := httpapi.Options{
		Access: c.Access, Ports: ports, TLS: secured, ConnectionsMax: b.files.http(),
		ProxyProtocol: b.proxyProtocol("http", c.ProxyProtocol),
		Registry:      b.registryFor, Records: records.New(gateway), Audit: b.audit, Logger: b.logger, Memory: b.httpMemory(), Brake: &b.brake,
	}
	if c.TakesLogins {
		o.Authenticator = b.authenticators[c.Listener.Name]
	}
	b.http = httpapi.New(o)
	return nil
}

// proxyProtocol returns how the listener at admin.addr or http.addr takes the PROXY protocol.
func (b *Broker) proxyProtocol(prefix string, trusted proxy.Trusted) httpserver.ProxyProtocol {
	return httpserver.ProxyProtocol{Trusted: trusted, Report: func(remote net.Addr, err error) {
		b.server.ReportProxyHeader(prefix+".addr", prefix+"."+settings.TrustedProxies, remote, err)
	}}
}

// httpMemory returns the memory that http.addr and the console share. It is called while the node is built.
func (b *Broker) httpMemory() *memory.Budget {
	if b.browsers.memory == nil {
		b.browsers.memory = memory.NewBudget(b.config.HTTPUserBytesMax)
	}
	return b.browsers.memory
}

// registryFor returns the registry as a caller at http.addr sees it.
func (b *Broker) registryFor(principal model.Principal, claim acl.Claim, from netip.AddrPort) rest.Transport {
	caller := registry.Caller{Principal: principal, Claim: claim, Address: from, Listener: httpapi.Listener, ClientID: records.ClientID}
	return func(ctx context.Context, r rest.Request) (rest.Response, error) {
		return b.registry.Serve(ctx, caller, r), nil
	}
}

// HTTPURL returns the URL of the first address of http.addr, or "" without one. It is valid once Ready is closed.
func (b *Broker) HTTPURL() string {
	if b.http == nil {
		return ""
	}
	return b.urlOf(b.httpListeners[0], b.config.HTTP.TLS != nil)
}
