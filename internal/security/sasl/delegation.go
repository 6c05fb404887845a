package sasl

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
)

// delegation derives SCRAM accounts from delegation tokens (KIP-48). Salting a token's password takes milliseconds, so
// it is done once per existing token, and never for an unknown id.
type delegation struct {
	mechanism   credential.Mechanism
	credentials Credentials
	config      credential.TokenConfig
	seed        []byte // for the salts, including those of unknown ids

	// mu is held while a password is salted, so that salting takes at most one CPU.
	mu struct {
		sync.Mutex
		keys    map[string]credential.SCRAM // by id
		sweepAt int                         // the number of keys at which those of removed tokens are dropped
	}
}

func newDelegation(m credential.Mechanism, o Options) *delegation {
	d := &delegation{mechanism: m, credentials: o.Credentials, config: o.Tokens, seed: []byte(rand.Text())}
	d.mu.keys = map[string]credential.SCRAM{}
	return d
}

func (d *delegation) account(id string) account {
	unknown := decoy(d.mechanism, d.seed, id)
	token := d.credentials.Token(id)
	switch {
	case !d.config.Enabled():
		return account{keys: unknown, refusal: "delegation tokens need delegation.token.secret.key"}
	case token == nil:
		return account{keys: unknown, refusal: "unknown delegation token"}
	case !time.Now().Before(token.Expiry.Time()):
		return account{keys: unknown, refusal: "the delegation token has expired"}
	}
	keys, err := d.keys(token.ID, unknown.Salt)
	if err != nil {
		return account{keys: unknown, refusal: err.Error()}
	}
	return account{keys: keys, identity: Identity{
		Principal: token.Owner, Claim: acl.UnknownClaim, ByToken: true, token: token.ID, Expires: token.Expiry.Time(),
	}}
}

func (d *delegation) keys(id string, salt []byte) (credential.SCRAM, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if keys, ok := d.mu.keys[id]; ok {
		return keys, nil
	}
	if len(d.mu.keys) >= d.mu.sweepAt {
		maps.DeleteFunc(d.mu.keys, func(id string, _ credential.SCRAM) bool { return d.credentials.Token(id) == nil })
		d.mu.sweepAt = 2 * len(d.mu.keys)
	}
	password := base64.StdEncoding.EncodeToString(d.config.HMAC(id))
	salted, err := pbkdf2.Key(d.mechanism.NewHash, password, salt, usualIterations, d.mechanism.NewHash().Size())
	if err != nil {
		return credential.SCRAM{}, fmt.Errorf("salt the delegation token's password: %w", err)
	}
	d.mu.keys[id] = credential.FromSaltedPassword(d.mechanism, salt, salted, usualIterations)
	return d.mu.keys[id], nil
}
