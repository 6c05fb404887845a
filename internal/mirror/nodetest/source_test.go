package nodetest_test

import (
	"bytes"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/mirror/source"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// secret is in every password of these tests.
const secret = "hunter2"

// connect takes a client file the way of a mirror's: it is resolved, sealed and opened, and its directory is gone before
// the login is used.
func connect(t *testing.T, server string, text func(dir string) string) error {
	t.Helper()
	dir := t.TempDir()
	login, _, err := source.Resolve(certtest.Write(t, dir, "client.properties", text(dir)))
	if err != nil {
		return err
	}
	require.NoError(t, os.RemoveAll(dir))
	sealed, err := source.Seal("key", login)
	require.NoError(t, err)
	for _, text := range []string{secret, "PRIVATE KEY", "eyJhbGci"} {
		if bytes.Contains(sealed, []byte(text)) {
			t.Errorf("the sealed login has %q", text)
		}
	}
	login, err = source.Open("key", sealed)
	require.NoError(t, err)
	o, err := source.Options([]string{server}, login)
	require.NoError(t, err)
	return source.Probe(brokertest.Context(t), o)
}

func fixed(text string) func(string) string { return func(string) string { return text } }

func refused(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
		t.Errorf("got %v, want %q and no secret", err, want)
	}
}

func TestLoginsBySASL(t *testing.T) {
	t.Parallel()
	provider, err := oauthtest.Start()
	require.NoError(t, err)
	t.Cleanup(provider.Close)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, given, _ := r.BasicAuth(); given == secret {
			fmt.Fprintf(w, `{"access_token":%q}`, provider.Token("alice", time.Hour))
		}
	}))
	t.Cleanup(endpoint.Close)
	b := brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "connection.failed.authentication.delay.ms=0",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required `+
			`user_alice="`+secret+`" user_bob="\"a\\`+secret+`";`,
		"sasl.oauthbearer.jwks.endpoint.url="+provider.JWKSURL, "sasl.oauthbearer.expected.issuer="+provider.Issuer,
		"sasl.oauthbearer.expected.audience="+provider.Audience)
	admin := b.Client(kgo.SASL(plain.Auth{User: "alice", Pass: secret}.AsMechanism())).Admin
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		user := kadm.UpsertSCRAM{User: "alice", Mechanism: m, Iterations: 4096, Password: secret}
		altered, err := admin.AlterUserSCRAMs(brokertest.Context(t), nil, []kadm.UpsertSCRAM{user})
		require.NoError(t, errors.Join(err, altered.Error()))
	}

	const by = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism="
	for _, name := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		require.NoError(t, connect(t, b.Addr, fixed(by+name+"\nsasl.jaas.config=M required username=alice password="+secret+";")))
	}
	require.NoError(t, connect(t, b.Addr, fixed(by+"PLAIN\nsasl.username=bob\nsasl.password=\"a\\"+secret)))
	const bearer = by + "OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url="
	require.NoError(t, connect(t, b.Addr, fixed(bearer+endpoint.URL+"\nsasl.jaas.config=M required clientId=a clientSecret="+secret+";")))
	require.NoError(t, connect(t, b.Addr, func(dir string) string {
		return bearer + "file://" + certtest.Write(t, dir, "token", provider.Token("alice", time.Hour))
	}))
	refused(t, connect(t, b.Addr, fixed(by+"PLAIN\nsasl.username=alice\nsasl.password=not-"+secret)), "refuses the login")
}

func TestLoginByCertificate(t *testing.T) {
	t.Parallel()
	authority, dir := certtest.NewAuthority(t, "ca"), t.TempDir()
	server, alice := authority.Issue(t, pkix.Name{CommonName: "server"}), authority.Issue(t, pkix.Name{CommonName: "alice"})
	b := brokertest.Start(t, t.TempDir(), "listeners=SSL://127.0.0.1:0", "ssl.client.auth=required",
		"ssl.keystore.location="+certtest.Write(t, dir, "server.pem", server.Key, server.Certificate),
		"ssl.truststore.location="+certtest.Write(t, dir, "ca.pem", authority.PEM))
	trusting := func(ca string) func(string) string {
		return func(dir string) string {
			return "security.protocol=SSL\nssl.truststore.location=" + certtest.Write(t, dir, "ca.pem", ca) +
				"\nssl.keystore.location=" + certtest.Write(t, dir, "alice.pem", alice.Key, alice.Certificate)
		}
	}
	require.NoError(t, connect(t, b.Addr, trusting(authority.PEM)))
	refused(t, connect(t, b.Addr, trusting(certtest.NewAuthority(t, "another").PEM)), "--source-config")
}

func TestANodeReadsNoFileForALogin(t *testing.T) {
	t.Parallel()
	file := certtest.Write(t, t.TempDir(), "ca.pem", certtest.NewAuthority(t, "ca").PEM)
	const endpoint = "sasl.oauthbearer.token.endpoint.url"
	for name, value := range map[string]string{
		"ssl.truststore.location": file, "ssl.keystore.location": file, "ssl.ca.location": file, "ssl.certificate.location": file,
		endpoint: " FILE://" + file, "sasl.jaas.config": `M required ssl.truststore.location="` + file + `";`,
	} {
		login := mirrorjob.Login{"security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token": "t"}
		login[name] = value
		_, err := source.Options([]string{"127.0.0.1:0"}, login)
		refused(t, err, "reads no file")
	}
}

func TestSealing(t *testing.T) {
	t.Parallel()
	public, private := mirrorjob.Login{"security.protocol": "SSL"}, mirrorjob.Login{"sasl.jaas.config": secret}
	sealed, err := source.Seal("", public)
	require.NoError(t, err)
	if opened, err := source.Open("a later key", sealed); err != nil || !maps.Equal(opened, public) {
		t.Errorf("a login without a secret needs no key: %v", err)
	}
	_, err = source.Seal("", private)
	refused(t, err, "set mirror.secret.key")
	sealed, err = source.Seal("key", private)
	require.NoError(t, err)
	_, err = source.Open("", sealed)
	refused(t, err, "set mirror.secret.key")
	_, err = source.Open("another", sealed)
	refused(t, err, "another key")
	for n := 1; n < len(sealed); n++ {
		if _, err := source.Open("key", sealed[:n]); err == nil {
			t.Errorf("the first %d bytes open", n)
		}
	}
	if text := fmt.Sprintf("%+v", mirrorjob.Request{Login: private}); strings.Contains(text, secret) {
		t.Errorf("a question prints as %s", text)
	}
}
