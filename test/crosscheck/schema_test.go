package crosscheck

import (
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/testkit/require"
)

// parsed is an Avro or JSON schema with its only type.
type parsed struct {
	schema.Schema
	schema.Type
}

func withType(t *rapid.T, s schema.Schema) *parsed {
	only, err := s.TypeAt(nil)
	require.NoError(t, err)
	return &parsed{s, only}
}
