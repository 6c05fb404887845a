package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/server"
)

const (
	secretSetting, previousSecretSetting = "cluster.secret", "cluster.previous.secret"
	// secretBytesMin keeps a new secret from being guessed. A password between brokers is taken as it is.
	secretBytesMin = 16
)

// ClusterSecrets are the secrets with which nodes prove themselves at the cluster port.
type ClusterSecrets struct {
	// Present and Previous are those that this node proves. They are the same unless the secret is being changed.
	Present, Previous Secret
	// Others are accepted too, since each broker of a Kafka cluster may have a user of its own.
	Others []Secret
}

// protectNodes decides how nodes prove themselves at the cluster port: by chronik's own settings, or else by the credentials that a
// file for Kafka has between brokers. A cluster that needs no proof gets none from Kafka's settings.
func (s *security) protectNodes(c *Config) error {
	cluster := c.Cluster
	if cluster == nil {
		return nil
	}
	cluster.Open = !boolean(s.given, tlsRequiredSetting)
	secret := s.given.text(secretSetting)
	switch v, ok := s.given.get(secretSetting); {
	case strings.Contains(secret, "${"):
		return fmt.Errorf("%s: %s has a placeholder that nothing has filled in; name its provider in config.providers, or write the secret itself",
			v.Origin, secretSetting)
	case ok && len(secret) < secretBytesMin:
		return fmt.Errorf("%s: %s is shorter than %d bytes; make one with openssl rand -hex 16", v.Origin, secretSetting, secretBytesMin)
	}
	if cluster.TLS != nil {
		s.addSecretFile("cluster.ssl.key.file", cluster.TLS.KeyFile)
	}
	if (cluster.TLS == nil || cluster.Open) && (c.HasSecurity() || len(nodeProtection(s.given)) > 0) {
		if err := s.borrowCredentials(c, secret != ""); err != nil {
			return err
		}
	}
	// An open port keeps Kafka's password as the previous secret, so that a running cluster can get from the one to the other.
	borrowed := cmp.Or(cluster.Secrets, new(ClusterSecrets))
	present, previous := cmp.Or(Secret(secret), borrowed.Present), cmp.Or(Secret(s.given.text(previousSecretSetting)), borrowed.Present)
	switch {
	case present != "":
		cluster.Secrets = &ClusterSecrets{Present: present, Previous: cmp.Or(previous, present), Others: borrowed.Others}
	case previous != "":
		return fmt.Errorf("%s set, and there is no present secret; set %s, or leave it out", namedAt(s.given, []string{previousSecretSetting}), secretSetting)
	}
	return nil
}

// borrowCredentials adds to the cluster port what Kafka's nodes would prove to each other. Unless the port is open, chronik's own
// settings replace that.
//
// The controller listener comes first, because nodes of all roles have its credentials. If no listener between nodes has a proof, a
// broker's own login on another listener will do.
func (s *security) borrowCredentials(c *Config, hasSecret bool) (err error) {
	cluster, between := c.Cluster, interNodeListeners(s.given)
	ownSettings := cluster.TLS != nil || hasSecret
	wantsLogin := func() bool { return cluster.Secrets == nil && (!hasSecret || cluster.Open) }
	for _, listener := range between {
		of, protocol := s.of(listener), s.given.protocolOf(listener)
		if protocol.HasSASL() && wantsLogin() {
			if cluster.Secrets, err = of.nodeLogin(c, true); err != nil {
				return err
			}
		}
		// On a listener with SASL, Kafka takes a certificate for a proof only if that listener requires one.
		certified := protocol == server.SSL || s.given.hasAny(of.own("ssl.client.auth")) && of.text("ssl.client.auth") == "required"
		if certified && !ownSettings && of.hasStores() {
			if err = of.borrowStores(cluster, true); err == nil || !cluster.Open {
				return err
			}
		}
		if cluster.Secrets != nil {
			break
		}
	}
	for _, l := range c.Listeners {
		if l.SASL != nil && wantsLogin() {
			if cluster.Secrets, err = s.of(l.Name).nodeLogin(c, false); err != nil {
				return err
			}
		}
	}
	// Other nodes may require a certificate that this one does not, as dedicated controllers do of brokers.
	at := slices.IndexFunc(between, func(listener string) bool { return s.of(listener).hasStores() })
	if at >= 0 && cluster.TLS == nil && (hasSecret || cluster.Secrets != nil || cluster.Open) && len(nodeProtection(s.given)) > 0 {
		return s.of(between[at]).borrowStores(cluster, false)
	}
	return nil
}

// nodeLogin returns the password with which a Kafka broker would log in at a listener, or nil. Whoever knows it can do everything
// as a node, so it has to be that of a user whom ACLs do not hold back anyway. between says that the listener is one between nodes.
func (s listenerSettings) nodeLogin(c *Config, between bool) (*ClusterSecrets, error) {
	supers, err := s.superUsers()
	if err != nil {
		return nil, err
	}
	isSuper := func(user string) bool { return slices.Contains(supers, model.Principal{Type: "User", Name: user}) }
	var ofSuper, ofAnybody Secret
	var others []Secret
	for _, s.mechanism = range mechanisms {
		modules, err := s.loginModules()
		if err != nil {
			return nil, fmt.Errorf("listener %s: %w", s.listener, err)
		}
		for _, m := range modules {
			password := Secret(cmp.Or(m.Options["password"], m.Options["clientSecret"]))
			ofAnybody = cmp.Or(ofAnybody, password)
			if isSuper(cmp.Or(m.Options["username"], m.Options["clientId"])) {
				ofSuper = cmp.Or(ofSuper, password)
			}
		}
		users := plainUsers(modules)
		for _, user := range slices.Sorted(maps.Keys(users)) {
			if password := Secret(users[user]); isSuper(user) && password != "" && !slices.Contains(others, password) {
				others = append(others, password)
			}
		}
	}
	own := ofSuper
	if c.Authorizer == nil || between && c.Authorizer.AllowIfNoACL {
		own = cmp.Or(own, ofAnybody)
	}
	if own == "" {
		return nil, nil
	}
	return &ClusterSecrets{Present: own, Others: others}, nil
}

// admitsAnybody reports whether a node without any proof can connect to the cluster port.
func (c *Cluster) admitsAnybody() bool {
	return c.Open || c.Secrets == nil && c.TLS == nil
}

// unprotectedNodes refuses a cluster port without proofs, where anybody could read and change everything, if the cluster has logins or
// ACLs, or if its configuration asks for TLS or SASL between nodes.
func unprotectedNodes(g given, c *Config) []string {
	if c.Cluster == nil || c.Cluster.Open || !c.Cluster.admitsAnybody() {
		return nil
	}
	cause := "this cluster has logins or ACLs"
	if asked := nodeProtection(g); len(asked) > 0 {
		cause = "protection between nodes is asked for (" + strings.Join(asked, ", ") + ")"
	} else if !c.HasSecurity() {
		return nil
	}
	set := func(name, text string) string {
		if c.InImage {
			name = Variable(name)
		}
		return name + "=" + text
	}
	return []string{fmt.Sprintf("%s, and any node could join at the cluster port %s, since the configuration has neither a super user's "+
		"password nor client certificates between brokers: give all nodes, dedicated controllers too, the same %s "+
		"(openssl rand -hex 16 makes one), or set %s (chronik-server init makes them); in a running cluster, also set %s "+
		"until every node has restarted with that; %[5]s alone keeps the port open to anybody",
		cause, c.Cluster.Bind[0], set(secretSetting, "SECRET"), strings.Join(tlsSettings[:], ", "), set(tlsRequiredSetting, "false"))}
}
