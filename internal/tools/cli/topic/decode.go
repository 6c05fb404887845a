package topic

import (
	"context"
	"encoding/json"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
	"github.com/chronik/chronik/internal/tools/cli"
)

// jsonEncoding is the encoding of a key or value that was decoded.
const jsonEncoding = "json"

// notDecodedPrefix begins what a layout shows for a failure to decode.
const notDecodedPrefix = `{"not_decoded":"`

// decoder decodes keys and values, each by its own schema id. A failure is counted, and ends nothing.
type decoder struct {
	env      *cli.Env
	decode   func(serde.Field) (serde.Decoded, error)
	last     [2]field // the value and the key, since a search decodes what it then prints
	failures int
}

// field is a key or a value. It has JSON if it was decoded, err if that has failed, and neither if it has no schema id.
type field struct {
	serde.Decoded
	raw []byte
	err error
	of  place
}

type place struct {
	topic     string
	partition int32
	offset    int64
}

// newDecoder returns a decoder that looks for the registry when it meets the first schema id.
func newDecoder(ctx context.Context, env *cli.Env) *decoder {
	registry := sync.OnceValues(func() (rest.Transport, error) { return env.Registry(ctx) })
	resolver := serde.New(func(ctx context.Context, r rest.Request) (rest.Response, error) {
		send, err := registry()
		if err != nil {
			return rest.Response{}, err
		}
		return send(ctx, r)
	})
	return &decoder{env: env, decode: func(f serde.Field) (serde.Decoded, error) { return resolver.Decode(ctx, nil, f) }}
}

// field returns a record's key or value, which is valid until the next record's is asked for.
func (d *decoder) field(r *kgo.Record, isKey bool) *field {
	f, name := &d.last[0], "value"
	if isKey {
		f, name = &d.last[1], "key"
	}
	at := place{r.Topic, r.Partition, r.Offset}
	if f.of == at {
		return f
	}
	given := encodedField(r, isKey)
	*f = field{raw: given.Data, of: at}
	if f.raw == nil {
		return f
	}
	f.Decoded, f.err = d.decode(given)
	if errors.Is(f.err, serde.ErrNoID) {
		f.err = nil
	} else if f.err != nil {
		d.failures++
		if d.failures == 1 {
			d.env.Notef("The %s at offset %d of %s-%d is not decoded: %v", name, r.Offset, r.Topic, r.Partition, f.err)
		}
	}
	return f
}

// encodedField returns a record's key or value, with the header that may hold its schema id.
func encodedField(r *kgo.Record, isKey bool) serde.Field {
	f := serde.Field{Topic: r.Topic, Key: isKey, Data: r.Value}
	if isKey {
		f.Data = r.Key
	}
	for _, h := range r.Headers {
		if h.Key == serde.HeaderName(isKey) {
			f.Header = h.Value
		}
	}
	return f
}

// hasSchemaID reports whether a record's value seems to name a schema. It does not ask the registry.
func hasSchemaID(r *kgo.Record) bool {
	_, err := encodedField(r, false).Frame()
	return err == nil
}

// noteFailures says how many failures have followed the first.
func (d *decoder) noteFailures() {
	if d != nil && d.failures > 1 {
		d.env.Notef("In all, %d keys and values were not decoded.", d.failures)
	}
}

// text returns the JSON of a field, or else its bytes.
func (f *field) text() []byte {
	if f.JSON != nil {
		return f.JSON
	}
	return f.raw
}

// marked is like text, but describes a failure in JSON.
func (f *field) marked() []byte {
	if f.err == nil {
		return f.text()
	}
	text, _ := json.Marshal(struct { // these types cannot fail
		Error string `json:"not_decoded"`
		Raw   []byte `json:"base64"`
	}{f.err.Error(), f.raw})
	return text
}

// decodedDocument is a document with what is known of its schemas.
type decodedDocument struct {
	Topic         string `json:"topic"`
	Partition     int32  `json:"partition"`
	Offset        int64  `json:"offset"`
	Timestamp     int64  `json:"timestamp"`
	Key           any    `json:"key"`
	KeyEncoding   string `json:"key_encoding"`
	Value         any    `json:"value"`
	ValueEncoding string `json:"value_encoding"`
	Headers       []pair `json:"headers"`
	schemas
}

// schemas are the fields that decoding adds to a document.
type schemas struct {
	KeySchema   usedSchema `json:"key_schema,omitzero"`
	KeyError    string     `json:"key_error,omitempty"`
	ValueSchema usedSchema `json:"value_schema,omitzero"`
	ValueError  string     `json:"value_error,omitempty"`
}

type usedSchema struct {
	ID   int32  `json:"id,omitempty"`
	GUID string `json:"guid,omitempty"`
	Type string `json:"type,omitempty"`
	Name string `json:"name,omitempty"`
}

func decodedDocumentOf(r *kgo.Record, key, value *field) decodedDocument {
	d := decodedDocument{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Headers: headersOf(r)}
	d.Key, d.KeyEncoding = key.content()
	d.KeySchema, d.KeyError = key.schema()
	d.Value, d.ValueEncoding = value.content()
	d.ValueSchema, d.ValueError = value.schema()
	return d
}

func (f *field) content() (content any, encoding string) {
	if f.JSON != nil {
		return json.RawMessage(f.JSON), jsonEncoding
	}
	return encodeBytes(f.raw)
}

func (f *field) schema() (used usedSchema, failure string) {
	if f.err != nil {
		failure = f.err.Error()
	}
	return usedSchema{f.ID, f.GUID, string(f.Format), f.Type}, failure
}
