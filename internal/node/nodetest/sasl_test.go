package nodetest_test

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// saslSecret is in every password and key of these tests, the wrong ones too.
const saslSecret = "hunter2"

var saslMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"}

// saslUsers is the setting that gives PLAIN alice and bob on a listener.
func saslUsers(listener string) string {
	return "listener.name." + listener + ".plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required" +
		` user_alice="` + saslSecret + `" user_bob="` + saslSecret + `";`
}

// saslLogin is what a client is given. The password of OAUTHBEARER is a token.
type saslLogin struct{ mechanism, user, password string }

func saslPlain(user string) sasl.Mechanism { return saslLogin{"PLAIN", user, saslSecret}.franz() }

func (l saslLogin) franz() sasl.Mechanism {
	switch l.mechanism {
	case "PLAIN":
		return plain.Auth{User: l.user, Pass: l.password}.AsMechanism()
	case "SCRAM-SHA-256":
		return scram.Auth{User: l.user, Pass: l.password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: l.user, Pass: l.password}.AsSha512Mechanism()
	default:
		return oauth.Auth{Token: l.password}.AsMechanism()
	}
}

// saslBroker has every mechanism on one listener, and knows alice by each. Its log, at the debug
// level, is searched for secrets when the test ends.
type saslBroker struct {
	*brokertest.Broker
	provider *oauthtest.Server
	admin    *kadm.Client // bob's
	secrets  []string
}

func startSASLBroker(t *testing.T, settings ...string) *saslBroker {
	t.Helper()
	provider, err := oauthtest.Start()
	require.NoError(t, err)
	t.Cleanup(provider.Close)
	// A JWT begins with eyJ, and SCRAM's proof follows c=biws.
	b := &saslBroker{provider: provider, secrets: []string{saslSecret, "eyJhbGci", "c=biws"}}
	var log logtest.Buffer
	brokertest.AtEnd(t, func() {
		for _, secret := range b.secrets {
			if strings.Contains(log.String(), secret) {
				t.Errorf("the log has %q", secret)
			}
		}
		if t.Failed() {
			t.Log(log.String())
		}
	})
	b.Broker = brokertest.StartLogged(t, t.TempDir(), slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		append([]string{
			"listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=" + strings.Join(saslMechanisms, ","),
			saslUsers("sasl_plaintext"),
			"sasl.oauthbearer.jwks.endpoint.url=" + provider.JWKSURL,
			"sasl.oauthbearer.expected.issuer=" + provider.Issuer, "sasl.oauthbearer.expected.audience=" + provider.Audience,
			"delegation.token.secret.key=key-" + saslSecret, "connection.failed.authentication.delay.ms=0",
		}, settings...)...)
	b.admin = b.Client(kgo.SASL(saslPlain("bob"))).Admin
	b.setPassword(t, saslSecret)
	return b
}

// setPassword sets alice's for both kinds of SCRAM.
func (b *saslBroker) setPassword(t *testing.T, password string) {
	t.Helper()
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		altered, err := b.admin.AlterUserSCRAMs(brokertest.Context(t), nil,
			[]kadm.UpsertSCRAM{{User: "alice", Mechanism: m, Iterations: 4096, Password: password}})
		if err = errors.Join(err, altered.Error()); err != nil {
			t.Fatal(err)
		}
	}
}

func (b *saslBroker) alice(mechanism string) saslLogin {
	if mechanism == "OAUTHBEARER" {
		return saslLogin{mechanism, "alice", b.provider.Token("alice", time.Hour)}
	}
	return saslLogin{mechanism, "alice", saslSecret}
}

// expect logs in on a new connection.
func (b *saslBroker) expect(t *testing.T, m sasl.Mechanism, want error) error {
	t.Helper()
	_, err := saslExchange(t, b.Raw(t), m)
	if !errors.Is(err, want) {
		t.Fatalf("%s: got %v, want %v", m.Name(), err, want)
	}
	return err
}

