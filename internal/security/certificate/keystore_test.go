package certificate

import (
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The passwords of testdata/stores/make.sh.
const (
	storeSecret = "store-secret"
	keySecret   = "key-sécret"
)

func stored(name, password string) Source {
	return Source{Setting: "the.location", File: filepath.Join("testdata", "stores", name), StorePassword: password}
}

func identityOf(s Source, keyPassword string) Identity {
	return Identity{Chain: s, Key: s, Password: text("ssl.key.password", keyPassword)}
}

func contentOf(t testing.TB, name string) string {
	t.Helper()
	content, err := os.ReadFile(stored(name, "").File)
	require.NoError(t, err)
	return string(content)
}

func commonNames(t *testing.T, certificates [][]byte) []string {
	t.Helper()
	var names []string
	for _, der := range certificates {
		c, err := x509.ParseCertificate(der)
		require.NoError(t, err)
		names = append(names, c.Subject.CommonName)
	}
	return names
}

func TestKeystoresGiveTheKeyWithItsChainAlone(t *testing.T) {
	require.NotShort(t)
	f := func(name, password, keyPassword string, want ...string) {
		t.Helper()
		c, err := identityOf(stored(name, password), keyPassword).Load()
		if got := commonNames(t, c.Certificate); err != nil || !slices.Equal(got, want) {
			t.Errorf("the chain is %v, want %v: %v", got, want, err)
		}
	}
	f("keystore.jks", storeSecret, keySecret, "broker", "ca")
	f("self-signed.jks", storeSecret, "", "broker")
	f("keystore-pkcs12.jks", storeSecret, "", "broker", "ca")
	f("keystore-pkcs12.jks", storeSecret, storeSecret, "broker", "ca")
	f("openssl.p12", storeSecret, "", "broker", "ca")
	f("openssl-legacy.p12", storeSecret, "", "broker", "ca")
	f("openssl-no-password.p12", "", "", "broker", "ca")
	f("openssl-rc2-128.p12", storeSecret, "", "broker", "ca")
	f("bouncy-castle.p12", storeSecret, "", "broker", "ca")
	f("nss.p12", storeSecret, "", "broker", "ca")
	f("key-password.p12", storeSecret, "key-secret", "broker", "ca")
	f("negative-serial.p12", storeSecret, "", "negative")
}

func TestTruststoresGiveWhatJavaTrusts(t *testing.T) {
	f := func(name, password string, want ...string) {
		t.Helper()
		trust, err := stored(name, password).Trust()
		if got := slices.Sorted(slices.Values(commonNames(t, rawOf(trust.Certificates)))); err != nil || !slices.Equal(got, want) {
			t.Errorf("trusts %v, want %v: %v", got, want, err)
		}
	}
	f("truststore.jks", storeSecret, "ca", "other")
	f("truststore.jks", "", "ca", "other")
	f("truststore.p12", storeSecret, "ca", "other")
	f("keystore.jks", storeSecret, "broker", "ca")
	f("keystore-pkcs12.jks", storeSecret, "broker", "ca", "other")
	f("openssl.p12", storeSecret, "broker")
	f("ca.pem", storeSecret, "ca")
	f("bouncy-castle.p12", storeSecret, "broker")
	f("cacerts.p12", "changeit", "ca", "other")
	f("cacerts.p12", "", "ca", "other")
	f("negative-serial.p12", storeSecret, "negative")
}

func TestErrorsOfStoresSayWhatToDo(t *testing.T) {
	key := func(name, password, keyPassword string) error {
		_, err := identityOf(stored(name, password), keyPassword).Load()
		return err
	}
	trust := func(name, password string) error {
		_, err := stored(name, password).Authorities()
		return err
	}
	f := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.HasPrefix(err.Error(), "the.") || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "cret") {
			t.Errorf("%v, want an error that says %q and no password", err, want)
		}
	}
	f(key("keystore.jks", "wrong-secret", keySecret), "does not open with the.password")
	f(key("keystore.jks", "secret-€", keySecret), "beyond Latin-1")
	f(key("keystore.jks", storeSecret, ""), "set ssl.key.password")
	f(key("keystore.jks", storeSecret, "wrong-secret"), "set ssl.key.password")
	f(key("openssl.p12", "wrong-secret", ""), "does not open with the.password")
	f(key("openssl.p12", "", ""), "has a password; set the.password")
	f(key("bouncy-castle.p12", "wrong-secret", ""), "does not open with the.password")
	f(key("bouncy-castle.p12", "", ""), "has a password; set the.password")
	f(key("key-password.p12", storeSecret, ""), "set ssl.key.password")
	f(trust("brainpool.pem", ""), "certificate 1 is not supported")
	f(key("truststore.jks", storeSecret, ""), "has no private key")
	f(key("truststore.p12", storeSecret, ""), "a keystore has one private key")
	f(key("two-keys.jks", storeSecret, ""), `["one" "two"]`)
	f(key("dsa.jks", storeSecret, ""), "-keyalg RSA")
	f(key("truststore.jceks", storeSecret, ""), "keytool -importkeystore")
	f(trust("truststore.jceks", storeSecret), "keytool -importkeystore")
	f(trust("truststore.jks", "wrong-secret"), "does not open with the.password")
	f(trust("truststore.p12", ""), "has a password; set the.password")
	f(trust("openssl-unmarked.p12", storeSecret), "keytool -importcert")
	_, err := Identity{Chain: stored("openssl.p12", storeSecret), Key: stored("ca.pem", "")}.Load()
	f(err, "name the same file")
}

