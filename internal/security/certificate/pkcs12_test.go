package certificate

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/platform/fips"
	"github.com/chronik/chronik/internal/platform/fips/fipstest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func namesOf(t *testing.T, trust Trust) []string {
	t.Helper()
	return slices.Compact(slices.Sorted(slices.Values(commonNames(t, rawOf(trust.Certificates)))))
}

// java.txt has what the JDK trusts in each store.
func TestAStoreTrustsWhatJavaDoes(t *testing.T) {
	for line := range strings.Lines(contentOf(t, "java.txt")) {
		file, javas := strings.Fields(line)[0], strings.Fields(line)[1:]
		trust, err := stored(file, storeSecret).Trust()
		if got := namesOf(t, trust); !slices.Equal(got, javas) || (err == nil) != (len(javas) > 0) {
			t.Errorf("%s: trusts %v, and Java %v: %v", file, got, javas, err)
		}
	}
}

func TestAPortDoesNotTrustAnUnmarkedCA(t *testing.T) {
	var log strings.Builder
	both := stored("foreign-ca.p12", storeSecret)
	s, err := Open(Options{Identity: identityOf(both, ""), ClientAuth: tls.RequireAndVerifyClientCert, Trust: both},
		slog.New(slog.NewTextHandler(&log, nil)))
	require.NoError(t, err)
	_, trusted := s.Certificates()
	got := namesOf(t, Trust{Certificates: trusted})
	if !slices.Equal(got, []string{"broker"}) || !strings.Contains(log.String(), "not marked as trusted") {
		t.Errorf("trusts %v, and logs %s", got, &log)
	}
}

func TestTheRarerSchemesOfJavaOpen(t *testing.T) {
	for _, file := range []string{"rc4-sha224.p12", "des-sha512-224.p12", "foreign-ca.p12", "rare-hashes.p12"} {
		c, err := identityOf(stored(file, storeSecret), "").Load()
		if got := commonNames(t, c.Certificate); !slices.Equal(got, []string{"broker", "ca"}) {
			t.Errorf("%s has the chain %v: %v", file, got, err)
		}
		if _, err := identityOf(stored(file, "wrong"), "").Load(); err == nil || !strings.Contains(err.Error(), "does not open") {
			t.Errorf("%s with a wrong password: %v", file, err)
		}
	}
}

func TestWhatFIPSDoesNotApproveIsRefused(t *testing.T) {
	fipstest.Run(t, func() {
		f := func(err error, want string) {
			t.Helper()
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want+" is not allowed with GODEBUG=fips140=only; ") {
				t.Errorf("%v, want %q", err, want)
			}
		}
		key := func(file, password string) error {
			_, err := identityOf(stored(file, password), "").Load()
			return err
		}
		trust := func(file, password string) error {
			_, err := stored(file, password).Trust()
			return err
		}
		f(key("keystore-pkcs12.jks", storeSecret), "")
		f(key("rare-hashes.p12", storeSecret), "")
		f(trust("truststore.jks", ""), "")
		f(trust("truststore.jks", storeSecret), "a JKS store with a password,")
		f(key("keystore.jks", ""), "a JKS store with a password,")
		f(key("openssl-legacy.p12", storeSecret), "its MAC with SHA-1")
		f(key("openssl.p12", storeSecret), "its salt of 8 bytes")
		for _, file := range []string{"rc4-sha224.p12", "des-sha512-224.p12", "openssl-rc2-128.p12"} {
			f(key(file, storeSecret), "which is not AES,")
		}
		small := fips.Exempt(func() *rsa.PrivateKey {
			key, err := rsa.GenerateKey(rand.Reader, 1024)
			require.NoError(t, err)
			return key
		})
		f(Identity{}.checkKeyApproved(small), "a key of 1024 bits")

		_, err := CipherSuites([]string{"TLS_CHACHA20_POLY1305_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA"})
		f(err, "a list without ECDHE and AES-GCM")
		o := Options{CipherSuites: []uint16{tls.TLS_AES_128_GCM_SHA256, tls.TLS_AES_256_GCM_SHA384}}
		f(o.narrowVersions(slog.New(slog.DiscardHandler)), "")
	})
}
