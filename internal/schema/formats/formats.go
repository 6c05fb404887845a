// Package formats parses a schema of any format, within the limits of package schema.
package formats

import (
	"context"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/avro"
	"github.com/chronik/chronik/internal/schema/jsonschema"
	"github.com/chronik/chronik/internal/schema/protobuf"
)

// Parse parses a schema. An error for one that is beyond a limit wraps schema.ErrTooLarge.
func Parse(ctx context.Context, s schema.Source) (schema.Schema, error) {
	if err := checkSize(s); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, schema.WorkMax)
	defer cancel()
	switch s.Format {
	case schema.JSON:
		return jsonschema.Parse(ctx, s)
	case schema.Avro:
		return avro.Parse(ctx, s)
	case schema.Protobuf:
		return protobuf.Parse(ctx, s)
	}
	return nil, fmt.Errorf("the schema type %.50q is not one of %s, %s and %s", s.Format, schema.Avro, schema.Protobuf, schema.JSON)
}

// Warning says what whoever registers a text should know of it, or is "". It needs no imports, and leaves errors to Parse.
func Warning(format schema.Format, text string) string {
	if format != schema.Protobuf || len(text) > schema.TextBytesMax {
		return ""
	}
	names := protobuf.BesideMaps(text)
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("serializers number the messages that are nested beside a map in different ways, so a record of one may be read as "+
		"another: %.500s. If you produce these, and not only use them in fields, declare them at the top level, or let the producer "+
		"register the schema (auto.register.schemas=true).", strings.Join(names, ", "))
}

func checkSize(s schema.Source) error {
	total := len(s.Text)
	for _, imported := range s.Imports {
		total += len(imported.Text)
	}
	switch {
	case len(s.Text) > schema.TextBytesMax:
		return fmt.Errorf("%w: its text has %d bytes, and may have %d; move types into references",
			schema.ErrTooLarge, len(s.Text), schema.TextBytesMax)
	case len(s.Imports) > schema.ImportsMax:
		return fmt.Errorf("%w: it has %d direct and indirect references, and may have %d", schema.ErrTooLarge, len(s.Imports), schema.ImportsMax)
	case total > schema.SourceBytesMax:
		return fmt.Errorf("%w: with its references it has %d bytes, and may have %d", schema.ErrTooLarge, total, schema.SourceBytesMax)
	}
	return nil
}
