package controller

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// changesMax is the maximum number of ACLs, users or quota entities that one command changes. Kafka's controller
	// has the same limit on the records of a request.
	changesMax = 10_000
	// nameBytesMax is the maximum length of a string in a response. A name from a request can exceed it once its
	// invalid bytes have been replaced.
	nameBytesMax = math.MaxInt16
)

// checkChanges rejects a security command that has too many changes.
func checkChanges(changes int) error {
	if changes > changesMax {
		return wire.Errorf(kerr.PolicyViolation,
			"Unable to perform excessively large batch operation: %d changes, and one request may have %d.", changes, changesMax)
	}
	return nil
}

// withSeed appends the record that creates the cluster's seed, if records create its first credential or token.
func withSeed(image *meta.Image, env Env, records []meta.Record) []meta.Record {
	if len(records) == 0 || image.Users.Seed() != nil {
		return records
	}
	a, b := env.NewID(), env.NewID()
	return append(records, &meta.SeedRecord{Seed: slices.Concat(a[:], b[:])})
}
