package records

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"net/http"

	"github.com/chronik/chronik/internal/gateway/body"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/platform/plaintext"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
)

const (
	// encodedBytesMax bounds the records of a request. A schema's defaults can make them much larger than their JSON.
	encodedBytesMax = 4 * body.BytesMax
	// What a record and a header take in memory besides their data, until their reports are sent.
	entryBytes, entryHeaderBytes = 1 << 10, 80
	// parsedTimes is about how much larger a schema is than its text.
	parsedTimes = 30
)

// The parts of a request's memory, besides its body.
type (
	entriesPart struct{}
	headersPart struct{}
	schemasPart struct{}
	encodedPart struct{}
)

// dataType is the form of a key or a value, by its name in v3.
type dataType string

const (
	typeBinary     dataType = "BINARY"
	typeString     dataType = "STRING"
	typeJSON       dataType = "JSON"
	typeAvro       dataType = "AVRO"
	typeProtobuf   dataType = "PROTOBUF"
	typeJSONSchema dataType = "JSONSCHEMA"
)

// format returns the language of a type's schemas, or "" if it has none.
func (t dataType) format() schema.Format {
	switch t {
	case typeAvro, typeProtobuf:
		return schema.Format(t)
	case typeJSONSchema:
		return schema.JSON
	default:
		return ""
	}
}

func typeOf(f schema.Format) dataType {
	if f == schema.JSON {
		return typeJSONSchema
	}
	return dataType(f)
}

// encoding says how data becomes bytes. Without a type, or with one that has schemas, the schema is named by id, by
// GUID, by text, or by subject and version.
type encoding struct {
	Type     dataType `json:"type"`
	Subject  string   `json:"subject"`
	Strategy string   `json:"subject_name_strategy"`
	ID       int32    `json:"schema_id"`
	GUID     string   `json:"schema_guid"`
	Version  int32    `json:"schema_version"`
	Text     string   `json:"schema"`
	Message  string   `json:"message"`
}

// encoder encodes the keys and values of one request, or of a step of a stream. It asks once for each schema.
type encoder struct {
	topic    string
	registry rest.Transport
	schemas  *serde.Resolver
	chosen   map[choice]chosen
	account  *memory.Account
	// bytes counts what has been encoded. The memory for bodyBytes of that comes with the body.
	bytes, bodyBytes           int
	headers                    int
	sourceBytes, largestSource int   // of the chosen schemas
	refusal                    error // see note
}

type choice struct {
	encoding
	side string // "key" or "value"
}

type chosen struct {
	*serde.Encoder
	subject string
	err     error
}

func newEncoder(c *call, l *lease) *encoder {
	return &encoder{
		topic: c.PathValue("topic"), registry: c.Registry, schemas: l.schemas, chosen: map[choice]chosen{},
		account: c.Memory, bodyBytes: c.content.Bytes(),
	}
}

// reserveEntries waits for the memory of a number of records.
func (c *call) reserveEntries(n int) error {
	return c.Memory.Set(c.Context(), entriesPart{}, min(n, recordsMax)*entryBytes)
}

// keepHeaders waits for the memory of a record's headers.
func (e *encoder) keepHeaders(ctx context.Context, n int) error {
	if n == 0 {
		return nil
	}
	err := e.account.Set(ctx, headersPart{}, (e.headers+n)*entryHeaderBytes)
	if err == nil {
		e.headers += n
	}
	return e.note(err)
}

// note remembers that memory was refused. The remaining records then fail at once, where each would wait again.
func (e *encoder) note(refusal error) error {
	e.refusal = cmp.Or(e.refusal, refusal)
	return refusal
}

// bySchema encodes data, within the memory of the request.
func (e *encoder) bySchema(ctx context.Context, by chosen, side string, data json.RawMessage) ([]byte, error) {
	var err error
	encoded, refusal := memory.Build(ctx, e.account, encodedPart{}, func() (encoded []byte, bytes int) {
		late := e.account.Work(ctx, func() { encoded, err = by.Append(nil, data) })
		if late != nil {
			err = late
		} else if err != nil {
			encoded, err = nil, rest.Errorf(doesNotFitSchema, "The %s does not fit schema %d: %v", side, by.Schema.ID, err)
		}
		return encoded, 3 * (e.bytes + len(encoded) - e.bodyBytes) // also in a batch and a request
	})
	return encoded, cmp.Or(e.note(refusal), err)
}

