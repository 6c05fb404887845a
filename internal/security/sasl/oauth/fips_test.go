package oauth

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/chronik/chronik/internal/platform/fips"
	"github.com/chronik/chronik/internal/platform/fips/fipstest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestACertificateInATokenCausesNoPanicInFIPSMode(t *testing.T) {
	fipstest.Run(t, func() {
		public, private, _ := ed25519.GenerateKey(nil)
		der, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), public, private)
		require.NoError(t, err)
		c, err := x509.ParseCertificate(der)
		require.NoError(t, err)
		token := fips.Exempt(func() string {
			options := new(jose.SignerOptions).WithHeader("jwk", jose.JSONWebKey{Key: public, Certificates: []*x509.Certificate{c}})
			signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: private}, options)
			require.NoError(t, err)
			signed, err := signer.Sign([]byte("{}"))
			require.NoError(t, err)
			text, _ := signed.CompactSerialize()
			return text
		})
		if _, err := (keySet{}).verify(token); !errors.Is(err, errUnknownKey) {
			t.Error(err)
		}
	})
}
