package config

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/certificate"
)

// NodeStores protects the cluster port with the keystore and truststore that a Kafka configuration has for an
// inter-node listener.
type NodeStores struct {
	Identity certificate.Identity
	Trust    certificate.Source

	hosts      []string // of the nodes that the configuration names
	superUsers []model.Principal
	rules      *certificate.MappingRules
}

// Admit checks that a certificate that Trust has verified belongs to a node. The same CAs often sign client
// certificates, and the cluster port bypasses all ACLs. So the certificate must be for the host of a configured node,
// or belong to a super user.
func (n *NodeStores) Admit(leaf *x509.Certificate) error {
	if slices.ContainsFunc(n.hosts, func(host string) bool { return leaf.VerifyHostname(host) == nil }) {
		return nil
	}
	subject, err := certificate.Subject(leaf)
	if err != nil {
		return err
	}
	if user, err := n.rules.User(subject); err == nil && slices.Contains(n.superUsers, model.Principal{Type: "User", Name: user}) {
		return nil
	}
	return fmt.Errorf("the certificate of %q is neither for the host of a node (%s) nor of one of super.users",
		subject, strings.Join(n.hosts, ", "))
}

// protectNodes gives the cluster port a listener's stores, if the configuration asks for protection between nodes and
// has no cluster.ssl.* files.
func (s *security) protectNodes(c *Config) error {
	switch {
	case c.Cluster == nil:
		return nil
	case c.Cluster.TLS != nil:
		s.addSecretFile("cluster.ssl.key.file", c.Cluster.TLS.KeyFile)
		return nil
	case len(nodeProtection(s.given)) == 0:
		return nil
	}
	open := s.inImage && leavesControllersOpen(s.given)
	var err error
	// A dedicated controller of such a file has no certificate, so a broker that may have joined one cannot require it.
	if !open || !c.Cluster.Derived && len(c.Listeners) > 0 {
		err = s.requireStores(c)
	}
	algorithm, given := s.given.values["ssl.endpoint.identification.algorithm"]
	anyHost := given && strings.TrimSpace(algorithm.Text) == ""
	if open && c.Cluster.TLS == nil && (err == nil || anyHost) { // a wrong certificate must not open a port that was closed
		return s.leaveOpen(c, anyHost)
	}
	return err
}

// leaveOpen gives the cluster port the protection that Kafka has with an open controller listener: anybody may connect, and
// records are encrypted between brokers if the listener between them has TLS.
func (s *security) leaveOpen(c *Config, anyHost bool) error {
	if len(c.Listeners) > 0 {
		between := c.Listeners[interBrokerListener(s.given, c.Listeners)]
		of := s.of(between.Name)
		if between.TLS != nil && !of.hasStores() {
			return nil // unprotectedNodes reports this
		}
		if between.TLS != nil {
			stores, err := of.nodeStores(&Cluster{Advertised: c.Cluster.Advertised}, anyHost)
			if err != nil {
				return unfitStores(between.Name, err)
			}
			c.Cluster.TLS = &ClusterTLS{Stores: stores, Optional: true, AnyHost: anyHost}
		}
	}
	c.Cluster.Open = true
	return nil
}

func unfitStores(listener string, err error) error {
	return fmt.Errorf("nodes know each other by certificates, and the stores of listener %s do not allow that: %w; "+
		"correct that, or set %s (chronik-server init makes them)", listener, err, strings.Join(tlsSettings[:], ", "))
}

