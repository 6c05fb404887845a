package config

import (
	"crypto/tls"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/proxy"
)

const (
	adminSetting = "admin.addr"
	// adminPortOffset is how far the default admin port is above the client port, so that several nodes on one machine
	// get distinct ports.
	adminPortOffset = 10_000
)

// Admin configures the admin listener, which serves metrics, health checks and debug pages.
type Admin struct {
	// Addr is host:port, or "" if the listener is disabled. Port 0 picks a free one.
	Addr string
	// Given is set if the operator chose Addr, so that startup must fail if it cannot be bound. Otherwise the broker
	// runs without the admin listener.
	Given bool
	// TLS is nil for plain HTTP. If it has a Trust, the pages require a client certificate or the token.
	TLS *certificate.Options
	// TokenFile names the file with the token that the pages require, or is "".
	TokenFile string
	// Hosts are the names under which a browser may read the pages on loopback, besides those that no site can have.
	Hosts []string
	// ProxyProtocol has the proxies from which it takes the PROXY protocol.
	ProxyProtocol proxy.Trusted
}

// ClosesDebugPages reports whether the admin listener gives strangers only health and metrics. A dedicated controller
// has no listener that would tell whether its cluster has logins, so it assumes that.
func (c *Config) ClosesDebugPages() bool { return c.HasSecurity() || len(c.Listeners) == 0 }

// decideAdmin chooses the admin listener's address. It warns if the default port had to be moved.
func decideAdmin(g given, bound []endpoint, c *Cluster) (decided Admin, warnings []string, err error) {
	v, ok := g.get(adminSetting)
	switch {
	case v.Origin == "":
		decided, warnings = defaultAdmin(bound, c)
		return decided, warnings, nil
	case !ok || strings.EqualFold(strings.TrimSpace(v.Text), "none"):
		return Admin{Given: true}, nil, nil
	}
	text := strings.TrimSpace(v.Text)
	e, err := parseAddress(text, text, "host:port")
	if err != nil {
		return Admin{}, nil, fmt.Errorf("%s: %s: %w, nor is it none", v.Origin, adminSetting, err)
	}
	for _, l := range bound {
		if e.collides(l) {
			return Admin{}, nil, fmt.Errorf("%s: %s and listener %s share port %d; give each a port of its own",
				v.Origin, adminSetting, l.name, e.port)
		}
	}
	return Admin{Addr: e.binds()[0], Given: true}, nil, nil
}

// defaultAdmin returns the default admin port, or the next one that this node does not use for clients or the cluster.
func defaultAdmin(bound []endpoint, c *Cluster) (Admin, []string) {
	e := endpoint{host: "localhost"}
	if port := int(bound[0].port); port > 0 && port+adminPortOffset <= math.MaxUint16 {
		e.port = uint16(port + adminPortOffset)
	}
	usual := e
	taken := bound
	if c != nil {
		for _, address := range c.Bind {
			if other, err := parseAddress(address, address, "host:port"); err == nil {
				other.name = "between nodes"
				taken = append(slices.Clone(taken), other)
			}
		}
	}
	by := ""
	for e.port > 0 {
		at := slices.IndexFunc(taken, e.collides)
		if at < 0 {
			break
		}
		if by == "" {
			by = taken[at].name
		}
		e.port++ // wraps to 0, which picks a free port
	}
	if by == "" {
		return Admin{Addr: e.binds()[0]}, nil
	}
	return Admin{Addr: e.binds()[0]}, []string{fmt.Sprintf("listener %s has port %d, where metrics, health and debug pages are by "+
		"default: they are at %s; choose another address with --admin-addr (%s)",
		by, usual.port, e.binds()[0], adminSetting)}
}

// protectAdmin configures the admin listener's hosts, proxies, TLS and token.
func (s *security) protectAdmin(a *Admin) (err error) {
	if a.Addr == "" {
		return nil
	}
	if a.Hosts, err = adminHosts(s.given); err != nil {
		return err
	}
	if a.ProxyProtocol, err = s.proxyProtocol("admin." + settings.TrustedProxies); err != nil {
		return err
	}
	const token = "admin.token.file"
	a.TokenFile = s.given.text(token)
	s.addSecretFile(token, a.TokenFile)
	a.TLS, err = s.httpsOptions("admin")
	return err
}

// adminHosts returns the names in admin.allowed.hosts, and those that other settings give the admin listener.
func adminHosts(g given) (hosts []string, _ error) {
	const setting = "admin.allowed.hosts"
	v, _ := g.get(setting)
	for host := range strings.FieldsSeq(strings.ReplaceAll(v.Text, ",", " ")) {
		if host != "*" && strings.ContainsAny(host, ":/*") {
			return nil, fmt.Errorf("%s: %s: %q is neither a host name such as metrics.example.org, without a port, nor *", v.Origin, setting, host)
		}
		hosts = append(hosts, host)
	}
	for _, address := range []string{"//" + g.text(adminSetting), g.text("console.url"), g.text("advertised.admin.url")} {
		if u, err := url.Parse(address); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	for i := range hosts {
		hosts[i] = strings.ToLower(hosts[i])
	}
	return slices.DeleteFunc(hosts, func(host string) bool { return host == "" }), nil
}

// httpsOptions returns the TLS of the listener at admin.addr or http.addr, or nil if it has none.
func (s *security) httpsOptions(prefix string) (*certificate.Options, error) {
	keystore, truststore := prefix+".ssl.keystore", prefix+".ssl.truststore"
	for _, pair := range [...][2]string{
		{keystore + ".password", keystore + ".location"},
		{truststore + ".password", truststore + ".location"},
		{truststore + ".location", keystore + ".location"},
	} {
		if v, ok := s.given.get(pair[0]); ok && !s.given.hasAny(pair[1]) {
			return nil, fmt.Errorf("%s: %s protects nothing without %s; set that too", v.Origin, pair[0], pair[1])
		}
	}
	if !s.given.hasAny(keystore + ".location") {
		return nil, nil
	}
	store := func(name string) certificate.Source {
		return certificate.Source{Setting: name + ".location", File: s.given.text(name + ".location"),
			StorePassword: s.given.text(name + ".password")}
	}
	own := identityIn(store(keystore))
	s.addSecretFile(own.Key.Setting, own.Key.File)
	own.Password = certificate.Source{Setting: keystore + ".password", Text: own.Key.StorePassword}
	o := &certificate.Options{Listener: prefix + ".addr", Identity: own, MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13}
	if trust := store(truststore); trust.Given() {
		// Requests are refused, not handshakes: health probes and holders of a token or password have no certificate.
		o.ClientAuth, o.Trust = tls.VerifyClientCertIfGiven, trust
	}
	return o, nil
}
