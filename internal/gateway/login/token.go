package login

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/chronik/chronik/internal/gateway/oidc"
)

// Refresh exchanges a token for a new one.
type Refresh func(context.Context, oidc.Token) (oidc.Token, error)

// ByToken logs in with OAUTHBEARER. The identity is valid as long as the token, or one of its refreshed successors.
func (g *Gate) ByToken(ctx context.Context, token oidc.Token, refresh Refresh) (Identity, error) {
	b := &bearer{refresh: refresh}
	b.hold(token)
	if err := g.try(ctx, b); err != nil {
		return Identity{}, err
	}
	return Identity{Principal: "User:" + token.Subject, Options: g.options(b), Check: b.check}, nil
}

// bearer is an OAUTHBEARER mechanism that always uses the session's newest token.
type bearer struct {
	token   atomic.Pointer[oidc.Token]
	refresh Refresh
	due     time.Time // of the next refresh; only check uses it
}

// hold stores a token, and schedules its refresh for when half of its remaining lifetime has passed.
func (b *bearer) hold(token oidc.Token) {
	b.token.Store(&token)
	b.due = time.Now().Add(time.Until(token.Expires) / 2)
}

// check is the Identity.Check: it refreshes the token when that is due, and fails once it has expired.
func (b *bearer) check(ctx context.Context) error {
	token := *b.token.Load()
	if token.Refresh != "" && !time.Now().Before(b.due) {
		switch next, err := b.refresh(ctx, token); {
		case errors.Is(err, oidc.ErrDenied), err == nil && next.Subject != token.Subject:
			return ErrRefused
		case err == nil:
			token = next
		}
		b.hold(token) // while the provider is down, the old token stays valid
	}
	if !time.Now().Before(token.Expires) {
		return ErrRefused
	}
	return nil
}

func (*bearer) Name() string { return "OAUTHBEARER" }

func (b *bearer) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	return oauth.Auth{Token: b.token.Load().Access}.AsMechanism().Authenticate(ctx, host)
}