func TestDamagedStoresAreRefused(t *testing.T) {
	require.NotShort(t)
	dir := t.TempDir()
	for _, name := range []string{"self-signed.jks", "openssl.p12", "bouncy-castle.p12"} {
		whole := contentOf(t, name)
		for at := 8; at < len(whole); at += 97 {
			flipped := []byte(whole)
			flipped[at] ^= 0x7f
			for _, content := range []string{whole[:at], string(flipped)} {
				s := Source{Setting: "the.location", File: certtest.Write(t, dir, name, content), StorePassword: storeSecret}
				_, asKeys := identityOf(s, "").Load()
				_, asTrust := s.Authorities()
				for _, err := range []error{asKeys, asTrust} {
					if err == nil || !strings.HasPrefix(err.Error(), s.where()) || !strings.Contains(err.Error(), "damaged") {
						t.Errorf("%s, byte %d of %d: %v", name, at, len(content), err)
					}
				}
			}
		}
	}
}

func TestWhatIsNotTrustedIsLoggedWithTheReason(t *testing.T) {
	good := contentOf(t, "ca.pem")
	bundle := good + contentOf(t, "brainpool.pem") + strings.ReplaceAll(contentOf(t, "other.pem"), "CERT", "TRUSTED CERT")
	var log strings.Builder
	s, err := Open(Options{
		Identity: identityOf(stored("openssl.p12", storeSecret), ""), ClientAuth: tls.RequireAndVerifyClientCert,
		Trust: text("the.certificates", bundle),
	}, slog.New(slog.NewTextHandler(&log, nil)))
	require.NoError(t, err)
	if _, trusted := s.Certificates(); !slices.Equal(commonNames(t, rawOf(trusted)), []string{"ca"}) {
		t.Errorf("trusts %v", commonNames(t, rawOf(trusted)))
	}
	for _, want := range []string{"certificate 2 is not supported: x509: unsupported elliptic curve", "1 of 3 certificates are damaged"} {
		if !strings.Contains(log.String(), "the.certificates: "+want) {
			t.Errorf("the log lacks %q: %s", want, &log)
		}
	}
}

func TestStoreRenewsAKeystore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		source := Source{File: certtest.Write(t, dir, "k.jks", contentOf(t, "self-signed.jks")), StorePassword: storeSecret}
		s, err := Open(Options{Identity: identityOf(source, "")}, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		certtest.Write(t, dir, "k.jks", contentOf(t, "keystore-pkcs12.jks"))
		time.Sleep(checkInterval)
		if got := s.Current().Certificates[0].Leaf.Issuer.CommonName; got != "ca" {
			t.Errorf("serves the certificate that %s has signed", got)
		}
	})
}

func TestOptionsPrintNoSecret(t *testing.T) {
	if got := fmt.Sprintf("%+v", Options{Identity: identityOf(stored("k.jks", storeSecret), keySecret)}); strings.Contains(got, "cret") {
		t.Error(got)
	}
}

// Without a password no checksum stands between damage and the decoder.
func FuzzJKS(f *testing.F) {
	f.Add([]byte(contentOf(f, "self-signed.jks")))
	f.Fuzz(func(t *testing.T, content []byte) {
		if entry, err := identityOf(Source{}, storeSecret).keyOfJKS(content); err == nil && entry.key == nil {
			t.Error("neither a key nor an error")
		}
	})
}

// Without a MAC, too, nothing stands between damage and the decoder.
func FuzzPKCS12(f *testing.F) {
	f.Add([]byte(contentOf(f, "cacerts.p12")))
	f.Add([]byte(contentOf(f, "bouncy-castle.p12")))
	// A store in the clear lets damage reach the key and the chain.
	f.Add([]byte(contentOf(f, "unprotected.p12")))
	f.Add([]byte(strings.Repeat("\x30\x80", 100_000)))
	f.Fuzz(func(t *testing.T, content []byte) {
		if entry, err := identityOf(Source{}, storeSecret).keyOfPKCS12(content); err == nil && entry.key == nil {
			t.Error("neither a key nor an error")
		}
		_, _, _ = Source{}.trustedOfPKCS12(content)
	})
}

// What BER gives is a fixed point: it reads as itself.
func FuzzBER(f *testing.F) {
	f.Add([]byte(contentOf(f, "nss.p12")))
	f.Add([]byte("\x30\x80\x24\x80\x04\x01a\x04\x81\x01b\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, ber []byte) {
		var first, second asn1.RawValue
		if unmarshalBER(ber, &first) != nil {
			return
		}
		if err := unmarshalBER(first.FullBytes, &second); err != nil || !slices.Equal(first.FullBytes, second.FullBytes) {
			t.Errorf("%x reads as %x: %v", first.FullBytes, second.FullBytes, err)
		}
	})
}

func TestALongSaltTakesLittleMemory(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	formsOf("secret")[0].derive(sha512.New(), pbeParams{make([]byte, pemBytesMax), 1}, forMAC, sha512.Size)
	runtime.ReadMemStats(&after)
	if taken := after.TotalAlloc - before.TotalAlloc; taken > 64*pemBytesMax {
		t.Errorf("it takes %d MiB", taken>>20)
	}
}
