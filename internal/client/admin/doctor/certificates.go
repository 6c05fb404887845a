package doctor

import (
	"crypto/x509"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/platform/host"
)

// checkCertificates checks the certificates on each node's host page, or else those from its TLS handshakes. It also
// checks the keytabs.
func checkCertificates(f *Facts, out *findings) {
	eachHost(f, out, func(n *Node, out *findings) {
		checkValidity(f.Now, n.Host.Certificates, out)
		for _, why := range n.Host.KeytabErrors {
			out.add(Finding{Status: Critical, What: why, Meaning: "Nobody can log in there by Kerberos.",
				Remedy: "Restore the keytab, or write it anew with kadmin's ktadd. The node needs no restart."})
		}
	})
	for _, n := range f.Nodes {
		if n.HostErr != nil {
			checkValidity(f.Now, n.Certificates, out, n.ID)
			checkValidity(f.Now, refusedCertificate("the listener", n.Err), out, n.ID)
			checkValidity(f.Now, refusedCertificate("the admin listener", n.HostErr), out, n.ID)
		}
	}
}

// refusedCertificate returns the certificate whose dates have failed a handshake, if that is the error.
func refusedCertificate(use string, err error) []host.Certificate {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if !ok || invalid.Reason != x509.Expired {
		return nil
	}
	all := host.Chain(use, []*x509.Certificate{invalid.Cert})
	all[0].Authority = invalid.Cert.IsCA
	return all
}

// blameCertificate gives a finding the remedy for a certificate, if its dates have caused err.
func blameCertificate(err error, f Finding) Finding {
	for _, c := range refusedCertificate("", err) {
		f.Remedy, f.Commands = renewal(&c)
	}
	return f
}

func checkValidity(now time.Time, all []host.Certificate, out *findings, nodes ...int32) {
	for _, c := range all {
		validity, _ := c.ValidityAt(now)
		if validity == host.Valid {
			continue
		}
		finding := Finding{Status: Critical, What: c.Explain(validity), Meaning: "TLS handshakes fail with an invalid certificate."}
		finding.Remedy, finding.Commands = renewal(&c)
		if validity == host.ExpiresSoon || c.Optional {
			finding.Status = Warning
		}
		out.add(finding, nodes...)
	}
}

func renewal(c *host.Certificate) (remedy string, commands []string) {
	switch {
	case c.Optional:
		return c.Remedy(), nil
	case c.Authority:
		return c.Remedy(), run("chronik-server init --help")
	}
	return c.Remedy() + " If chronik-server init created it:", run("chronik-server init renew")
}
