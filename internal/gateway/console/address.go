package console

import (
	"context"
	"net"
	"net/http"
	"net/netip"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/session"
	"github.com/chronik/chronik/internal/gateway/forward"
	"github.com/chronik/chronik/internal/gateway/login"
)

// browserOf returns the address that a request comes from. known is false if it is that of a proxy.
func (c *Console) browserOf(r *http.Request) (browser netip.Addr, known bool) {
	return c.options.Proxies.ClientOf(r)
}

// visitorOf returns the address by which logins are limited. It also believes the proxy of console.url, so that one
// user's failures do not lock out all others. That grants no right.
func (c *Console) visitorOf(r *http.Request) netip.Addr {
	browser, known := c.browserOf(r)
	if !known && c.isProxied(r) {
		browser, _ = append(login.Proxies{netip.PrefixFrom(browser, browser.BitLen())}, c.options.Proxies...).ClientOf(r)
	}
	return browser
}

// gateFor returns a gate whose logins the broker sees as the browser's.
func (c *Console) gateFor(r *http.Request) *login.Gate {
	browser, _ := c.browserOf(r)
	return c.gate.With(func(o client.Options) client.Options { return c.forwarding(o, browser, func() bool { return false }) })
}

// callOf returns a request's Call, without a client. The address is the one that nodes will see; it is invalid without logins.
func (c *Console) callOf(r *http.Request, s *session.Session) (call endpoint.Call, browser netip.Addr, _ error) {
	call = endpoint.Call{Options: s.Options, Query: r.URL.Query(), Node: int32(c.options.Node), Principal: s.Principal}
	if c.options.Anonymous != nil {
		return call, browser, nil
	}
	browser, known := c.browserOf(r)
	matters := func() bool { return c.options.HasHostACLs(s.Principal) }
	if !known && matters() {
		return call, browser, endpoint.Forbidden("Your rights depend on your address, and the proxy at %s hides it. "+
			"Have the proxy append to X-Forwarded-For, and add its address to console.trusted.proxies.", browser)
	}
	call.Options = c.forwarding(s.Options, browser, matters)
	return call, browser, nil
}

// forwarding returns options whose connections tell the browser's address. A node that does not accept it would apply
// the ACLs of this node's address, so it is not used if the address matters.
func (c *Console) forwarding(o client.Options, browser netip.Addr, matters func() bool) client.Options {
	dial := o.Dial
	o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		accepted, err := c.options.Tickets.Present(ctx, conn, c.options.Node, forward.User{Address: browser})
		if err == nil && !accepted {
			unaware := unawareConn{conn, address, matters}
			conn, err = unaware, unaware.check()
		}
		if err != nil {
			conn.Close()
			return nil, err
		}
		return conn, nil
	}
	return o
}

// unawareConn is a connection to a node that does not know the browser's address. It fails as soon as a new ACL makes that matter.
type unawareConn struct {
	net.Conn
	node    string
	matters func() bool
}

func (c unawareConn) check() error {
	if !c.matters() {
		return nil
	}
	return endpoint.Unavailable("Your rights depend on your address, and the node at %s cannot learn it: "+
		"it does not reach this node's cluster port.", c.node)
}

// Write implements net.Conn.
func (c unawareConn) Write(request []byte) (int, error) {
	if err := c.check(); err != nil {
		return 0, err
	}
	return c.Conn.Write(request)
}
