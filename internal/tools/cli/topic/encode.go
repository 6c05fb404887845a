package topic

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/schema/serde"
	"github.com/chronik/chronik/internal/tools/cli"
)

// encoder encodes the keys or the values of "chronik topic produce" from JSON, if its flags name a schema.
type encoder struct {
	isKey           bool
	schema, message string
	name            cli.SchemaName
	chosen          *serde.Encoder
}

// words returns what the encoder encodes, and what its flags begin with.
func (e *encoder) words() (part, prefix string) {
	if e.isKey {
		return "key", "key-"
	}
	return "value", ""
}

func (e *encoder) addFlags(cmd *cobra.Command, env *cli.Env) {
	part, prefix := e.words()
	cmd.Flags().StringVar(&e.schema, prefix+"schema", "", "encode "+part+"s from JSON with this `schema`: SUBJECT, SUBJECT@VERSION or an id")
	cmd.Flags().StringVar(&e.message, prefix+"message", "", "`name` of the Protobuf message in --"+prefix+"schema (default: the first)")
	cli.CompleteFlag(cmd, prefix+"schema", env.CompleteSubjects)
}

// check validates the flags. An empty schema, as from a shell variable that is not set, must not produce plain JSON.
func (e *encoder) check(cmd *cobra.Command) (err error) {
	switch _, prefix := e.words(); {
	case cmd.Flags().Changed(prefix + "schema"):
		if e.name, err = cli.ParseSchemaName(e.schema); err != nil {
			return fmt.Errorf("--%sschema: %w", prefix, err)
		}
	case e.message != "":
		return cli.Usagef("--%smessage needs --%[1]sschema", prefix)
	}
	return nil
}

// load asks the registry for the schema.
func (e *encoder) load(ctx context.Context, env *cli.Env, topic string) error {
	if e.schema == "" {
		return nil
	}
	registry, err := env.Registry(ctx)
	if err != nil {
		return err
	}
	choice := serde.Choice{ID: e.name.ID, Subject: e.name.Subject, Version: e.name.Version, Message: e.message}
	if choice.ID != 0 {
		choice.Subject = serde.Field{Topic: topic, Key: e.isKey}.Subject() // a hint for the registry context of the id
	}
	if e.chosen, err = serde.New(registry).Encoder(ctx, choice); err != nil {
		return fmt.Errorf("%s: %w", e.name, err)
	}
	e.name.Version = e.chosen.Schema.Version
	return nil
}

// encode replaces a record's key or value, unless that is null.
func (e *encoder) encode(r *kgo.Record) error {
	data := &r.Value
	if e.isKey {
		data = &r.Key
	}
	if e.chosen == nil || *data == nil {
		return nil
	}
	encoded, err := e.chosen.Append(nil, *data)
	if err != nil && isBare(*data) {
		quoted, _ := json.Marshal(string(*data)) // a string cannot fail
		if asString, failure := e.chosen.Append(nil, quoted); failure == nil {
			encoded, err = asString, nil
		}
	}
	if err != nil {
		part, _ := e.words()
		return fmt.Errorf("the %s does not fit %s: %w", part, e.name, err)
	}
	// A header from the input would overrule the id in the payload.
	*data, r.Headers = encoded, slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == serde.HeaderName(e.isKey) })
	return nil
}

// isBare reports whether text may be a string without its quotes, as in -k customer-42. Damaged JSON is not.
func isBare(text []byte) bool {
	text = bytes.TrimSpace(text)
	return utf8.Valid(text) && bytes.IndexAny(text, `{["`) != 0 && bytes.IndexByte(text, 0) < 0 && string(text) != "null"
}
