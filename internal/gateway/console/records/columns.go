package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	fields "github.com/chronik/chronik/internal/schema/filter"
)

const (
	columnsMax = 12
	// idBytes is the length of a schema id before a payload: a zero and four more bytes.
	idBytes = 5
)

// fieldList is the response to GET records/fields.
type fieldList struct {
	Fields []fields.Field `json:"fields"`
	// Full is set if the records may have more fields than are listed.
	Full bool `json:"full"`
}

// parseColumns parses the fields that a list shows as columns. The node extracts them, because a row has only the beginning of
// its record.
func parseColumns(paths []string) (*fields.Columns, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	if len(paths) > columnsMax {
		return nil, endpoint.Invalid("A list has at most %d columns. Remove some.", columnsMax)
	}
	columns, err := fields.CompileColumns(paths)
	if err != nil {
		return nil, endpoint.Invalid("The column %w", err)
	}
	return columns, nil
}

// listFields lists the fields of the records at the query's places, which are written as for an export.
func listFields(ctx context.Context, s *source) (fieldList, error) {
	seen := fields.Fields{Found: []fields.Field{}}
	if s.query.Get("places") == "" {
		return fieldList{Fields: seen.Found}, nil
	}
	wanted, err := parsePlaces(s.query.Get("places"))
	if err != nil {
		return fieldList{}, err
	}
	s.Uncommitted, s.PartitionBytes = true, smallFetchBytes
	err = s.readPlaces(ctx, wanted, func(r *kgo.Record) error {
		seen.Add(s.decoder.documents(r, s.decoder.read(r, 0, 0)))
		return ctx.Err()
	})
	return fieldList{seen.Found, len(seen.Found) == fields.FieldsMax}, err
}

// documents returns the whole key and value of the record that has just been read, decoded if that was possible.
func (d *decoder) documents(r *kgo.Record, read readings) (key, value fields.Part) {
	return d.key.document(r.Key, read.KeyDecoded), d.value.document(r.Value, read.ValueDecoded)
}

func (p *part) document(stored []byte, read *reading) fields.Part {
	switch {
	case read != nil && read.Problem == "":
		return fields.Part{Data: p.buffer, Format: read.Format}
	case len(stored) > idBytes && stored[0] == 0 && stored[idBytes] == '{': // JSON can be read without its schema
		return fields.Part{Data: stored[idBytes:]}
	}
	return fields.Part{Data: stored}
}
