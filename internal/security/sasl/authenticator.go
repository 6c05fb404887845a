// Package sasl authenticates clients: it is the server side of PLAIN, SCRAM, OAUTHBEARER and GSSAPI. It sees only a
// mechanism's messages, not connections or Kafka's frames.
//
// Unauthenticated clients drive all of it, so it guarantees three things:
//
//  1. An exchange has at most three steps, and its messages are bounded.
//  2. In an exchange, a wrong password costs a few hashes, and leaves no state behind.
//  3. An unknown user follows the same code path as a wrong password. Only Failure.Reason distinguishes them.
package sasl

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/sasl/kerberos"
	"github.com/chronik/chronik/internal/security/sasl/oauth"
)

// The names of the mechanisms. Those of SCRAM come from credential.Mechanism.
const (
	Plain       = "PLAIN"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI"
)

// Config is a listener's SASL configuration.
type Config struct {
	Mechanisms []string                 // sasl.enabled.mechanisms
	Plain      map[string]string        // PLAIN's passwords, by user
	OAuth      *oauth.Config            // needed for OAUTHBEARER
	Kerberos   *kerberos.Acceptor       // needed for GSSAPI
	ReauthMax  map[string]time.Duration // connections.max.reauth.ms, by mechanism; zero: no limit
}

// String leaves the passwords out.
func (c Config) String() string { return strings.Join(c.Mechanisms, ",") }

// Credentials gives access to the cluster's current credentials. Its methods are called concurrently and must not
// block. Callers do not modify the results.
type Credentials interface {
	SCRAM(user string, m credential.Mechanism) (credential.SCRAM, bool)
	// Token returns a delegation token, or nil if the id is unknown.
	Token(id string) *credential.Token
	// Seed returns a stable secret that all nodes share. It may be empty while there is no user.
	Seed() []byte
}

// Options configures an Authenticator.
type Options struct {
	Config      Config
	Credentials Credentials
	Tokens      credential.TokenConfig
	Logger      *slog.Logger
	// Replays is needed for GSSAPI. All Authenticators of a node share one, also those that replace others.
	Replays *kerberos.Replays
}

// Authenticator starts the SASL exchanges of one listener. It may be used concurrently.
type Authenticator struct {
	config      Config
	credentials Credentials
	mechanisms  map[string]step // the first step of each
	validator   *oauth.Validator
}

// New returns an Authenticator. It starts no goroutine.
func New(o Options) (*Authenticator, error) {
	a := &Authenticator{config: o.Config, credentials: o.Credentials, mechanisms: map[string]step{}}
	if slices.Contains(o.Config.Mechanisms, OAuthBearer) {
		if o.Config.OAuth == nil {
			return nil, errors.New("OAUTHBEARER needs sasl.oauthbearer.jwks.endpoint.url")
		}
		var err error
		if a.validator, err = oauth.NewValidator(*o.Config.OAuth, o.Logger); err != nil {
			return nil, err
		}
	}
	for _, name := range o.Config.Mechanisms {
		switch name {
		case Plain:
			a.mechanisms[name] = newPlain(o.Config.Plain).first
		case credential.SHA256.String():
			a.mechanisms[name] = newSCRAM(credential.SHA256, o).first
		case credential.SHA512.String():
			a.mechanisms[name] = newSCRAM(credential.SHA512, o).first
		case OAuthBearer:
			a.mechanisms[name] = bearer{a.validator}.first
		case GSSAPI:
			if o.Config.Kerberos == nil || o.Replays == nil {
				return nil, errors.New("GSSAPI needs a keytab in sasl.jaas.config, and a replay cache")
			}
			a.mechanisms[name] = gssapi{o.Config.Kerberos, o.Replays}.first
		default:
			return nil, fmt.Errorf("sasl.enabled.mechanisms: %q is none of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and GSSAPI", name)
		}
	}
	return a, nil
}

// Run refreshes the keys of OAUTHBEARER. It returns nil when ctx ends, and never before.
func (a *Authenticator) Run(ctx context.Context) error {
	if a.validator != nil {
		a.validator.Run(ctx)
	}
	<-ctx.Done()
	return nil
}

// Mechanisms returns the mechanisms that Begin accepts. The caller must not change them.
func (a *Authenticator) Mechanisms() []string { return a.config.Mechanisms }

// Begin starts an exchange, if the mechanism is enabled.
func (a *Authenticator) Begin(mechanism string) (Exchange, bool) {
	first, ok := a.mechanisms[mechanism]
	if !ok {
		return nil, false
	}
	return &exchange{of: a, mechanism: strings.Clone(mechanism), next: first}, true
}

// Knows reports whether the user or the delegation token that a client has logged in with still exists. A user who has only got
// a new password does, so that applications can change over one by one. Other systems keep the users of OAuth and Kerberos.
func (a *Authenticator) Knows(who *Identity) bool {
	switch name := who.Principal.Name; {
	case who.ByToken:
		token := a.credentials.Token(who.token)
		return token != nil && time.Now().Before(token.Expiry.Time())
	case who.mechanism == Plain:
		_, known := a.config.Plain[name]
		return known
	case strings.HasPrefix(who.mechanism, "SCRAM-"):
		return a.storedKeys(name) != [2]string{}
	}
	return true
}

// storedKeys returns a user's stored key for each kind of SCRAM, or "" where it has none.
func (a *Authenticator) storedKeys(user string) [2]string {
	sha256, _ := a.credentials.SCRAM(user, credential.SHA256)
	sha512, _ := a.credentials.SCRAM(user, credential.SHA512)
	return [2]string{string(sha256.StoredKey), string(sha512.StoredKey)}
}

// watch returns a function that reports whether a user's SCRAM passwords are still those of now.
func (a *Authenticator) watch(user string) (unchanged func() bool) {
	keys := a.storedKeys(user)
	return func() bool { return a.storedKeys(user) == keys }
}

// explain corrects the reason of a failure whose user is unknown to its mechanism, but has a password for another one. It does the
// same work for every failure, so that its duration reveals no user.
func (a *Authenticator) explain(f *Failure) {
	const noneHere = "no password for this mechanism; the user has one for "
	_, plain := a.config.Plain[f.User]
	_, sha256 := a.credentials.SCRAM(f.User, credential.SHA256)
	_, sha512 := a.credentials.SCRAM(f.User, credential.SHA512)
	switch {
	case f.Reason != unknownUser:
	case sha512:
		f.Reason = noneHere + "SCRAM-SHA-512"
	case sha256:
		f.Reason = noneHere + "SCRAM-SHA-256"
	case plain:
		f.Reason = noneHere + Plain
	}
}