func TestSASLAnswersAnUnknownUserAsAWrongPassword(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	for _, mechanism := range saslMechanisms[:3] {
		wrong := b.expect(t, saslLogin{mechanism, "alice", "not-" + saslSecret}.franz(), kerr.SaslAuthenticationFailed)
		unknown := b.expect(t, saslLogin{mechanism, "nobody", saslSecret}.franz(), kerr.SaslAuthenticationFailed)
		if wrong.Error() != unknown.Error() {
			t.Errorf("a wrong password gets %q, an unknown user %q", wrong, unknown)
		}
	}
}

func TestSASLFollowsAChangeOfPassword(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	old, changed := b.alice("SCRAM-SHA-512"), saslLogin{"SCRAM-SHA-512", "alice", "new-" + saslSecret}
	b.expect(t, old.franz(), nil)
	b.setPassword(t, changed.password)
	b.expect(t, old.franz(), kerr.SaslAuthenticationFailed)
	b.expect(t, changed.franz(), nil)
}

func TestSASLFollowsTheProvidersKeysAndOutlastsIt(t *testing.T) {
	t.Parallel()
	b := startSASLBroker(t)
	old := b.alice("OAUTHBEARER").franz()
	b.expect(t, old, nil)
	b.provider.Rotate()
	b.expect(t, b.alice("OAUTHBEARER").franz(), nil)
	b.provider.Close()
	b.expect(t, old, kerr.SaslAuthenticationFailed)
	b.expect(t, b.alice("OAUTHBEARER").franz(), nil)
}

// A token's owner shows who the broker takes a client for.
func TestSASLUsersMakeTokensThatLogInUntilTheyExpire(t *testing.T) {
	t.Parallel()
	b, ctx := startSASLBroker(t), brokertest.Context(t)
	for _, mechanism := range saslMechanisms {
		admin := b.Client(kgo.SASL(b.alice(mechanism).franz())).Admin
		token, err := admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
		if err != nil || token.Owner.Name != "alice" {
			t.Fatalf("%s: the owner is %v, %v", mechanism, token.Owner, err)
		}
		auth := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
		b.secrets = append(b.secrets, auth.Pass)
		b.expect(t, auth.AsSha256Mechanism(), nil)
		_, err = b.Client(kgo.SASL(auth.AsSha512Mechanism())).Admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
		if !errors.Is(err, kerr.DelegationTokenRequestNotAllowed) {
			t.Errorf("a token asks for a token: %v", err)
		}
		if _, err := admin.ExpireDelegationToken(ctx, token.HMAC, -time.Millisecond); err != nil {
			t.Fatal(err)
		}
		b.expect(t, auth.AsSha256Mechanism(), kerr.SaslAuthenticationFailed)
	}
}

// The certificate is alice's, and the password is bob's.
func TestSASLOverTLSNeedsBothAndNamesTheUserOfThePassword(t *testing.T) {
	t.Parallel()
	s := startTLSBroker(t, "listeners=SASL_SSL://127.0.0.1:0", "listener.name.sasl_ssl.ssl.client.auth=required",
		"sasl.enabled.mechanisms=PLAIN", saslUsers("sasl_ssl"), "delegation.token.secret.key="+saslSecret)
	certified := s.client(t, s.authority)
	admin := s.Client(kgo.DialTLSConfig(certified), kgo.SASL(saslPlain("bob"))).Admin
	if token, err := admin.CreateDelegationToken(brokertest.Context(t), kadm.CreateDelegationToken{}); err != nil || token.Owner.Name != "bob" {
		t.Errorf("the owner is %v, %v", token.Owner, err)
	}
	if s.Client(kgo.DialTLSConfig(s.client(t, nil)), kgo.SASL(saslPlain("bob"))).Ping(brokertest.Context(t)) == nil {
		t.Error("a client without a certificate is served")
	}
	conn, err := tls.Dial("tcp", s.Addr, certified)
	require.NoError(t, err)
	defer conn.Close()
	if saslServed(&brokertest.Raw{Conn: conn, T: t}) {
		t.Error("a client without a password is served")
	}
}
