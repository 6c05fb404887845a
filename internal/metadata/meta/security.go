package meta

import (
	"iter"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/radix"
	"github.com/chronik/chronik/internal/security/credential"
)

// Users holds the SCRAM credentials.
type Users struct {
	byName *radix.Tree[credentials]
	seed   []byte
}

// credentials are those of one user, in the order of Mechanisms.
type credentials [2]*credential.SCRAM

// Mechanisms lists the SCRAM mechanisms for which a user can have a credential.
func Mechanisms() []credential.Mechanism {
	return []credential.Mechanism{credential.SHA256, credential.SHA512}
}

// Credential finds a user's credential. The caller must not change its bytes.
func (u Users) Credential(user string, m credential.Mechanism) (credential.SCRAM, bool) {
	if all, i := u.byName.Get(user), slices.Index(Mechanisms(), m); i >= 0 && all[i] != nil {
		return *all[i], true
	}
	return credential.SCRAM{}, false
}

// set sets or, with nil, removes a user's credential of one of Mechanisms.
func (u *Users) set(user string, m credential.Mechanism, keys *credential.SCRAM) {
	all := u.byName.Get(user)
	all[slices.Index(Mechanisms(), m)] = keys
	u.byName = u.byName.With(user, all)
}

// Seed returns the cluster's secret from which the fake salts of unknown users are derived, so that all nodes send the
// same salt, as they do for a real user. It is nil until the first credential or token is created, and then never
// changes.
func (u Users) Seed() []byte { return u.seed }

// Names returns the users that have a credential, sorted.
func (u Users) Names() (names []string) {
	for name := range u.byName.All {
		names = append(names, name)
	}
	return names
}

// Tokens holds the delegation tokens, also those that have expired and are not removed yet.
type Tokens struct {
	byID        *radix.Tree[*credential.Token]
	byPrincipal *radix.Tree[principalTokens] // by Principal.String
	count       int
}

// principalTokens are the tokens of which a principal is the owner, the requester or a renewer.
type principalTokens struct {
	ids *radix.Tree[bool]
	// requested counts the tokens that it has created, and renewers their renewers.
	requested, renewers int
}

// ByID returns the token with an id, or nil.
func (t Tokens) ByID(id string) *credential.Token { return t.byID.Get(id) }

// Len is the number of tokens.
func (t Tokens) Len() int { return t.count }

// RequestedBy returns how many of the tokens a principal has created.
func (t Tokens) RequestedBy(p model.Principal) int { return t.byPrincipal.Get(p.String()).requested }

// RenewersNamedBy returns how many renewers the tokens have that a principal has created.
func (t Tokens) RenewersNamedBy(p model.Principal) int { return t.byPrincipal.Get(p.String()).renewers }

// All yields every token, sorted by id.
func (t Tokens) All() iter.Seq[*credential.Token] {
	return func(yield func(*credential.Token) bool) {
		t.byID.All(func(_ string, token *credential.Token) bool { return yield(token) })
	}
}

// Concerning yields the tokens of which a principal is the owner, the requester or a renewer, sorted by id.
func (t Tokens) Concerning(p model.Principal) iter.Seq[*credential.Token] {
	return func(yield func(*credential.Token) bool) {
		t.byPrincipal.Get(p.String()).ids.All(func(id string, _ bool) bool { return yield(t.ByID(id)) })
	}
}

// VisitMissing visits the ids of the tokens that another image does not have. Its cost follows the number of changes
// between the two.
func (t Tokens) VisitMissing(other Tokens, visit func(id string)) {
	t.byID.VisitMissing(other.byID, visit)
}

// set sets or, with nil, removes the token with an id.
func (t *Tokens) set(id string, token *credential.Token) {
	t.index(t.ByID(id), -1)
	t.byID = t.byID.With(id, token)
	t.index(token, +1)
}

// index adds a token to the counts and to byPrincipal (sign +1), or removes it (-1).
func (t *Tokens) index(token *credential.Token, sign int) {
	if token == nil {
		return
	}
	t.count += sign
	for i, p := range append([]model.Principal{token.Requester, token.Owner}, token.Renewers...) {
		key := p.String()
		of := t.byPrincipal.Get(key)
		if i == 0 {
			of.requested += sign
			of.renewers += sign * len(token.Renewers)
		} else if p == token.Requester {
			continue
		}
		of.ids = of.ids.With(token.ID, sign > 0)
		t.byPrincipal = t.byPrincipal.With(key, of)
	}
}

func (i *Image) hasSecurityRecords() bool {
	return i.Users.byName != nil || i.ACLs.Len()+len(i.Users.seed)+i.Quotas.Len()+i.Tokens.Len() > 0
}

// HasLoginsOf reports, in constant time, whether an image certainly has the same users and delegation tokens as another.
func (i *Image) HasLoginsOf(other *Image) bool {
	return i.Users.byName == other.Users.byName && i.Tokens == other.Tokens
}