func isNull(data json.RawMessage) bool { return len(data) == 0 || string(data) == "null" }

// encode returns the bytes of a key or value, and the schema if there is one.
func (e *encoder) encode(ctx context.Context, how choice, data json.RawMessage) (encoded []byte, by chosen, err error) {
	if e.refusal != nil {
		return nil, by, e.refusal
	}
	switch how.Type {
	case typeBinary, typeString, typeJSON:
		if how.encoding != (encoding{Type: how.Type}) {
			return nil, by, badRequest("The %s is %s, which has no schema or subject. Leave those out.", how.side, how.Type)
		}
		encoded, err = encodePlain(how, data)
	case "", typeAvro, typeProtobuf, typeJSONSchema:
		var known bool
		if by, known = e.chosen[how]; !known {
			by = e.choose(ctx, how)
			e.chosen[how] = by
		}
		if by.err != nil {
			return nil, by, by.err
		}
		if ctx.Err() != nil { // a schema can make each small record take long
			return nil, by, rest.Errorf(http.StatusRequestEntityTooLarge, "Encoding the records takes more than %v. Send fewer at a time.", answerMax)
		}
		encoded, err = e.bySchema(ctx, by, how.side, data)
	default:
		err = badRequest("The type of the %s is %.50q. Use BINARY, STRING, JSON, AVRO, PROTOBUF or JSONSCHEMA.", how.side, how.Type)
	}
	e.bytes += len(encoded)
	if e.bytes > encodedBytesMax {
		return nil, by, rest.Errorf(http.StatusRequestEntityTooLarge, "The records have more than %d MiB. Send fewer at a time.",
			encodedBytesMax>>20)
	}
	return encoded, by, err
}

func encodePlain(how choice, data json.RawMessage) ([]byte, error) {
	switch how.Type {
	case typeBinary:
		var decoded []byte
		if data[0] != '"' || json.Unmarshal(data, &decoded) != nil {
			return nil, badRequest("The %s is binary, so it must be a string in base64. For JSON, say so in the type.", how.side)
		}
		return decoded, nil
	case typeString:
		var text string
		if data[0] != '"' || json.Unmarshal(data, &text) != nil {
			return nil, badRequest("The %s has the type STRING, and is no string.", how.side)
		}
		return []byte(text), nil
	default:
		var compact bytes.Buffer
		err := json.Compact(&compact, data)
		return compact.Bytes(), err
	}
}

// choose finds a schema, and registers one that is given as text.
func (e *encoder) choose(ctx context.Context, how choice) (c chosen) {
	switch {
	case how.Text != "" && how.Type == "":
		return chosen{err: badRequest("The %s has a schema, and no type. Add AVRO, PROTOBUF or JSONSCHEMA.", how.side)}
	case how.Text != "" && (how.ID != 0 || how.Version != 0), how.ID != 0 && how.Version != 0,
		how.GUID != "" && (how.Text != "" || how.ID != 0 || how.Version != 0):
		return chosen{err: badRequest("The %s names its schema in two ways. Give its id, GUID, version or text.", how.side)}
	case how.Subject != "" && how.Strategy != "":
		return chosen{err: badRequest("The %s has a subject and a subject_name_strategy. Leave one out.", how.side)}
	}
	c.subject, c.err = e.subjectOf(ctx, how)
	if c.err == nil && how.Text != "" {
		var registered rest.Schema
		registered, c.err = rest.Call[rest.Schema](ctx, e.registry, http.MethodPost, rest.SubjectPath(c.subject)+"/versions", how.entity())
		how.ID, how.Version = registered.ID, registered.Version
	}
	if c.err == nil && how.GUID != "" {
		how.ID, c.err = e.schemas.IDIn(ctx, c.subject, 0, how.GUID)
	}
	if c.err == nil {
		c.Encoder, c.err = e.schemas.Encoder(ctx, serde.Choice{ID: how.ID, Subject: c.subject, Version: how.Version, Message: how.Message})
	}
	switch {
	case c.err != nil:
		c.err = explainSchema(c.err, how.side)
	case how.Type != "" && how.Type.format() != c.Schema.Format():
		c.err = rest.Errorf(invalidSchema, "The %s is %s, and schema %d is %s.", how.side, how.Type, c.Schema.ID, typeOf(c.Schema.Format()))
	case how.Text != "":
		c.Schema.Version = how.Version
	}
	if c.err == nil {
		c.err = e.keepSchema(ctx, c.Encoder)
	}
	if c.err != nil {
		c.Encoder = nil
	}
	return c
}

