package nodetest_test

import (
	"encoding/binary"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/security/sasl/kerberos/kerberostest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// kerberosBroker has GSSAPI. Its clients find their tickets in a cache, so there is no KDC.
type kerberosBroker struct {
	*brokertest.Broker
	service kerberostest.Service
	conf    string
}

func startKerberosBroker(t *testing.T) *kerberosBroker {
	b := &kerberosBroker{service: kerberostest.NewService(t, "kafka/127.0.0.1", 1, "one"), conf: kerberostest.Conf(t)}
	b.Broker = brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-256",
		"java.security.krb5.conf="+b.conf, "delegation.token.secret.key=key", "connection.failed.authentication.delay.ms=0",
		"connections.max.reauth.ms=3600000", "sasl.kerberos.principal.to.local.rules=RULE:[2:$1]/U,DEFAULT",
		`sasl.jaas.config=a.Krb5LoginModule required useKeyTab=true principal="kafka/127.0.0.1" keyTab="`+kerberostest.Keytab(t, b.service)+`";`)
	return b
}

func (b *kerberosBroker) login(t *testing.T, name string) sasl.Mechanism {
	o, err := client.OptionsOf(map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.config.location": b.conf,
		"sasl.jaas.config": `a.Krb5LoginModule required ticketCache="` + b.service.Cache(t, name+"@"+kerberostest.Realm) + `";`})
	require.NoError(t, err)
	return o.SASL
}

// exchange authenticates, with each message sent by ask. It stops at the first that is refused.
func (b *kerberosBroker) exchange(t *testing.T, name string, ask func(message []byte, last bool) ([]byte, bool)) bool {
	session, message, err := b.login(t, name).Authenticate(t.Context(), b.Addr)
	for last := false; ; {
		require.NoError(t, err)
		answer, ok := ask(message, last)
		if last || !ok {
			return ok
		}
		last, message, err = session.Challenge(answer)
	}
}

func TestKerberosUserOwnsItsDelegationTokens(t *testing.T) {
	t.Parallel()
	b := startKerberosBroker(t)
	token, err := b.Client(kgo.SASL(b.login(t, "app/host"))).Admin.CreateDelegationToken(brokertest.Context(t), kadm.CreateDelegationToken{})
	if err != nil || token.Owner.Name != "APP" {
		t.Errorf("%+v, %v", token.Owner, err)
	}
}

func TestKerberosSessionIsRenewedOnlyForItsUser(t *testing.T) {
	t.Parallel()
	b := startKerberosBroker(t)
	c := b.Raw(t)
	for i, name := range []string{"alice", "alice", "bob"} {
		require.NoError(t, saslHandshake(c, "GSSAPI"))
		ok := b.exchange(t, name, func(message []byte, last bool) ([]byte, bool) {
			r := c.Ask(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message}).(*kmsg.SASLAuthenticateResponse)
			return r.SASLAuthBytes, r.ErrorCode == 0 && last == (r.SessionLifetimeMillis > 0)
		})
		if ok != (name == "alice") || ok && !saslServed(c) {
			t.Fatalf("login %d, as %s: %v", i, name, ok)
		}
	}
	c.Closed()
}

// kafka-python sends bare tokens after a handshake, and older releases of sarama and franz-go without one.
func TestKerberosTokensMayBeBare(t *testing.T) {
	t.Parallel()
	b := startKerberosBroker(t)
	for _, handshake := range []bool{true, false} {
		c := b.Raw(t)
		if handshake {
			c.Ask(&kmsg.SASLHandshakeRequest{Mechanism: "GSSAPI"})
		}
		ok := b.exchange(t, "alice", func(message []byte, last bool) ([]byte, bool) {
			c.Send(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...))
			if last {
				return nil, true
			}
			answer, err := c.Receive()
			return answer, err == nil
		})
		if !ok || !saslServed(c) {
			t.Errorf("with a handshake %v: not served", handshake)
		}
	}
}
