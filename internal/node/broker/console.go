package broker

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/admin"
	"github.com/chronik/chronik/internal/node/server"
)

// ConsoleFactory builds the web console. The program supplies it, so that a program without a console does not link one.
type ConsoleFactory func(consoleconfig.Options) (admin.Console, error)

// newConsole returns the web console, or nil if it is off. The console is a client: it gets addresses, and none of
// the node's components.
func (b *Broker) newConsole() (admin.Console, error) {
	c := b.config.Console
	if c == nil {
		return nil, nil
	}
	if b.consoleFactory == nil {
		b.logger.Warn("console.enable has no effect: this program does not include the web console")
		return nil, nil
	}
	o := consoleconfig.Options{Config: *c, Node: b.config.NodeID, Ready: b.ready, Logger: b.logger, Memory: b.httpMemory()}
	o.Tickets, o.HasHostACLs = &b.browsers.tickets, b.hasHostACLs
	o.ClusterID = func() string { return b.quorum.Image().ClusterID }
	if name := c.Listener.Name; name != "" {
		o.Self = b.selfAt(name)
	}
	if own := c.Listener.Trust; len(own) == 1 && own[0].Given() { // console.ssl.truststore.location, which no port has read
		trust, _ := own[0].Trust() // each connection reads it again, and reports the error
		trust.LogDropped(b.logger)
	}
	return b.consoleFactory(o)
}

// adminHosts returns the names under which a browser may read the admin pages on loopback.
func (b *Broker) adminHosts() []string {
	hosts := slices.Clone(b.config.Admin.Hosts)
	for _, l := range b.config.Listeners {
		hosts = append(hosts, strings.ToLower(l.AdvertisedHost))
	}
	return hosts
}

// selfAt returns how a gateway reaches a listener of this node.
func (b *Broker) selfAt(name string) login.Self {
	advertised := b.endpoints[slices.IndexFunc(b.endpoints, func(e meta.Endpoint) bool { return e.Listener == name })]
	bound := b.bound[slices.IndexFunc(b.bound, func(l server.Listen) bool { return l.Name == name })]
	self := login.Self{
		Advertised: net.JoinHostPort(advertised.Host, strconv.Itoa(int(advertised.Port))),
		Bound:      localAddress(bound.Listener).String(), TLS: bound.TLS, Proxies: bound.Proxies,
	}
	if b.dial != nil { // the listener is on a test's own network, which TCP reaches only by the advertised address
		self.Bound = self.Advertised
	}
	if a := b.authenticators[name]; a != nil {
		self.Mechanisms, self.Watch = a.Mechanisms, a.Watch
	}
	return self
}

// localAddress returns the address at which this machine reaches a listener.
func localAddress(l net.Listener) netip.AddrPort {
	address := netip.MustParseAddrPort(l.Addr().String())
	if address.Addr().IsUnspecified() {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), address.Port())
	}
	return address
}

// ConsoleURL returns the URL to open in a browser, or "" if no console is served. It is valid once Ready is
// closed.
func (b *Broker) ConsoleURL() string {
	switch c := b.config.Console; {
	case c == nil || b.consoleFactory == nil || b.adminListener == nil:
		return ""
	case c.URL != nil:
		return c.URL.String()
	}
	return b.urlOf(b.adminListener, b.config.Admin.TLS != nil) + "/"
}

// urlOf returns the URL of an HTTP listener, without a path.
func (b *Broker) urlOf(l net.Listener, secured bool) string {
	address := localAddress(l)
	scheme, host := "http://", address.Addr().String()
	if secured {
		scheme = "https://"
		if netip.MustParseAddrPort(l.Addr().String()).Addr().IsUnspecified() && len(b.endpoints) > 0 {
			host = b.endpoints[0].Host // the certificate is for that name
		}
	}
	if host == "127.0.0.1" {
		host = "localhost"
	}
	return scheme + net.JoinHostPort(host, strconv.Itoa(int(address.Port())))
}
