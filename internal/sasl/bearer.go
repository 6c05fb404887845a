package sasl

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/sasl/oauth"
)

// bearer is OAUTHBEARER (RFC 7628).
type bearer struct{ validator *oauth.Validator }

func (b bearer) first(ctx context.Context, message string) (progress, *Failure) {
	actsFor, token, ok := parseBearer(message)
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
	if actsFor != "" && actsFor != grant.Subject {
		return progress{}, actsForAnother(grant.Subject)
	}
	return progress{identity: &Identity{Principal: userNamed(grant.Subject), Expires: grant.Expires}}, nil
}
