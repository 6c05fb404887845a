package nodetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/security/sasl/kerberos/kerberostest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestKerberosSettingsChangeAtRunTime(t *testing.T) {
	t.Parallel()
	b := startKerberosBroker(t)
	admin := b.Client(kgo.SASL(b.login(t, "admin"))).SeedBrokers()[0] // it keeps its connection
	line := func(keytab, principal string) string {
		return `listener.name.sasl_plaintext.gssapi.sasl.jaas.config=a.Krb5LoginModule required useKeyTab=true keyTab="` + keytab +
			`" principal="` + principal + `";`
	}
	var first []byte // of the latest login
	send := func(c *brokertest.Raw, message []byte) ([]byte, bool) {
		r := c.Ask(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: message}).(*kmsg.SASLAuthenticateResponse)
		return r.SASLAuthBytes, r.ErrorCode == 0
	}
	logsIn := func(name string, want bool) {
		t.Helper()
		c := b.Raw(t)
		require.NoError(t, saslHandshake(c, "GSSAPI"))
		first = nil
		if got := b.exchange(t, name, func(message []byte, _ bool) ([]byte, bool) {
			if first == nil {
				first = message
			}
			return send(c, message)
		}); got != want {
			t.Errorf("%s logs in: %v", name, got)
		}
	}
	next := kerberostest.NewService(t, "kafka/127.0.0.1", 2, "two")
	keytab := kerberostest.Keytab(t, next)

	refusedWith(t, alterNode(t, admin, "1", false, line(b.conf+".none", next.Name)), "keytab")
	refusedWith(t, alterNode(t, admin, "1", false, line(t.TempDir(), next.Name)), "not a regular file")
	refusedWith(t, alterNode(t, admin, "1", false, line(keytab, "kafka/other")), "no AES key of kafka/other")
	refusedWith(t, alterNode(t, admin, "1", false, "sasl.kerberos.principal.to.local.rules=RULE:x"), "rule 1")
	logsIn("app/host", true)

	require.NoError(t, alterNode(t, admin, "1", false, "sasl.kerberos.principal.to.local.rules=RULE:[1:$1]/U"))
	logsIn("app/host", false)
	logsIn("alice", true)
	require.NoError(t, alterNode(t, admin, "1", false, "sasl.kerberos.service.name=kafka"))
	replay := b.Raw(t)
	require.NoError(t, saslHandshake(replay, "GSSAPI"))
	if _, ok := send(replay, first); ok {
		t.Error("a change of settings has emptied the replay cache")
	}

	require.NoError(t, alterNode(t, admin, "1", false, line(keytab, "*")))
	logsIn("alice", false)
	b.service = next
	token, err := b.Client(kgo.SASL(b.login(t, "alice"))).Admin.CreateDelegationToken(brokertest.Context(t), kadm.CreateDelegationToken{})
	if err != nil || token.Owner.Name != "ALICE" {
		t.Errorf("%+v, %v", token.Owner, err)
	}

	const counted = `kafka_server_socket_server_metrics_%s_authentication_total{listener="SASL_PLAINTEXT"}`
	address := strings.TrimSuffix(strings.TrimPrefix(b.ConsoleURL(), "http://"), "/")
	count := func(outcome string) float64 { return brokertest.Metric(t, address, fmt.Sprintf(counted, outcome)) }
	if succeeded, failed := count("successful"), count("failed"); succeeded < 4 || failed != 3 {
		t.Errorf("%v logins have succeeded, and %v have failed", succeeded, failed)
	}
}
