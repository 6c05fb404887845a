package config

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// saslBetweenNodes returns the file of one of three nodes that use SASL_SSL, with stores from the given CA.
func saslBetweenNodes(t *testing.T, authority *certtest.Authority) string {
	t.Helper()
	own := authority.Issue(t, pkix.Name{CommonName: "node"})
	return ofThree + controllers +
		"listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL\nsasl.enabled.mechanisms=SCRAM-SHA-512\n" +
		"listener.name.controller.ssl.client.auth=required\n" +
		"ssl.keystore.location=" + tempFile(t, own.Certificate+own.Key, 0o600) + "\nssl.truststore.location=" +
		tempFile(t, authority.PEM, 0o644) + "\n"
}

func TestKafkasStoresAdmitNodesAndNoClients(t *testing.T) {
	authority := certtest.NewAuthority(t, "shop")
	file := saslBetweenNodes(t, authority) + authorized + "super.users=User:root\nssl.principal.mapping.rules=RULE:CN=(.*)/$1/\n"
	file += "controller.quorum.voters=1@127.0.0.1:1,2@b.example:2\n"
	stores := mustLoad(t, user{file: file}).Cluster.TLS.Stores
	f := func(name, host string, want bool) {
		t.Helper()
		pair := authority.Issue(t, pkix.Name{CommonName: name})
		c, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
		require.NoError(t, err)
		c.Leaf.DNSNames, c.Leaf.IPAddresses = []string{host}, nil
		if err := stores.Admit(c.Leaf); (err == nil) != want {
			t.Errorf("%s: %v, want admitted: %t", name, err, want)
		}
	}
	f("second", "b.example", true)
	f("b.example", "app.example", true)
	f("node", "app.example", true)
	f("root", "app.example", true)
	f("alice", "app.example", false)
	f("alice", "*.example", false)
}

func TestStoresThatCannotProtectNodesSayWhatToWrite(t *testing.T) {
	file := saslBetweenNodes(t, certtest.NewAuthority(t, "shop"))
	const instead = "set cluster.ssl.certificate.file, cluster.ssl.key.file, cluster.ssl.ca.file"
	refused(t, file+"ssl.truststore.location=\n", instead)
	stops(t, user{file: file + "listener.name.controller.ssl.truststore.location=" +
		tempFile(t, certtest.NewAuthority(t, "other").PEM, 0o644)}, instead)
	stops(t, user{file: file + "controller.quorum.voters=1@a.example:1,2@b.example:1\n"}, "not a.example")
	stops(t, user{file: file + "controller.quorum.voters=2@a.example:1,3@b.example:1\n"}, "nor of one of super.users")
	refused(t, file+"listener.name.controller.ssl.client.auth=none\n", instead) // Kafka would ask for a login
}

func TestTheClusterPortsOwnFilesComeFirst(t *testing.T) {
	file := saslBetweenNodes(t, certtest.NewAuthority(t, "shop")) + certified +
		"cluster.ssl.keystore.password=1\ncluster.ssl.key.password=2\ncluster.ssl.truststore.password=3\ncluster.ssl.required=false\n"
	want := ClusterTLS{CertificateFile: "c", KeyFile: "k", CAFile: "a", StorePassword: "1", KeyPassword: "2",
		CAPassword: "3"}
	if got := warns(t, user{file: file}).Cluster.TLS; *got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
