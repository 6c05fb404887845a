package sasl

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/fips"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
)

// refusedTokenAge is how long the refusal of a token holds. The provider's keys may have been out of reach.
const refusedTokenAge = 10 * time.Second

// Verdict is the result of checking a password or a token that a client has sent as it is, as it does over HTTP.
type Verdict struct {
	Principal model.Principal
	Claim     acl.Claim
	// Failure is nil if the client is that principal.
	Failure *Failure
	// Holds reports whether the verdict may be used again. It is cheap, and may be called concurrently.
	Holds func() bool
}

// CheckPassword checks a password against the users of each enabled mechanism. Unlike an exchange it salts the password
// itself, which takes milliseconds, so the caller must limit its calls. The verdict holds until the user is changed.
func (a *Authenticator) CheckPassword(ctx context.Context, user, password string) Verdict {
	v := Verdict{Failure: &Failure{User: strings.Clone(user[:min(len(user), claimedBytesMax)]), Reason: unknownUser}}
	if len(user) > clientFirstBytesMax { // the verdict would keep it
		v.Holds = func() bool { return true }
		return v
	}
	principal := userNamed(user)
	v.Holds = a.watch(principal.Name)
	for _, m := range [...]credential.Mechanism{credential.SHA512, credential.SHA256} {
		if v.Failure == nil || !slices.Contains(a.config.Mechanisms, m.String()) {
			continue
		}
		keys, known := a.credentials.SCRAM(user, m)
		if !known {
			keys = decoy(m, a.credentials.Seed(), user)
		}
		if right := isPassword(m, keys, password); right && known {
			v.Principal, v.Failure = principal, nil
		} else if short := fips.CheckSize("the user's salt", len(keys.Salt), fips.SaltBytesMin); short != nil {
			v.Failure.Reason = short.Error()
		} else if known {
			v.Failure.Reason = wrongPassword
		}
	}
	if first := a.mechanisms[Plain]; v.Failure != nil && first != nil {
		if _, failure := first(ctx, "\x00"+user+"\x00"+password); failure == nil {
			v.Principal, v.Failure = principal, nil
		} else if failure.Reason == wrongPassword {
			v.Failure.Reason = wrongPassword
		}
	}
	if v.Failure != nil {
		a.explain(v.Failure)
	}
	return v
}

func isPassword(m credential.Mechanism, keys credential.SCRAM, password string) bool {
	salted, err := pbkdf2.Key(m.NewHash, password, keys.Salt, keys.Iterations, m.NewHash().Size())
	return err == nil && hmac.Equal(credential.FromSaltedPassword(m, nil, salted, 0).StoredKey, keys.StoredKey)
}

// CheckToken checks a token as OAUTHBEARER does, and may block for some seconds. The verdict holds as long as a
// connection's session would last.
func (a *Authenticator) CheckToken(ctx context.Context, token string) (v Verdict) {
	until := time.Now().Add(refusedTokenAge)
	if exchange, enabled := a.Begin(OAuthBearer); !enabled {
		v.Failure = &Failure{Reason: "OAUTHBEARER is not in sasl.enabled.mechanisms"}
	} else if _, identity, err := exchange.Step(ctx, []byte("n,,\x01auth=Bearer "+token+"\x01\x01")); err != nil {
		v.Failure = err.(*Failure) //nolint:errorlint // as Step says
	} else {
		v.Principal, v.Claim, until = identity.Principal, identity.Claim, identity.Expires
	}
	v.Holds = func() bool { return until.IsZero() || time.Now().Before(until) }
	return v
}
