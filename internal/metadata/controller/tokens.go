package controller

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/credential"
)

// Any authenticated client may create delegation tokens, and every node holds all of them in memory, so they are limited.
const (
	// tokensMax limits all tokens, and requestedTokensMax those created by one principal. Even tokens of the maximum
	// size then fill less than half of the largest snapshot.
	tokensMax, requestedTokensMax = 100_000, 10_000
	// renewersMax bounds the renewers of a token, and tokenBytesMax the names of all its principals.
	renewersMax, tokenBytesMax = 100, 4 << 10
	// namedRenewersMax bounds the renewers of all tokens that one principal has created, since each is indexed.
	namedRenewersMax = 100_000
)

// CreateToken creates a delegation token. The sending node has authorized the requester, and applied its own settings
// to the periods.
type CreateToken struct {
	Owner, Requester model.Principal
	Renewers         []model.Principal
	// Period is how long the token is valid unless it is renewed, and Lifetime is its maximum lifetime.
	Period, Lifetime time.Duration
	// BySCRAM means that the requester has logged in with a credential of the cluster. It must still have one, since a
	// deleted user keeps its connections.
	BySCRAM bool `json:",omitzero"`
}

// TokenChanged is the result of a command on a token, with the token's new state.
type TokenChanged struct{ Token credential.Token }

// Name implements Command.
func (CreateToken) Name() string { return "CreateToken" }

// Decide implements Command.
func (c CreateToken) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if c.BySCRAM && credentialsOf(image, c.Requester.Name) == 0 {
		return nil, nil, wire.Errorf(kerr.DelegationTokenRequestNotAllowed, "%s has been deleted", c.Requester)
	}
	size := len(c.Owner.String()) + len(c.Requester.String())
	for _, p := range c.Renewers {
		size += len(p.String())
	}
	if len(c.Renewers) > renewersMax || size > tokenBytesMax {
		return nil, nil, wire.Errorf(kerr.InvalidRequest, "a token may have %d renewers, and %d bytes in the names of its principals",
			renewersMax, tokenBytesMax)
	}
	if image.Tokens.RequestedBy(c.Requester) >= requestedTokensMax {
		return nil, nil, wire.Errorf(kerr.PolicyViolation, "%s has created %d tokens: expire some first", c.Requester, requestedTokensMax)
	}
	if image.Tokens.RenewersNamedBy(c.Requester)+len(c.Renewers) > namedRenewersMax {
		return nil, nil, wire.Errorf(kerr.PolicyViolation, "the tokens of %s may have %d renewers in all: expire some first",
			c.Requester, namedRenewersMax)
	}
	if image.Tokens.Len() >= tokensMax {
		return nil, nil, wire.Errorf(kerr.PolicyViolation, "the cluster has %d tokens: expire some first", tokensMax)
	}
	token := credential.Token{
		ID: env.NewID().String(), Owner: c.Owner, Requester: c.Requester, Renewers: c.Renewers,
		Issued: model.TimestampOf(env.Now),
		Expiry: model.TimestampOf(env.Now.Add(min(c.Period, c.Lifetime))),
		Max:    model.TimestampOf(env.Now.Add(c.Lifetime)),
	}
	return withSeed(image, env, []meta.Record{&meta.TokenRecord{Token: token}}), TokenChanged{Token: token}, nil
}

// SetTokenExpiry renews or expires a delegation token. The sending node has checked that the client knows the token's HMAC.
type SetTokenExpiry struct {
	ID string
	// By has to be the token's owner or one of its renewers.
	By model.Principal
	// Period is how long the token is valid from now on, capped by its lifetime. A negative period removes the token.
	Period time.Duration
}

// Name implements Command.
func (SetTokenExpiry) Name() string { return "SetTokenExpiry" }

// Decide implements Command.
func (c SetTokenExpiry) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	old := image.Tokens.ByID(c.ID)
	if old == nil {
		return nil, nil, wire.Errorf(kerr.DelegationTokenNotFound, "there is no token %s", c.ID)
	}
	token, now := *old, model.TimestampOf(env.Now)
	switch {
	case c.By != token.Owner && !slices.Contains(token.Renewers, c.By):
		return nil, nil, wire.Errorf(kerr.DelegationTokenOwnerMismatch, "%s is neither the owner nor a renewer of token %s", c.By, c.ID)
	case c.Period < 0:
		token.Expiry = now
		return []meta.Record{&meta.RemoveTokenRecord{ID: c.ID}}, TokenChanged{Token: token}, nil
	case token.Expiry < now:
		return nil, nil, wire.Errorf(kerr.DelegationTokenExpired, "token %s has expired", c.ID)
	}
	token.Expiry = min(token.Max, model.TimestampOf(env.Now.Add(c.Period)))
	return []meta.Record{&meta.TokenRecord{Token: token}}, TokenChanged{Token: token}, nil
}

// RemoveExpiredTokens removes delegation tokens that have expired, up to changesMax.
type RemoveExpiredTokens struct{}

// TokensRemoved says how many tokens were removed, and whether more have expired.
type TokensRemoved struct {
	Count int32
	More  bool
}

// Name implements Command.
func (RemoveExpiredTokens) Name() string { return "RemoveExpiredTokens" }

// Decide implements Command.
func (RemoveExpiredTokens) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	var expired []string
	for token := range image.Tokens.All() {
		if token.Expiry < model.TimestampOf(env.Now) {
			expired = append(expired, token.ID)
		}
	}
	var records []meta.Record
	for _, id := range expired[:min(len(expired), changesMax)] {
		records = append(records, &meta.RemoveTokenRecord{ID: id})
	}
	return records, TokensRemoved{Count: int32(len(records)), More: len(records) < len(expired)}, nil
}
