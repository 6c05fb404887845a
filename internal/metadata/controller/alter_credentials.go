package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/credential"
)

const (
	// iterationsMin and iterationsMax are Kafka's bounds.
	iterationsMin, iterationsMax = 4096, 16384
	// saltBytesMax limits the salt, which is sent to anybody who claims to be the user. Clients generate about 30 bytes.
	saltBytesMax = 1024
)

// AlterCredentials sets and removes SCRAM credentials, independently for each user. As in Kafka, a user can have only
// one change per command. Unlike in Kafka, a user's last credential takes its delegation tokens with it.
type AlterCredentials struct{ Changes []CredentialChange }

// CredentialChange sets or removes one credential. It carries the keys that verify a login, not the salted password,
// which would allow one.
type CredentialChange struct {
	User                       string
	Mechanism                  credential.Mechanism
	Remove                     bool
	Salt, StoredKey, ServerKey []byte
	Iterations                 int32
}

// CredentialsAltered has an error, or nil, for each change of the command. All changes of one user have the same outcome.
type CredentialsAltered struct{ Errs []*wire.Error }

// Name implements Command.
func (AlterCredentials) Name() string { return "AlterCredentials" }

// Decide implements Command.
func (c AlterCredentials) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if err := checkChanges(len(c.Changes)); err != nil {
		return nil, nil, err
	}
	byUser := make(map[string]*wire.Error, len(c.Changes))
	for _, change := range c.Changes {
		if err, seen := byUser[change.User]; !seen {
			byUser[change.User] = change.check(image)
		} else if err == nil {
			byUser[change.User] = wire.Errorf(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
		}
	}
	var records []meta.Record
	revoked := make(map[string]bool) // a token's owner and its requester may both be deleted
	result := CredentialsAltered{Errs: make([]*wire.Error, len(c.Changes))}
	for i, change := range c.Changes {
		result.Errs[i] = byUser[change.User]
		if result.Errs[i] == nil {
			records = change.appendRevocations(append(records, change.record()), image, revoked)
		}
	}
	return withSeed(image, env, records), result, nil
}

func (c CredentialChange) check(image *meta.Image) *wire.Error {
	switch {
	case c.User == "":
		return wire.Errorf(kerr.UnacceptableCredential, "Username must not be empty")
	case len(c.User) > nameBytesMax:
		return wire.Errorf(kerr.UnacceptableCredential, "Username must not have more than %d bytes", nameBytesMax)
	case !slices.Contains(meta.Mechanisms(), c.Mechanism):
		return wire.Errorf(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	case c.Remove:
		if _, ok := image.Users.Credential(c.User, c.Mechanism); !ok {
			return wire.Errorf(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
		}
	case c.Iterations < iterationsMin:
		return wire.Errorf(kerr.UnacceptableCredential, "Too few iterations")
	case c.Iterations > iterationsMax:
		return wire.Errorf(kerr.UnacceptableCredential, "Too many iterations")
	case len(c.Salt) > saltBytesMax:
		return wire.Errorf(kerr.UnacceptableCredential, "Salt must not have more than %d bytes", saltBytesMax)
	case len(c.StoredKey) == 0 || len(c.ServerKey) == 0:
		return wire.Errorf(kerr.UnacceptableCredential, "Salted password must not be empty")
	}
	return nil
}

func (c CredentialChange) record() meta.Record {
	if c.Remove {
		return &meta.RemoveCredentialRecord{User: c.User, Mechanism: c.Mechanism}
	}
	return &meta.CredentialRecord{User: c.User, Mechanism: c.Mechanism,
		SCRAM: credential.SCRAM{Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: int(c.Iterations)}}
}

// appendRevocations removes the delegation tokens of a user whom the change deletes: those that log in as the user, and
// those that it has requested for others, since it knows their secrets. All releases with tokens know these records.
func (c CredentialChange) appendRevocations(records []meta.Record, image *meta.Image, revoked map[string]bool) []meta.Record {
	if !c.Remove || credentialsOf(image, c.User) > 1 {
		return records
	}
	user := model.Principal{Type: "User", Name: c.User}
	for token := range image.Tokens.Concerning(user) {
		if (token.Owner == user || token.Requester == user) && !revoked[token.ID] {
			records, revoked[token.ID] = append(records, &meta.RemoveTokenRecord{ID: token.ID}), true
		}
	}
	return records
}

func credentialsOf(image *meta.Image, user string) (count int) {
	for _, m := range meta.Mechanisms() {
		if _, ok := image.Users.Credential(user, m); ok {
			count++
		}
	}
	return count
}
