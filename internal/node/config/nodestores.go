package config

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/certificate"
)

// NodeStores protects the cluster port with the keystore and truststore that a Kafka configuration has for an
// inter-node listener.
type NodeStores struct {
	Identity certificate.Identity
	Trust    certificate.Source
	// ShownOnly means that this node shows its certificate, and checks none. Only Identity is then set.
	ShownOnly bool

	subject    string   // of this node's certificate
	hosts      []string // of the nodes that the configuration names
	superUsers []model.Principal
	rules      *certificate.MappingRules
}

// Admit checks that a certificate that Trust has verified belongs to a node. The same CAs often sign client
// certificates, and the cluster port bypasses all ACLs. So the certificate must name the host of a configured node, have this node's
// own subject, or belong to a super user. A wildcard names no host: other services of the domain may have one.
func (n *NodeStores) Admit(leaf *x509.Certificate) error {
	exact := *leaf
	exact.DNSNames = slices.DeleteFunc(slices.Clone(leaf.DNSNames), func(name string) bool { return strings.Contains(name, "*") })
	if slices.ContainsFunc(n.hosts, func(host string) bool { return exact.VerifyHostname(host) == nil || leaf.Subject.CommonName == host }) {
		return nil
	}
	subject, err := certificate.Subject(leaf)
	if err != nil || subject != "" && subject == n.subject {
		return err
	}
	if user, err := n.rules.User(subject); err == nil && slices.Contains(n.superUsers, model.Principal{Type: "User", Name: user}) {
		return nil
	}
	return fmt.Errorf("the certificate of %q is neither for the host of a node (%s) nor of one of super.users; "+
		"give all nodes the same %s, or, with an authorizer, add that user to super.users", subject, strings.Join(n.hosts, ", "), secretSetting)
}

// borrowStores gives the cluster port the listener's certificate. With checks, it is a proof, and the truststore verifies those of others.
func (s listenerSettings) borrowStores(c *Cluster, checks bool) (err error) {
	algorithm, given := s.given.values["ssl.endpoint.identification.algorithm"]
	borrowed := &ClusterTLS{Stores: &NodeStores{ShownOnly: true}, AnyHost: given && strings.TrimSpace(algorithm.Text) == ""}
	if checks {
		borrowed.Stores, err = s.nodeStores(c, borrowed.AnyHost)
	} else {
		borrowed.Stores.Identity, err = s.identity()
	}
	if err != nil {
		return fmt.Errorf("nodes know each other by certificates, and the stores of listener %s do not allow that: %w; "+
			"correct that, give all nodes the same %s, or set %s (chronik-server init makes them)",
			s.listener, err, secretSetting, strings.Join(tlsSettings[:], ", "))
	}
	c.TLS = borrowed
	return nil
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
	// The voters know only each other's hosts. Where hosts are not checked, all nodes may have one certificate, which they admit.
	if err == nil && !anyHost && c.PeersSetting == votersSetting && !c.Agreement && !c.Bootstrap {
		voters := *n
		voters.hosts = n.hosts[:len(c.Peers)]
		err = voters.Admit(leaf)
	}
	if err == nil {
		n.subject, err = certificate.Subject(leaf)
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
		if c.Stores.ShownOnly {
			o.ClientAuth = tls.NoClientCert
		}
	}
	return o
}

// Trust returns the source of CAFile.
func (c *ClusterTLS) Trust() certificate.Source {
	return certificate.Source{Setting: "cluster.ssl.ca.file", File: c.CAFile,
		PasswordSetting: "cluster.ssl.truststore.password", StorePassword: c.CAPassword}
}
