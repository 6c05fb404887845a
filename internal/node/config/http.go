package config

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/httpapi"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/proxy"
)

const (
	httpSetting   = "http.addr"
	httpListener  = "http.listener.name"
	httpAnonymous = "http.anonymous.enable"
	httpPlaintext = "http.plaintext.logins.enable"
)

// HTTP configures the listener for the Schema Registry and for records.
type HTTP struct {
	httpapi.Access
	// Addresses is not empty.
	Addresses []HTTPAddress
	// ProxyProtocol has the proxies from which it takes the PROXY protocol.
	ProxyProtocol proxy.Trusted
	// TLS is nil for plain HTTP.
	TLS *certificate.Options
	// Listener is the Kafka listener that records pass through. If TakesLogins is set, its passwords and tokens are valid.
	Listener    login.Listener
	TakesLogins bool
}

// HTTPAddress is one item of http.addr.
type HTTPAddress struct {
	// Binds is as for a Listener.
	Binds []string
	// Only is httpapi.Schemas or httpapi.Records, or "" if the address serves both.
	Only string
}

// parseHTTPAddresses parses the items of http.addr, each [schemas:// or records://]host:port.
func (c *Config) parseHTTPAddresses(items []string) (all []HTTPAddress, _ error) {
	var earlier []endpoint
	for _, item := range items {
		only, address, _ := strings.Cut(item, "://")
		if only != httpapi.Schemas && only != httpapi.Records {
			only, address = "", item
		}
		e, err := parseAddress(item, address, "host:port, schemas://host:port or records://host:port")
		if err != nil {
			return nil, fmt.Errorf("%s: %w, nor is it none", httpSetting, err)
		}
		other := c.ownerOf(e)
		if slices.ContainsFunc(earlier, e.collides) {
			other = "another of its addresses"
		}
		if other != "" {
			return nil, fmt.Errorf("%s and %s share port %d; give each a port of its own", httpSetting, other, e.port)
		}
		all, earlier = append(all, HTTPAddress{Binds: e.binds(), Only: only}), append(earlier, e)
	}
	return all, nil
}

// decideHTTP returns nil unless http.addr is set.
func (s *security) decideHTTP(c *Config) (_ *HTTP, err error) {
	g := s.given
	v, ok := g.get(httpSetting)
	items := settings.SplitList(v.Text)
	if !ok || len(items) == 0 || strings.EqualFold(g.text(httpSetting), "none") {
		return nil, nil
	}
	if len(c.Listeners) == 0 {
		s.ignored = append(s.ignored, Ignored{Reason: "a dedicated controller serves no clients", Names: []string{httpSetting}})
		return nil, nil
	}
	addresses, err := c.parseHTTPAddresses(items)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", v.Origin, err)
	}
	l, err := chooseHTTPListener(g, c)
	if err != nil {
		return nil, err
	}
	// A password alone must not do where Kafka's clients need a certificate too.
	h := &HTTP{Addresses: addresses, TakesLogins: l.SASL != nil && !requiresCertificate(l)}
	h.Listener = login.Listener{Name: l.Name, Protocol: string(l.Protocol), Trust: s.consoleTrust(l, c.Cluster)}
	if h.TLS, err = s.httpsOptions("http"); err != nil {
		return nil, err
	}
	takesCertificates := h.TLS != nil && h.TLS.Trust.Given()
	if takesCertificates {
		if h.MappingRules, err = s.of(l.Name).mappingRules(); err != nil {
			return nil, err
		}
	}
	if h.Proxies, err = parseProxies(g, httpProxies); err != nil {
		return nil, err
	}
	if h.ProxyProtocol, err = s.proxyProtocol("http." + settings.TrustedProxies); err != nil {
		return nil, err
	}
	h.LoginProxies = h.Proxies
	if len(h.Proxies) == 0 {
		if h.LoginProxies, err = parseProxies(g, consoleProxies); err != nil {
			return nil, err
		}
	}
	h.PlaintextLogins = boolean(g, httpPlaintext)
	h.Anonymous = !takesCertificates && !slices.ContainsFunc(c.Listeners, authenticates)
	if g.hasAny(httpAnonymous) {
		h.Anonymous = boolean(g, httpAnonymous)
	}
	if !h.Anonymous && !h.TakesLogins && !takesCertificates {
		return nil, fmt.Errorf("%s: nobody could log in at %s: listener %s takes no password or token without a certificate; set "+
			"http.ssl.keystore.location and http.ssl.truststore.location, or name a SASL listener in %s",
			v.Origin, httpSetting, l.Name, httpListener)
	}
	return h, nil
}

