package oauth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4/json"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Grant is what a valid token says.
type Grant struct {
	Subject string
	Expires time.Time
}

// ErrScope is the error of a token that lacks nothing but a scope.
var ErrScope = errors.New("the token lacks a scope of sasl.oauthbearer.required.scope")

// grant judges claims whose signature is good.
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
		// Only the skew has let the token in. Its session must not be over before it begins.
		g.Expires = g.Expires.Add(c.ClockSkew)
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

// scopes reads both forms that providers use: words in a string, and a list.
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
