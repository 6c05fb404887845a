package broker

import (
	"fmt"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/sasl"
)

// secureListeners attaches SASL and the principal mapping rules to the bound listeners.
func (b *Broker) secureListeners() error {
	b.authenticators = map[string]*sasl.Replaceable{}
	for _, l := range b.config.Listeners {
		var login func() server.Handler
		if l.SASL != nil {
			first, err := b.newAuthenticator(l.SASL)
			if err != nil {
				return fmt.Errorf("listener %s: %w", l.Name, err)
			}
			a := sasl.NewReplaceable(first)
			b.authenticators[l.Name] = a
			login = func() server.Handler { return &ticketHandler{Handler: b.handler.Login(a), b: b} }
		}
		for i := range b.bound {
			if bound := &b.bound[i]; bound.Name == l.Name {
				bound.Login, bound.MappingRules, bound.OnTLSAuthentication = login, l.MappingRules, b.handler.AuditTLSAuthentication
			}
		}
	}
	return nil
}

func (b *Broker) newAuthenticator(c *sasl.Config) (*sasl.Authenticator, error) {
	return sasl.New(sasl.Options{
		Config: *c, Credentials: credentials(b.quorum.Image), Tokens: b.config.Tokens, Replays: &b.replays, Logger: b.logger,
	})
}

// startSecurity starts the audit log, the authenticators and the expiry of delegation tokens, if they are
// configured.
func (b *Broker) startSecurity(running *stages) {
	if b.audit != nil {
		running.start("audit", b.audit.Run)
	}
	for _, a := range b.authenticators {
		running.start("sasl", a.Run)
	}
	if b.config.Tokens.Enabled() {
		running.start("tokens", b.expireTokens)
	}
	if inForce := b.quorum.Image().Version; b.config.Authorizer != nil && !inForce.HasSecurity() {
		b.logger.Warn("authorizer.class.name is set, and ACLs are not in force yet: every client may do everything",
			"reason", &meta.VersionNeededError{Needed: meta.Version3, InForce: inForce})
	} else if b.config.Authorizer != nil && b.config.Authorizer.ReadsClaims && !inForce.HasGroupsAndPolicies() {
		b.logger.Warn("sasl.oauthbearer.groups.claim.name is set, and groups do not count yet: their ACLs allow and deny nothing",
			"reason", &meta.VersionNeededError{Needed: meta.Version5, InForce: inForce})
	}
}

// authorizer returns the ACL authorizer, or nil if none is configured.
func (b *Broker) authorizer() *acl.Authorizer {
	if b.config.Authorizer == nil {
		return nil
	}
	return acl.NewAuthorizer(*b.config.Authorizer)
}

// credentials implements sasl.Credentials on the newest metadata.
type credentials func() *meta.Image

func (image credentials) SCRAM(user string, m credential.Mechanism) (credential.SCRAM, bool) {
	return image().Users.Credential(user, m)
}

func (image credentials) Token(id string) *credential.Token { return image().Tokens.ByID(id) }

func (image credentials) Seed() []byte { return image().Users.Seed() }
