package broker

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/settings"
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

// startSecurity starts the audit log, the authenticators, the closing of revoked logins and the expiry of delegation
// tokens, if they are configured.
func (b *Broker) startSecurity(running *stages) {
	if b.audit != nil {
		running.start("audit", b.audit.Run)
	}
	for _, a := range b.authenticators {
		running.start("sasl", a.Run)
	}
	if len(b.authenticators) > 0 {
		running.start("logins", b.closeRevoked)
	}
	if b.config.Tokens.Enabled() {
		running.start("tokens", b.expireTokens)
	}
}

// checkAccessInForce stops a node that would not apply the cluster's ACLs.
func (b *Broker) checkAccessInForce() error {
	if b.config.Authorizer == nil && b.quorum.Image().ACLs.Len() > 0 && len(b.config.Listeners) > 0 {
		return errors.New("the cluster has ACLs, and without an authorizer this node would allow everything: set authorizer.class.name=" +
			settings.StandardAuthorizer + " and super.users. " +
			"To do without ACLs, then delete them with chronik acl delete --principal NAME, and remove both settings")
	}
	return nil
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
