package goclients

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/chronik/chronik/internal/security/sasl/kerberos/kerberostest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The client finds its ticket in a cache, so there is no KDC.
func TestSaramaLogsInByKerberos(t *testing.T) {
	t.Parallel()
	service := kerberostest.NewService(t, "kafka/127.0.0.1", 1, "one")
	conf := kerberostest.Conf(t)
	b := brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-256",
		"java.security.krb5.conf="+conf, "connections.max.reauth.ms=3600000",
		`sasl.jaas.config=a.Krb5LoginModule required useKeyTab=true principal="kafka/127.0.0.1" keyTab="`+kerberostest.Keytab(t, service)+`";`)
	for _, version := range []int16{sarama.SASLHandshakeV0, sarama.SASLHandshakeV1} {
		c := sarama.NewConfig()
		c.ApiVersionsRequest = version == sarama.SASLHandshakeV1
		c.Net.SASL.Enable, c.Net.SASL.Mechanism, c.Net.SASL.Version = true, sarama.SASLTypeGSSAPI, version
		c.Net.SASL.GSSAPI = sarama.GSSAPIConfig{AuthType: sarama.KRB5_CCACHE_AUTH, CCachePath: service.Cache(t, "alice@"+kerberostest.Realm),
			KerberosConfigPath: conf, ServiceName: "kafka", Username: "alice", Realm: kerberostest.Realm}
		connected, err := sarama.NewClient([]string{b.Addr}, c)
		require.NoError(t, err)
		require.NoError(t, connected.Close())
	}
}
