package config

import (
	"slices"

	"github.com/chronik/chronik/internal/security/certificate"
)

// strictTrust reports whether a PKCS#12 truststore trusts only what it does in Java.
func strictTrust(g given) bool { return boolean(g, certificate.StrictSetting) }

// decideTrust applies strictTrust to the truststores of the HTTP listeners and their gateways. It also warns of those
// that trust more than in Java and that no port has. A port reports its own, and follows their changes.
func (s *security) decideTrust(c *Config) {
	var outgoing []certificate.Source
	apply := func(port *certificate.Options, gateway []certificate.Source) {
		if port != nil {
			port.Trust.Strict = strictTrust(s.given)
		}
		for i := range gateway {
			gateway[i].Strict = strictTrust(s.given)
		}
		outgoing = append(outgoing, gateway...)
	}
	apply(c.Admin.TLS, nil)
	if c.Console != nil {
		apply(nil, c.Console.Listener.Trust)
	}
	if c.HTTP != nil {
		apply(c.HTTP.TLS, c.HTTP.Listener.Trust)
	}
	for _, l := range c.Listeners {
		if l.SASL != nil && l.SASL.OAuth != nil {
			outgoing = append(outgoing, l.SASL.OAuth.Trust)
		}
	}
	ports := c.ports()
	for _, store := range outgoing {
		if store.File == "" || slices.ContainsFunc(ports, func(o certificate.Options) bool { return o.Trust.File == store.File }) {
			continue
		}
		if trust, _ := store.Trust(); trust.Wider != nil { // its user reports an error
			s.warn("%v", trust.Wider)
		}
	}
}
