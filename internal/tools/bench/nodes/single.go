package nodes

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/setup"
)

// settingsOf returns a single node's settings, which are the same for both systems. The plaintext listener on loopback is
// for the setup and for Kafka's internal requests, and its anonymous user is the super user.
func settingsOf(security comparison.Security) []string {
	if security == comparison.TLSAlone {
		return nil
	}
	return []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS",
		"sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=" + scramModule + ";",
	}
}

const scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"

// single implements comparison.Node. Clients reach it over TLS.
type single struct{ *Measured }

// startSingle starts a node that was prepared with settingsOf. On failure it closes the node.
func startSingle(ctx context.Context, n *Measured, security comparison.Security) (comparison.Node, error) {
	s := &single{n}
	if err := s.start(ctx, security); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// AddTLS gives nodes that have not started a listener with TLS, and writes CommandConfig. A password adds SASL for the load's user.
func (n *Measured) AddTLS(password string) error {
	made := filepath.Join(n.Dir, "certificates") // only the certificates in it are used
	if _, _, err := setup.Create(made, setup.Plan{Hosts: []string{"localhost"}, KafkaPort: 1}, setup.DaysMax); err != nil {
		return err
	}
	keystore, truststore := filepath.Join(made, "node1", "keystore.pem"), filepath.Join(made, "node1", "nodes-ca.pem")
	protocol := "SSL"
	if password != "" {
		protocol = "SASL_SSL"
	}
	file := fmt.Appendf(nil, "security.protocol=%s\nssl.truststore.location=%s\n"+
		"sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=%s username=%q password=%q;\n",
		protocol, truststore, scramModule, user, password)
	return errors.Join(os.WriteFile(n.CommandConfig(), file, 0o600), n.SecureBy(protocol, keystore))
}

func (s *single) start(ctx context.Context, security comparison.Security) error {
	password := ""
	if security == comparison.Secured {
		password = rand.Text()
	}
	if err := s.AddTLS(password); err != nil {
		return err
	}
	if err := s.Cluster.Start(ctx, s.IDs()...); err != nil {
		return err
	}
	route := s.route(startTopic)
	if err := route.Create(ctx, s.IDs()...); err != nil || security == comparison.TLSAlone {
		return err
	}
	if err := restrict(ctx, client.Options{Servers: s.Addrs()}, password); err != nil {
		return err
	}
	asUser, err := client.ReadCommandConfig(s.CommandConfig())
	if err != nil {
		return err
	}
	asUser.Servers = s.Bootstrap()
	return awaitRestricted(ctx, asUser)
}

// Bootstrap returns the address of the TLS listener.
func (s *single) Bootstrap() []string { return s.SecureAddrs() }

// CommandConfig returns the path of the clients' properties file.
func (n *Measured) CommandConfig() string { return filepath.Join(n.Dir, "client.properties") }
