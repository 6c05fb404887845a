package client

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/brokertest"
	"github.com/chronik/chronik/internal/certificate/certtest"
	"github.com/chronik/chronik/internal/sasl/oauth/oauthtest"
)

// loginFile is a client's file with a mechanism and the options of its JAAS line.
func loginFile(mechanism, options string) string {
	return fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=%s\nsasl.jaas.config=some.LoginModule required %s;\n", mechanism, options)
}

func optionsOf(t *testing.T, text string) Options {
	t.Helper()
	o, err := ReadCommandConfig(certtest.Write(t, t.TempDir(), "client.properties", text))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestLoginsThatCannotBeFollowedAreRefused(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := load(t, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v, want %q", err, want)
		}
	}
	const endpoint = tokenURL + "=https://localhost/token"
	f("security.protocol=SASL_SSL", "sasl.mechanism is missing; write PLAIN, ")
	f(loginFile("GSSAPI", ""), "sasl.mechanism is GSSAPI; ")
	f("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN", "write sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required")
	f(loginFile("SCRAM-SHA-256", `password="hunter2"`), "SCRAM-SHA-256 needs a name and a password")
	f(loginFile("PLAIN", `username="a" password "hunter2"`), "sasl.jaas.config: ")
	f(loginFile("OAUTHBEARER", ""), "needs "+tokenURL)
	f(loginFile("OAUTHBEARER", "")+tokenURL+"=https://a:hunter2@localhost:port", "needs "+tokenURL)
	f(loginFile("OAUTHBEARER", `clientSecret="hunter2"`)+endpoint, "needs "+clientID)
	f(loginFile("OAUTHBEARER", `clientId="a" clientSecret="hunter2" ssl.truststore.location="/no"`)+endpoint, "sasl.jaas.config: ssl.truststore.location: ")
}

// TestOpenLogsInOrSaysWhyNot with every mechanism, at real brokers.
func TestOpenLogsInOrSaysWhyNot(t *testing.T) {
	issuer, err := oauthtest.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { issuer.Close() })
	open := brokertest.Start(t, t.TempDir()).Addr
	secured := brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=OAUTHBEARER,PLAIN,SCRAM-SHA-512",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="right";`,
		"sasl.oauthbearer.jwks.endpoint.url="+issuer.JWKSURL, "sasl.oauthbearer.expected.issuer="+issuer.Issuer, "sasl.oauthbearer.expected.audience="+issuer.Audience,
		"delegation.token.secret.key=key", "connection.failed.authentication.delay.ms=0").Addr
	ctx := brokertest.Context(t)
	f := func(text, want string, servers ...string) *Cluster {
		t.Helper()
		o := optionsOf(t, text)
		o.Servers = servers
		c, err := Open(ctx, o)
		if err == nil {
			t.Cleanup(c.Close)
		}
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), o.addresses()+": "+want) || strings.Contains(err.Error(), "hunter2")) {
			t.Fatalf("%v, want %q", err, want)
		}
		return c
	}
	admin := f(loginFile("PLAIN", `username="admin" password="right"`), "", secured)
	if _, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "right"}}); err != nil {
		t.Fatal(err)
	}
	token, err := f(loginFile("SCRAM-SHA-512", `username="alice" password="right"`), "", secured).CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	if err != nil {
		t.Fatal(err)
	}
	f(loginFile("SCRAM-SHA-512", fmt.Sprintf(`username=%q password=%q tokenauth="true"`, token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC))), "", secured)
	endpoint := tokenURL + "=" + issuer.TokenURL
	f(loginFile("OAUTHBEARER", `clientId="app" clientSecret="app-secret"`)+endpoint, "", secured)

	const wrong = `username="alice" password="hunter2"`
	f("", "it wants a login: give --command-config a file with security.protocol=SASL_PLAINTEXT, sasl.mechanism=OAUTHBEARER or PLAIN or SCRAM-SHA-512", secured)
	f(loginFile("PLAIN", wrong), "it takes no login at this port: write security.protocol=PLAINTEXT", open)
	f(loginFile("SCRAM-SHA-256", wrong), "it takes no login by SCRAM-SHA-256", secured)
	f(loginFile("PLAIN", wrong), "it refuses the login in sasl.jaas.config", secured)
	f(loginFile("SCRAM-SHA-512", wrong), "it refuses the login in sasl.jaas.config", secured, "127.0.0.1:"+brokertest.FreePort(t))
	f(loginFile("OAUTHBEARER", `clientId="app" clientSecret="hunter2"`)+endpoint, "no token from "+tokenURL, secured)
	f(loginFile("OAUTHBEARER", "")+tokenURL+"=file:"+certtest.Write(t, t.TempDir(), "token", "hunter2\n"), "it refuses the token", secured)
}
