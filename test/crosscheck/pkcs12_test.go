package crosscheck

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// A second implementation covers what the scripts that make our test stores cannot write: PBMAC1,
// and passwords beyond ASCII in every scheme.
func TestEverySchemeOfPKCS12Opens(t *testing.T) {
	pair := certtest.NewAuthority(t, "ca").Issue(t, pkix.Name{CommonName: "broker"})
	own, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
	require.NoError(t, err)
	for i, encoder := range []*pkcs12.Encoder{pkcs12.LegacyRC2, pkcs12.LegacyDES, pkcs12.Modern2023, pkcs12.Modern2026} {
		for _, password := range []string{"", "sécret-€", strings.Repeat("long", 40)} {
			content, err := encoder.Encode(own.PrivateKey, own.Leaf, nil, password)
			require.NoError(t, err)
			store := certificate.Source{File: certtest.Write(t, t.TempDir(), "store.p12", string(content)), StorePassword: password}
			loaded, err := certificate.Identity{Chain: store, Key: store}.Load()
			if err != nil || len(loaded.Certificate) != 1 {
				t.Errorf("scheme %d, password %q: %v", i, password, err)
			}
		}
	}
}
