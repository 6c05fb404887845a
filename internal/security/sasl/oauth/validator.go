// Package oauth validates the access tokens of an OAuth provider: signed JWTs, against the keys
// that the provider publishes (KIP-768). Only Run talks to the provider. No error quotes a token.
package oauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"github.com/chronik/chronik/internal/security/certificate"
)

// Config says whose tokens are accepted. The settings' names begin with sasl.oauthbearer.
type Config struct {
	JWKSURL         string        // jwks.endpoint.url: https, http or file
	Refresh         time.Duration // jwks.endpoint.refresh.ms
	RetryBackoff    time.Duration // jwks.endpoint.retry.backoff.ms
	RetryBackoffMax time.Duration // jwks.endpoint.retry.backoff.max.ms
	ClockSkew       time.Duration // clock.skew.seconds
	Issuer          string        // expected.issuer; empty: any
	Audiences       []string      // expected.audience: a token names one of them; empty: any
	RequiredScopes  []string      // required.scope: a token has all of them
	SubjectClaim    string        // sub.claim.name
	ScopeClaim      string        // scope.claim.name
	GroupsClaim     string        // groups.claim.name; empty: tokens give no groups
	GroupsDelimiter string        // groups.claim.delimiter
	// Trust has the CAs of JWKSURL. If it is not given, they are the system's.
	Trust certificate.Source
}

// Validator validates tokens. It may be used concurrently.
type Validator struct {
	config Config
	keys   *keyring
	// verifying is a semaphore for signature checks. Unauthenticated clients can cause that work, so it gets a quarter
	// of the CPUs.
	verifying chan struct{}
}

// NewValidator reads the files that c names. It does not contact the provider, which may be down.
func NewValidator(c Config, logger *slog.Logger) (*Validator, error) {
	from, err := newSource(c)
	if err != nil {
		return nil, err
	}
	from.trust.LogDropped(logger)
	return newValidator(c, from, logger), nil
}

func newValidator(c Config, from source, logger *slog.Logger) *Validator {
	return &Validator{
		config:    c,
		keys:      newKeyring(from, c, logger),
		verifying: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/4)),
	}
}

// Run keeps the keys fresh until ctx ends.
func (v *Validator) Run(ctx context.Context) { v.keys.run(ctx) }

// validationMax limits a token's wait for the semaphore and for keys. Clients time out after ten seconds.
const validationMax = 8 * time.Second

// Validate checks a token and returns its grant. A token with an unknown key waits for the next fetch, so that a
// provider may use a key as soon as it publishes it. With an error, the subject is still set if the provider has
// signed the token.
func (v *Validator) Validate(ctx context.Context, token string) (Grant, error) {
	ctx, cancel := context.WithTimeout(ctx, validationMax)
	defer cancel()
	begun := v.keys.begun.Load()
	for {
		held := v.keys.held.Load()
		claims, err := v.verify(ctx, held.keys, token)
		switch {
		case err == nil:
			return v.config.grant(claims, time.Now())
		case !errors.Is(err, errUnknownKey):
			return Grant{}, err
		case held.fetch > begun && !held.failed:
			return Grant{}, err
		case held.fetch > begun || !v.keys.awaitNext(ctx, held):
			return Grant{}, fmt.Errorf("%w, and %s gives no keys now", err, urlSetting)
		}
	}
}

func (v *Validator) verify(ctx context.Context, keys keySet, token string) ([]byte, error) {
	select {
	case v.verifying <- struct{}{}:
		defer func() { <-v.verifying }()
		return keys.verify(token)
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for a turn to verify the token: %w", ctx.Err())
	}
}
