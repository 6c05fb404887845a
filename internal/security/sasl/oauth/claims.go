package oauth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4/json"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/chronik/chronik/internal/security/acl"
)

// Grant is the subject, expiry and groups of a valid token.
type Grant struct {
	Subject string
	Expires time.Time
	Groups  acl.Claim
}

// ErrScope is the error for a token that is valid except for a missing scope.
var ErrScope = errors.New("the token lacks a scope of sasl.oauthbearer.required.scope")

// grant checks the claims of a token whose signature is verified.
func (c Config) grant(claims []byte, now time.Time) (Grant, error) {
	var registered jwt.Claims
	var all map[string]any
	if json.Unmarshal(claims, &registered) != nil || json.Unmarshal(claims, &all) != nil {
		return Grant{}, errors.New("the token's claims are malformed")
	}
	subject, _ := all[c.SubjectClaim].(string)
	g := Grant{Subject: subject, Expires: registered.Expiry.Time()}
	if strings.TrimSpace(subject) == "" {
		return g, fmt.Errorf("the token names nobody in its claim %q (sasl.oauthbearer.sub.claim.name)", c.SubjectClaim)
	}
	if err := c.check(registered, now); err != nil {
		return g, err
	}
	granted := scopes(all[c.ScopeClaim])
	for _, scope := range c.RequiredScopes {
		if !slices.Contains(granted, scope) {
			return g, fmt.Errorf("%w: %q", ErrScope, scope)
		}
	}
	if !now.Before(g.Expires) {
		// The token is valid only because of the clock skew. Its session must not end before it begins.
		g.Expires = g.Expires.Add(c.ClockSkew)
	}
	var err error
	if g.Groups, err = c.groups(all); err != nil {
		return g, fmt.Errorf("the token's claim %q (sasl.oauthbearer.groups.claim.name): %w", c.GroupsClaim, err)
	}
	return g, nil
}

func (c Config) check(claims jwt.Claims, now time.Time) error {
	switch {
	case claims.Expiry == nil:
		return errors.New("the token has no expiry")
	case !now.Add(-c.ClockSkew).Before(claims.Expiry.Time()):
		return fmt.Errorf("the token expired at %s", claims.Expiry.Time().UTC().Format(time.RFC3339))
	case now.Add(c.ClockSkew).Before(claims.NotBefore.Time()):
		return fmt.Errorf("the token is not valid before %s", claims.NotBefore.Time().UTC().Format(time.RFC3339))
	case c.Issuer != "" && claims.Issuer != c.Issuer:
		return fmt.Errorf("the token's issuer %q is not sasl.oauthbearer.expected.issuer", claims.Issuer)
	case len(c.Audiences) > 0 && !slices.ContainsFunc(c.Audiences, claims.Audience.Contains):
		return fmt.Errorf("the token's audience %q is not in sasl.oauthbearer.expected.audience", claims.Audience)
	}
	return nil
}

// scopes parses both forms that providers use: a space-separated string, and a list.
func scopes(claim any) []string {
	if words, ok := claim.(string); ok {
		return strings.Fields(words)
	}
	list, _ := claim.([]any)
	var found []string
	for _, item := range list {
		if scope, ok := item.(string); ok {
			found = append(found, scope)
		}
	}
	return found
}
