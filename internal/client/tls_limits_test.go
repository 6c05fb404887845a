package client

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestSecurityThatWouldNotBeAppliedIsRefused(t *testing.T) {
	for _, c := range []struct {
		values map[string]string
		want   string
	}{
		{settings{truststoreFile: "ca.p12"}, "but security.protocol is not"},
		{settings{"security.protcol": "SASL_SSL", kcatUser: "a", kcatPassword: "b"}, "but security.protocol is not"},
		{settings{protocol: "SSL", "ssl.truststore.locaton": "ca.p12"}, `"ssl.truststore.locaton" is not supported`},
		{settings{protocol: "SSL", "ssl.crl.location": "revoked.pem"}, `"ssl.crl.location" is not supported`},
		{settings{protocol: "SSL", cipherSuites: "TLS_AES_256_GCM_SHA384"}, "leaves no version"},
		{settings{protocol: "PLAINTEXT", truststoreFile: "ca.p12"}, ""},
		{settings{"acks": "all", hostnameAlgorithm: "https", truststoreFile: ""}, ""},
		{settings{protocol: "SSL", "ssl.protocol": "TLSv1.2", enabledProtocols: "TLSv1.2,TLSv1.1", "ssl.engine.factory.class": ""}, ""},
	} {
		if _, err := OptionsOf(c.values); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: got %v, want %q", c.values, err, c.want)
		}
	}
}

func TestVersionsAndSuitesAlsoLimitAMirror(t *testing.T) {
	atNode := func(name, value string) *tls.Config {
		t.Helper()
		inlined, err := Inline(settings{protocol: "SSL", name: value})
		require.NoError(t, err)
		if HasSecrets(inlined) {
			t.Errorf("%v counts as a secret", inlined)
		}
		o, err := InlinedOptions(inlined)
		require.NoError(t, err)
		return o.TLS
	}
	if c := atNode(enabledProtocols, "TLSv1.3"); c.MinVersion != tls.VersionTLS13 {
		t.Errorf("the lowest version is %s", tls.VersionName(c.MinVersion))
	}
	c := atNode(cipherSuites, "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384")
	if c.MaxVersion != tls.VersionTLS12 || !slices.Equal(c.CipherSuites, []uint16{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384}) {
		t.Errorf("the highest version is %s, and the suites are %v", tls.VersionName(c.MaxVersion), c.CipherSuites)
	}
}
