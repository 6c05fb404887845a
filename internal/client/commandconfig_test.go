package client

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func load(t *testing.T, text string) (*tls.Config, error) {
	t.Helper()
	o, err := ReadCommandConfig(certtest.Write(t, t.TempDir(), "client.properties", text))
	return o.TLS, err
}

// tlsServer starts a TLS server that asks for client certificates. For each connection it sends the certificate's
// common name to asked, or "nobody", or "failed".
func tlsServer(t *testing.T, authority *certtest.Authority) (addr string, asked chan string) {
	t.Helper()
	pair := authority.Issue(t, pkix.Name{CommonName: "server"})
	certificate, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
	require.NoError(t, err)
	config := &tls.Config{
		Certificates: []tls.Certificate{certificate}, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: authority.Pool(),
	}
	asked = make(chan string, 1)
	return listen(t, func(c net.Conn) {
		name, secured := "failed", tls.Server(c, config)
		if secured.Handshake() == nil {
			name = "nobody"
			if all := secured.ConnectionState().PeerCertificates; len(all) > 0 {
				name = all[0].Subject.CommonName
			}
		}
		secured.Close()
		asked <- name
	}), asked
}

func TestClientsConnectAsTheFileSays(t *testing.T) {
	authority, another, dir := certtest.NewAuthority(t, "ca"), certtest.NewAuthority(t, "ca"), t.TempDir()
	pair := authority.Issue(t, pkix.Name{CommonName: "alice"})
	ours := "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=" + certtest.Write(t, dir, "ca.pem", authority.PEM) +
		"\n"
	theirs := "security.protocol=SSL\nssl.truststore.location=" + certtest.Write(t, dir, "another.pem", another.PEM) + "\n"
	inline := func(pem string) string { return strings.ReplaceAll(pem, "\n", `\n`) }
	addr, asked := tlsServer(t, authority)
	f := func(text, host, want string) {
		t.Helper()
		config, err := load(t, text)
		if err != nil {
			t.Error(err)
			return
		}
		config.ServerName = host
		c, err := net.Dial("tcp", addr)
		require.NoError(t, err)
		defer c.Close()
		err = tls.Client(c, config).Handshake()
		if err != nil {
			c.Close()
		}
		if got := <-asked; got != want || (err != nil) != (want == "failed") {
			t.Errorf("%s for %s: %s, %v, want %s", text, host, got, err, want)
		}
	}
	f(ours, "localhost", "nobody")
	f(ours+"ssl.keystore.location="+certtest.Write(t, dir, "alice.pem", pair.Key, pair.Certificate)+"\n", "localhost", "alice")
	f("security.protocol=ssl\nssl.truststore.certificates="+inline(authority.PEM)+"\nssl.keystore.certificate.chain="+
		inline(pair.Certificate)+
		"\nssl.keystore.key="+inline(pair.Key)+"\n", "localhost", "alice")
	f(theirs, "localhost", "failed")
	f(ours, "elsewhere.example", "failed")
	f(ours+"ssl.endpoint.identification.algorithm=\n", "elsewhere.example", "nobody")
	f(theirs+"ssl.endpoint.identification.algorithm=\n", "localhost", "failed")
}

// Kafka client properties files often contain settings for producers, consumers and other tools.
func TestUnrelatedSettingsAreIgnored(t *testing.T) {
	const more = "bootstrap.servers=localhost:1\nacks=all\nkey.serializer=org.apache.kafka.common.serialization.StringSerializer\n" +
		"ssl.protocol=TLSv1.3\nssl.enabled.protocols=TLSv1.2,TLSv1.3\nsasl.mechanism=PLAIN\ninterceptor.classes=\n"
	for _, text := range []string{
		more, more + "security.protocol=PLAINTEXT\n", more + "security.protocol=PLAINTEXT\nssl.truststore.location=/t.jks\nssl.truststore.password=x\n",
	} {
		if c, err := load(t, text); c != nil || err != nil {
			t.Errorf("%q: %v, %v", text, c, err)
		}
	}
	if c, err := load(t, more+"security.protocol=SSL\n"); c == nil || err != nil {
		t.Errorf("by TLS: %v, %v", c, err)
	}
}

func TestInvalidFilesAreRefused(t *testing.T) {
	const ssl = "security.protocol=SSL\n"
	for text, want := range map[string]string{
		"security.protocol=TLS": "security.protocol is TLS; " +
			"write PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
		ssl + "ssl.keystore.key=x": "ssl.keystore.certificate.chain and ssl.keystore.key are " +
			"given together",
		ssl + "ssl.truststore.location=/no":                               "ssl.truststore.location: /no cannot be read",
		ssl + "ssl.keystore.location=/no":                                 "ssl.keystore.location: /no cannot be read",
		ssl + "ssl.truststore.certificates=":                              "",
		ssl + "ssl.keystore.location=/k\nssl.keystore.key=x":              "both say what the certificate is",
		ssl + "ssl.truststore.location=/k\nssl.truststore.certificates=x": "both name the trusted CAs",
		ssl + "ssl.endpoint.identification.algorithm=ldaps":               "write https, or nothing",
		"\\u00zz=1": "line 1: \\u... is no character",
	} {
		_, err := load(t, text)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if _, err := ReadCommandConfig("/no/such.properties"); err == nil ||
		err.Error() != "/no/such.properties cannot be read: no such file or directory" {
		t.Error(err)
	}
}

func TestJavaKeystoresAreRead(t *testing.T) {
	const file = "security.protocol=SSL\nssl.keystore.location=../security/certificate/testdata/stores/%s\n" +
		"ssl.truststore.location=../security/certificate/testdata/stores/%s\n" +
		"ssl.keystore.password=store-secret\nssl.truststore.password=store-secret\n"
	for _, text := range []string{
		fmt.Sprintf(file, "keystore.jks", "truststore.jks") + `ssl.key.password=key-s\u00e9cret`,
		fmt.Sprintf(file, "openssl.p12", "truststore.p12"),
	} {
		c, err := load(t, text)
		require.NoError(t, err)
		leaf := c.Certificates[0].Leaf
		if _, err := leaf.Verify(x509.VerifyOptions{Roots: c.RootCAs, CurrentTime: leaf.NotBefore}); err != nil {
			t.Error(err)
		}
		if _, err := load(t, text+"\nssl.keystore.password=wrong"); err == nil || !strings.Contains(err.Error(), "ssl.keystore.password") {
			t.Errorf("with a wrong password: %v", err)
		}
	}
}

func TestAnUnknownAuthorityIsReportedWithWhatTheTruststoreDropped(t *testing.T) {
	addr, _ := tlsServer(t, certtest.NewAuthority(t, "unknown"))
	unsupported, err := os.ReadFile("../security/certificate/testdata/stores/brainpool.pem")
	require.NoError(t, err)
	o, err := OptionsOf(map[string]string{protocol: "SSL", truststoreText: certtest.NewAuthority(t, "ca").PEM + string(unsupported)})
	require.NoError(t, err)
	if err := o.probe(t.Context(), addr); err == nil || !strings.Contains(err.Error(), "certificate 2 is not supported") {
		t.Errorf("got %v", err)
	}
}