// requireStores makes the nodes know each other by the stores of the first listener between them that has any.
func (s *security) requireStores(c *Config) error {
	for _, setting := range [...]string{"controller.listener.names", "inter.broker.listener.name", "security.inter.broker.protocol"} {
		for _, listener := range settings.SplitList(s.given.values[setting].Text) {
			of := s.of(listener)
			if !of.hasStores() {
				continue
			}
			stores, err := of.nodeStores(c.Cluster, false)
			if err != nil {
				return unfitStores(listener, err)
			}
			if !s.given.hasAny(of.own("ssl.client.auth")) || of.text("ssl.client.auth") != "required" {
				s.warn("nodes know each other by certificates alone: whoever has one for a node's host, a wildcard too, "+
					"that the truststore of listener %s accepts can change everything; set %s=required if that is meant, or else %s",
					listener, of.own("ssl.client.auth"), strings.Join(tlsSettings[:], ", "))
			}
			c.Cluster.TLS = &ClusterTLS{Stores: stores, Optional: !boolean(s.given, tlsRequiredSetting)}
			return nil
		}
	}
	return nil // unprotectedNodes reports this
}

func (s listenerSettings) hasStores() bool {
	has := func(setting string) bool { return s.given.hasAny(s.own(setting), setting) }
	return (has("ssl.keystore.location") || has("ssl.keystore.key")) &&
		(has("ssl.truststore.location") || has("ssl.truststore.certificates"))
}

func (s listenerSettings) nodeStores(c *Cluster, anyHost bool) (n *NodeStores, err error) {
	n = new(NodeStores)
	if n.Identity, err = s.identity(); err != nil {
		return nil, err
	}
	if n.Trust, err = s.trust(); err != nil {
		return nil, err
	}
	if n.rules, err = s.mappingRules(); err != nil {
		return nil, err
	}
	if n.superUsers, err = s.superUsers(); err != nil {
		return nil, err
	}
	for _, p := range c.Peers {
		n.hosts = append(n.hosts, hostOf(p.Address))
	}
	own := hostOf(c.Advertised)
	if own != "" {
		n.hosts = append(n.hosts, own)
	}
	if anyHost {
		own = ""
	}
	leaf, err := n.verifyOwn(own)
	if err == nil && c.PeersSetting == votersSetting { // all nodes have the same voters, so they will decide the same
		err = n.Admit(leaf)
	}
	return n, err
}

// verifyOwn checks this node's certificate as the other nodes will, including the host if it is known. If Kafka's
// brokers used SASL between them, the certificate has never had to work as a client certificate.
func (n *NodeStores) verifyOwn(host string) (*x509.Certificate, error) {
	own, err := n.Identity.Load()
	if err != nil {
		return nil, err
	}
	chain, err := x509.ParseCertificates(slices.Concat(own.Certificate...))
	if err != nil {
		return nil, err
	}
	o := x509.VerifyOptions{DNSName: host, Intermediates: x509.NewCertPool()}
	if o.Roots, err = n.Trust.Authorities(); err != nil {
		return nil, err
	}
	for _, signer := range chain[1:] {
		o.Intermediates.AddCert(signer)
	}
	for _, usage := range [...]x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		o.KeyUsages = []x509.ExtKeyUsage{usage}
		if _, err := chain[0].Verify(o); err != nil {
			return nil, fmt.Errorf("the certificate of %s has to be for this node's host, "+
				"for serverAuth and clientAuth, and signed by one of %s (%w)",
				n.Identity.Chain.Setting, n.Trust.Setting, err)
		}
	}
	return chain[0], nil
}

// Options returns the stores of the cluster port.
func (c *ClusterTLS) Options() certificate.Options {
	o := certificate.Options{Listener: "between nodes", ClientAuth: tls.RequireAndVerifyClientCert, Identity: c.Identity(), Trust: c.Trust()}
	if c.Stores != nil {
		o.Identity, o.Trust = c.Stores.Identity, c.Stores.Trust
	}
	return o
}

// Trust returns the source of CAFile. It skips unparsable certificates, as released versions do.
func (c *ClusterTLS) Trust() certificate.Source {
	return certificate.Source{Setting: "cluster.ssl.ca.file", File: c.CAFile, SkipDamaged: true,
		PasswordSetting: "cluster.ssl.truststore.password", StorePassword: c.CAPassword}
}
