package crosscheck

import (
	"flag"
	"strings"
	"testing"

	other "github.com/twmb/avro"
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/avro"
	"github.com/chronik/chronik/internal/schema/avro/avrotest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// parseWithOther parses a schema with another implementation of Avro. Unlike Java, that refuses an alias which is
// another field's name, and a decimal whose scale has changed.
func parseWithOther(t *rapid.T, s schema.Schema, imports []schema.Import) *other.Schema {
	var known other.SchemaCache
	parse := func(ours schema.Schema) *other.Schema {
		text := strings.ReplaceAll(ours.Print(schema.Stored), `"decimal"`, `"unknown"`)
		theirs, err := known.Parse(text, other.WithLaxNames(nil))
		if err != nil && strings.Contains(err.Error(), "collides with another field") {
			t.Skip(err)
		}
		require.NoError(t, err)
		return theirs
	}
	for _, imported := range imports {
		ours, err := avro.Parse(t.Context(), schema.Source{Format: schema.Avro, Text: imported.Text})
		require.NoError(t, err)
		parse(ours)
	}
	return parse(s)
}

func TestDataIsReadableByACompatibleSchema(t *testing.T) {
	if seed := flag.Lookup("rapid.seed").Value; seed.String() == "0" && !require.Long() {
		// The same cases each time, because the other implementation could differ from Java in a rare one.
		require.NoError(t, seed.Set("1"))
		defer seed.Set("0")
	}
	ctx := t.Context()
	rapid.Check(t, func(t *rapid.T) {
		for range 5 {
			draw := func(n int) int { return int(rapid.Uint32().Draw(t, "choice")) % n }
			older, newer, drawPayload := avrotest.PairWithPayloads(draw)
			writer, werr := avro.Parse(ctx, older)
			reader, rerr := avro.Parse(ctx, newer)
			if werr != nil || rerr != nil {
				continue
			}
			payload, ok := drawPayload()
			if !ok {
				continue
			}
			checkRoundTrip(t, withType(t, writer), older.Imports, payload)
			reasons, err := reader.Incompatibilities(ctx, writer)
			require.NoError(t, err)
			if len(reasons) > 0 {
				continue
			}
			resolved, err := other.Resolve(parseWithOther(t, writer, older.Imports), parseWithOther(t, reader, newer.Imports))
			var rest []byte
			if err == nil {
				rest, err = resolved.Decode(payload, new(any))
			}
			if err != nil || len(rest) > 0 {
				t.Fatalf("%x of %s\nis not read by %s: %v", payload, writer.Print(schema.Stored), reader.Print(schema.Stored), err)
			}
		}
	})
}

func checkRoundTrip(t *rapid.T, s *parsed, imports []schema.Import, payload []byte) {
	require.NoError(t, s.Validate(payload))
	value, err := s.AppendJSON(nil, payload)
	require.NoError(t, err)
	encoded, err := s.AppendPayload(nil, value)
	require.NoError(t, err)
	if again, err := s.AppendJSON(nil, encoded); err != nil || string(again) != string(value) {
		t.Fatalf("%s of %s became %s, %v", value, s.Print(schema.Stored), again, err)
	}
	if rest, err := parseWithOther(t, s, imports).Decode(encoded, new(any)); err != nil || len(rest) > 0 {
		t.Fatalf("%x is no payload of %s: %v", encoded, s.Print(schema.Stored), err)
	}
}