// keepSchema waits for the memory of a schema, which the request holds even if the cache drops it.
func (e *encoder) keepSchema(ctx context.Context, by *serde.Encoder) error {
	largest := max(e.largestSource, by.SourceBytes)
	e.sourceBytes, e.largestSource = e.sourceBytes+by.SourceBytes, largest
	return e.note(e.account.Set(ctx, schemasPart{}, e.account.Estimate(largest, parsedTimes)+(e.sourceBytes-largest)*parsedTimes))
}

func (e encoding) entity() *rest.Schema { return &rest.Schema{Type: e.Type.format(), Text: e.Text} }

func (e *encoder) subjectOf(ctx context.Context, how choice) (string, error) {
	prefix := ""
	switch how.Strategy {
	case "", "TOPIC_NAME":
		if how.Subject != "" {
			return how.Subject, nil
		}
		return e.topic + "-" + how.side, nil
	case "TOPIC_RECORD_NAME":
		prefix = e.topic + "-"
	case "RECORD_NAME":
	default:
		return "", rest.Errorf(http.StatusBadRequest, "subject_name_strategy is TOPIC_NAME, RECORD_NAME or TOPIC_RECORD_NAME")
	}
	entity := how.entity()
	if how.ID != 0 {
		found, err := rest.Get[rest.Schema](ctx, e.registry, fmt.Sprint("/schemas/ids/", how.ID))
		if err != nil {
			return "", err
		}
		entity = &found
	} else if how.Text == "" {
		return "", rest.Errorf(http.StatusBadRequest, "%s needs a schema or a schema_id", how.Strategy)
	}
	ctx, cancel := context.WithTimeout(ctx, schema.WorkMax)
	defer cancel()
	parsed, err := e.schemas.Parse(ctx, entity)
	if err != nil {
		return "", err
	}
	t, err := parsed.TypeNamed(how.Message)
	if err != nil || t.Name() == "" {
		return "", rest.Errorf(http.StatusBadRequest, "%s needs a schema with a name", how.Strategy)
	}
	return prefix + t.Name(), nil
}

// explainSchema restates an error of the registry, whose codes mean something else here.
func explainSchema(err error, side string) error {
	code := rest.StatusOf(err)
	switch {
	case code == http.StatusForbidden:
		code = rest.Forbidden
	case serde.IsFinal(err):
		code = invalidSchema
	case code == 0, code >= http.StatusInternalServerError:
		code = http.StatusServiceUnavailable
	}
	return rest.Errorf(code, "The schema of the %s cannot be used: %v", side, err)
}

func badRequest(format string, args ...any) error {
	return rest.Errorf(http.StatusBadRequest, format, args...)
}

// decodeStrictly refuses what would be lost or altered without notice: unknown and repeated fields, and damaged text.
func (c *call) decodeStrictly(text []byte, into any) error {
	text, err := c.toUTF8(text)
	if err != nil {
		return err
	}
	switch err := plaintext.UnmarshalJSON(text, into); {
	case errors.Is(err, plaintext.ErrNotUTF8):
		return badRequest("The %v. Send UTF-8, name the charset in the Content-Type, or send binary data in base64.", err)
	case errors.Is(err, plaintext.ErrZeroBytes):
		return explainBody(err)
	case err != nil:
		return badRequest("This is not what the route takes: %.400v. GET /openapi.json describes it.", err)
	}
	return nil
}

// list is a JSON array that is not decoded beyond recordsMax elements, each of which may be far larger than its text.
type list[T any] []T

// UnmarshalJSONFrom implements jsonv2.UnmarshalerFrom.
func (l *list[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '[' {
		return jsonv2.UnmarshalDecode(d, (*[]T)(l)) // null, or an error
	}
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	for d.PeekKind() != ']' {
		if len(*l) == recordsMax {
			return fmt.Errorf("an array may have %d elements", recordsMax)
		}
		var element T
		if err := jsonv2.UnmarshalDecode(d, &element); err != nil {
			return err
		}
		*l = append(*l, element)
	}
	_, err := d.ReadToken()
	return err
}
