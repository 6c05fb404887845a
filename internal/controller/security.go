package controller

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/wire"
)

const (
	// changesMax is how many ACLs, users or entities with quotas one command changes at
	// most. Kafka's controller has the same limit on the records of a request.
	changesMax = 10_000
	// nameBytesMax is what a text may have in an answer. A name can outgrow it after it was
	// read, when its bad bytes are replaced.
	nameBytesMax = math.MaxInt16
)

// CheckSecurity refuses a version that has no ACLs, credentials, quotas and tokens. The error is
// a *wire.Error, and says how to raise the version.
func CheckSecurity(inForce meta.Version) error {
	if inForce.HasSecurity() {
		return nil
	}
	return wire.Errorf(kerr.UnsupportedVersion, "%s", &meta.VersionNeededError{Needed: meta.Version3, InForce: inForce})
}

// checkChanges refuses a command that asks for too much, or that the version does not have.
func checkChanges(image *meta.Image, changes int) error {
	if changes > changesMax {
		return wire.Errorf(kerr.PolicyViolation,
			"Unable to perform excessively large batch operation: %d changes, and one request may have %d.", changes, changesMax)
	}
	return CheckSecurity(image.Version)
}

// seeded adds the cluster's seed to the records of its first credential or token.
func seeded(image *meta.Image, env Env, records []meta.Record) []meta.Record {
	if len(records) == 0 || image.Users.Seed() != nil {
		return records
	}
	a, b := env.NewID(), env.NewID()
	return append(records, &meta.SeedRecord{Seed: slices.Concat(a[:], b[:])})
}
