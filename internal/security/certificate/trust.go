package certificate

import (
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"log/slog"
)

// Trust is the content of a truststore.
type Trust struct {
	Certificates []*x509.Certificate
	// Dropped says what else the store has, and why that is not trusted.
	Dropped []error
}

// Pool returns the certificates for crypto/tls.
func (t Trust) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range t.Certificates {
		pool.AddCert(c)
	}
	return pool
}

// LogDropped warns of each entry that is not trusted.
func (t Trust) LogDropped(log *slog.Logger) {
	for _, why := range t.Dropped {
		log.Warn("An entry of a truststore is not trusted", "reason", why)
	}
}

// Authorities is Trust for callers that have no log.
func (s Source) Authorities() (*x509.CertPool, error) {
	t, err := s.Trust()
	if err != nil {
		return nil, err
	}
	return t.Pool(), nil
}

// Trust reads CA certificates. It drops those that Go cannot use, as bundles made for Java have some. A damaged one is
// an error, since with only part of a file clients could be locked out by mistake.
func (s Source) Trust() (Trust, error) {
	all, t, err := s.trusted()
	if err != nil {
		return Trust{}, err
	}
	for i, der := range all {
		c, err := x509.ParseCertificate(der)
		switch {
		case err == nil:
			t.Certificates = append(t.Certificates, c)
		case isWellFormed(der):
			t.Dropped = append(t.Dropped, fmt.Errorf("%s: certificate %d is not supported: %w; have it issued again", s.where(), i+1, err))
		default:
			return Trust{}, fmt.Errorf("%s: one of the certificates is damaged (number %d): %w; export it again", s.where(), i+1, err)
		}
	}
	switch {
	case len(t.Certificates) > 0:
		return t, nil
	case len(t.Dropped) > 0:
		return Trust{}, t.Dropped[0]
	}
	return Trust{}, fmt.Errorf("%s has no certificate; put those of the authorities there", s.where())
}

// isWellFormed reports whether der has the three parts of a certificate (RFC 5280, section 4.1).
func isWellFormed(der []byte) bool {
	var c struct {
		Signed, Algorithm asn1.RawValue
		Signature         asn1.BitString
	}
	_, err := asn1.Unmarshal(der, &c)
	return err == nil
}

// trusted returns the certificates in DER, and a Trust with the notes about them.
func (s Source) trusted() (all [][]byte, notes Trust, err error) {
	content, err := s.read()
	if err != nil {
		return nil, notes, err
	}
	switch formatOf(content) {
	case jksFormat:
		all, err = s.trustedOfJKS(content)
		return all, notes, err
	case pkcs12Format:
		return s.trustedOfPKCS12(content)
	case jceksFormat:
		return nil, notes, s.refuseJCEKS()
	}
	if countBlocks(content).blocks == 0 {
		return nil, notes, s.noPEM()
	}
	all = certificatesOfPEM(content)
	if begun := len(certificateStart.FindAll(content, -1)); begun > len(all) {
		notes.Dropped = append(notes.Dropped, fmt.Errorf("%s: %d of %d certificates are damaged, or do not begin with "+
			"-----BEGIN CERTIFICATE-----; export them again with `openssl x509`", s.where(), begun-len(all), begun))
	}
	return all, notes, nil
}