// httpUserBytesMax returns http.max.bytes.per.user. By default it follows the memory for Kafka's requests.
func httpUserBytesMax(g given, memory Memory) int64 {
	const least = 32 << 20 // a body of the greatest size fits
	const ample = 48 << 20 // so does one with the most records, and a batch of the greatest size that is read
	set := integer(g, "http.max.bytes.per.user")
	if set < 0 {
		requests := limits(g, memory).RequestMemoryBytesMax
		set = max(requests/2, min(requests/4*3, ample))
	}
	return max(set, least)
}

// ownerOf names the listener that is bound to an endpoint's port, or returns "".
func (c *Config) ownerOf(e endpoint) string {
	collides := func(bind string) bool {
		other, err := parseAddress(bind, bind, "host:port")
		return err == nil && e.collides(other)
	}
	for _, l := range c.Listeners {
		if slices.ContainsFunc(l.Binds, collides) {
			return "listener " + l.Name
		}
	}
	switch {
	case collides(c.Admin.Addr):
		return adminSetting
	case c.Cluster != nil && slices.ContainsFunc(c.Cluster.Bind, collides):
		return "the cluster port"
	}
	return ""
}

func requiresCertificate(l *Listener) bool {
	return l.TLS != nil && l.TLS.ClientAuth == tls.RequireAndVerifyClientCert
}

// chooseHTTPListener prefers a listener that needs no certificate, then one with SASL, and then chooses as the console does.
func chooseHTTPListener(g given, c *Config) (*Listener, error) {
	rank := func(l *Listener) int {
		switch {
		case requiresCertificate(l):
			return -1
		case l.SASL != nil:
			return 2 + consoleRank(g, c, l)
		}
		return consoleRank(g, c, l)
	}
	named, isNamed := g.get(httpListener)
	var best *Listener
	for i := range c.Listeners {
		if l := &c.Listeners[i]; (!isNamed || strings.EqualFold(l.Name, g.text(httpListener))) && (best == nil || rank(l) > rank(best)) {
			best = l
		}
	}
	if best == nil {
		return nil, fmt.Errorf("%s: %s: no listener for clients is called %s; name one of listeners",
			named.Origin, httpListener, g.text(httpListener))
	}
	return best, nil
}

// httpWarning warns if other machines can use http.addr without a login, or cannot log in safely.
func httpWarning(_ given, c *Config) string {
	h := c.HTTP
	if h == nil {
		return ""
	}
	var binds, served []string
	for _, a := range h.Addresses {
		if isReachable(a.Binds[0], h.ProxyProtocol) {
			binds, served = append(binds, a.Binds[0]), append(served, a.Only)
		}
	}
	switch at := strings.Join(binds, ", "); {
	case binds == nil:
	case h.Anonymous && c.Authorizer == nil:
		what := "records and schemas"
		if len(slices.Compact(served)) == 1 {
			what = cmp.Or(served[0], what)
		}
		return fmt.Sprintf("whoever reaches %s at %s may read and write all %s, without a login", httpSetting, at, what)
	case h.TakesLogins && h.TLS == nil && h.PlaintextLogins:
		return fmt.Sprintf("passwords and tokens reach %s at %s without TLS (%s)", httpSetting, at, httpPlaintext)
	case h.TakesLogins && h.TLS == nil:
		return fmt.Sprintf("other machines cannot log in at %s, which has no TLS: set http.ssl.keystore.location", httpSetting)
	}
	return ""
}
