package peer

import (
	"crypto/tls"
	"crypto/x509"
)

// Certificates returns what this node shows to others now, and whom it trusts; nothing without TLS.
func (n *Network) Certificates() ([]tls.Certificate, *x509.CertPool) {
	if n.o.TLS == nil {
		return nil, nil
	}
	return n.o.TLS.Current()
}
