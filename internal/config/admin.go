package config

import (
	"crypto/tls"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/certificate"
)

const (
	adminSetting = "admin.addr"
	// adminPortAbove is how far the pages' port lies above that of clients, so that
	// several nodes on one machine get ports of their own.
	adminPortAbove = 10_000
)

// Admin is where metrics, health and debug pages are served.
type Admin struct {
	// Addr is host:port, or "" where they are not served. Port 0 takes a free one.
	Addr string
	// Given: somebody has chosen Addr, and a start that cannot have it must fail.
	// Otherwise the broker does without the pages.
	Given bool
	// TLS is nil where the pages are served by plain HTTP. If it has a Trust, they ask for a
	// certificate, or the token.
	TLS *certificate.Options
	// TokenFile has the token that the pages ask for; "": none.
	TokenFile string
}

// decideAdmin finds where the pages are served, beside the listeners of clients and the
// cluster port; a warning says where, if that is not the default.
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
			return Admin{}, nil, fmt.Errorf("%s: %s and listener %s share port %d; give each a port of its own", v.Origin, adminSetting, l.name, e.port)
		}
	}
	return Admin{Addr: e.binds()[0], Given: true}, nil, nil
}

// defaultAdmin is the port above that of clients, or the next one that nothing else of
// this node has.
func defaultAdmin(bound []endpoint, c *Cluster) (Admin, []string) {
	e := endpoint{host: "localhost"}
	if port := int(bound[0].port); port > 0 && port+adminPortAbove <= math.MaxUint16 {
		e.port = uint16(port + adminPortAbove)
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
		e.port++ // after the last it is 0: any that is free
	}
	if by == "" {
		return Admin{Addr: e.binds()[0]}, nil
	}
	return Admin{Addr: e.binds()[0]}, []string{fmt.Sprintf("listener %s has port %d, where metrics, health and debug pages are by default: they are at %s; choose another address with --admin-addr (%s)",
		by, usual.port, e.binds()[0], adminSetting)}
}

// protectPages gives the pages their certificates and their token.
func (s *security) protectPages(a *Admin) error {
	if a.Addr == "" {
		return nil
	}
	const keystore, truststore, token = "admin.ssl.keystore", "admin.ssl.truststore", "admin.token.file"
	a.TokenFile = s.given.text(token)
	s.addSecretFile(token, a.TokenFile)
	for _, pair := range [...][2]string{
		{keystore + ".password", keystore + ".location"},
		{truststore + ".password", truststore + ".location"},
		{truststore + ".location", keystore + ".location"},
	} {
		if v, ok := s.given.get(pair[0]); ok && !s.given.hasAny(pair[1]) {
			return fmt.Errorf("%s: %s protects nothing without %s; set that too", v.Origin, pair[0], pair[1])
		}
	}
	if !s.given.hasAny(keystore + ".location") {
		return nil
	}
	store := func(name string) certificate.Source {
		return certificate.Source{Setting: name + ".location", File: s.given.text(name + ".location"), StorePassword: s.given.text(name + ".password")}
	}
	keys := store(keystore)
	s.addSecretFile(keys.Setting, keys.File)
	password := certificate.Source{Setting: keystore + ".password", Text: keys.StorePassword}
	a.TLS = &certificate.Options{Listener: adminSetting, Identity: certificate.Identity{Chain: keys, Key: keys, Password: password},
		MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13}
	if trust := store(truststore); trust.Given() {
		// The pages refuse, not the handshake: probes of health and holders of the token have no certificate.
		a.TLS.ClientAuth, a.TLS.Trust = tls.VerifyClientCertIfGiven, trust
	}
	return nil
}
