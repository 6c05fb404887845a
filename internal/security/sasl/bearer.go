package sasl

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/security/sasl/oauth"
)

// bearer is OAUTHBEARER (RFC 7628).
type bearer struct{ validator *oauth.Validator }

func (b bearer) first(ctx context.Context, message string) (progress, *Failure) {
	authzID, token, ok := parseBearer(message)
	if !ok {
		return progress{}, &Failure{Reason: malformed}
	}
	grant, err := b.validator.Validate(ctx, token)
	if err != nil {
		status := `{"status":"invalid_token"}`
		if errors.Is(err, oauth.ErrScope) {
			status = `{"status":"insufficient_scope"}`
		}
		return progress{}, &Failure{User: grant.Subject, Reason: err.Error(), Message: status, Challenge: []byte(status)}
	}
	if authzID != "" && authzID != grant.Subject {
		return progress{}, authzIDFailure(grant.Subject)
	}
	return progress{identity: &Identity{Principal: userNamed(grant.Subject), Claim: grant.Groups, Expires: grant.Expires}}, nil
}
