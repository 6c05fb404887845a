package controller

import (
	"github.com/chronik/chronik/internal/metadata/meta"
)

// AddFirstUsers stores SCRAM credentials if the cluster has never had any, so that a deleted user does not come back.
// Either all are stored, or none.
type AddFirstUsers struct{ Credentials []CredentialChange }

// FirstUsersAdded is the result of AddFirstUsers.
type FirstUsersAdded struct{ Added bool }

// HasHadUsers reports whether a cluster has ever had a credential or a delegation token. The seed outlives them.
func HasHadUsers(image *meta.Image) bool {
	return image.Users.Seed() != nil || len(image.Users.Names()) > 0
}

// Name implements Command.
func (AddFirstUsers) Name() string { return "AddFirstUsers" }

// Decide implements Command.
func (c AddFirstUsers) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if HasHadUsers(image) {
		return nil, FirstUsersAdded{}, nil
	}
	if err := checkChanges(len(c.Credentials)); err != nil {
		return nil, nil, err
	}
	var records []meta.Record
	for _, change := range c.Credentials {
		if err := change.check(image); err != nil {
			return nil, nil, err
		}
		records = append(records, change.record())
	}
	return withSeed(image, env, records), FirstUsersAdded{Added: true}, nil
}
