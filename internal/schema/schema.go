package schema

import (
	"context"
	"fmt"
)

// Format is a schema language, by the name that the registry's API gives it.
type Format string

// The formats. The API leaves Avro's name out.
const (
	Avro     Format = "AVRO"
	Protobuf Format = "PROTOBUF"
	JSON     Format = "JSON"
)

// Source is the text of a schema, with all that it refers to.
type Source struct {
	Format Format
	Text   string
	// Imports are its direct and indirect references, each after those that it needs.
	Imports []Import
}

// Import is a schema that another refers to by Name: an Avro type's full name, a Protobuf file's path, or a $ref.
type Import struct{ Name, Text string }

// Form is a way to print a schema.
type Form int8

// The forms.
const (
	// Stored is what the registry keeps of a text that is registered. Blanks make no difference to it.
	Stored Form = iota
	// Normalized also ignores differences of order and spelling that have no meaning.
	Normalized
	// Serialized is Protobuf's FileDescriptorProto in base64. For the other formats it is Stored.
	Serialized
	// Canonical is for comparing only: it is equal for two schemas that mean the same, whoever has printed them. It is never
	// stored or shown, so it may change between releases, which the other forms must not.
	Canonical
)

// Schema is a parsed schema. It is immutable, and may be used concurrently.
type Schema interface {
	// Format returns its language.
	Format() Format
	// Print returns its text, without that of its imports.
	Print(Form) string
	// Incompatibilities says why data that was written with another schema of the same format might not be readable with
	// this one. It returns at most ReasonsMax reasons, and none if all such data is readable. It fails if ctx ends, or the
	// comparison is beyond a limit.
	Incompatibilities(ctx context.Context, writer Schema) ([]string, error)
	// HasField reports whether its first type has a field of that name.
	HasField(name string) bool
	// TypeAt returns the Protobuf message at a path of indexes. The other formats have one type, at the empty path.
	TypeAt(indexes []int) (Type, error)
	// TypeNamed returns the Protobuf message of a full or simple name. For "" it returns a schema's first type.
	TypeNamed(name string) (Type, error)
}

// Matcher is a Schema for which equal Canonical forms are necessary but not sufficient, because a registry may have dropped
// parts of what it was sent.
type Matcher interface {
	// Matches reports whether a stored schema with the same Canonical form can stand for this one, which a client has sent.
	Matches(stored Schema, normalize bool) bool
	// CountsAs reports whether a stored schema that matches gives each message the indexes that the client will write.
	// normalize says whether the client itself normalizes.
	CountsAs(stored Schema, normalize bool) bool
}

// DefaultsChecker is a Schema whose defaults Parse does not check, because stored schemas may have invalid ones.
type DefaultsChecker interface {
	// CheckDefaults returns an error that names the first field whose default does not fit its type.
	CheckDefaults() error
}

// PartlyChecked is a Schema that can have constraints which Type.Validate does not check.
type PartlyChecked interface {
	// Unchecked names each such constraint, with its place and the reason. It returns at most ReasonsMax.
	Unchecked() []string
}

// Unchecked returns the constraints of any schema that Type.Validate does not check.
func Unchecked(s Schema) []string {
	if partly, ok := s.(PartlyChecked); ok {
		return partly.Unchecked()
	}
	return nil
}

// Type reads and writes payloads, which are without a schema's id and a message's indexes. It may be used concurrently.
// Its work and its memory are bounded by the size of its input. A payload or a value that does not fit is a *FieldError.
type Type interface {
	// Name returns the type's full name, or "" if it has none.
	Name() string
	// Indexes returns the path for Schema.TypeAt.
	Indexes() []int
	// Validate checks all of a payload.
	Validate(payload []byte) error
	// AppendJSON appends a payload as plain JSON: fields in the schema's order and by its names, and unions without a wrapper
	// unless their branch would be lost.
	AppendJSON(dst, payload []byte) ([]byte, error)
	// AppendPayload appends the payload for a value in JSON. It takes what AppendJSON gives, and the format's own JSON encoding.
	AppendPayload(dst, json []byte) ([]byte, error)
}

// Ambiguous is a Type for the Protobuf messages that one record's indexes may name, as serializers count in different ways.
// It passes a payload of any of them. It has the name of the likeliest, and its JSON also shows the others that fit.
type Ambiguous interface {
	Type
	// Types returns the messages, the likeliest first.
	Types() []Type
	// Preferring returns the same messages, of which those with one of the names are likelier, if they fit the payload as well.
	Preferring(names []string, payload []byte) Type
}

// OtherKey is the member in which the JSON of an Ambiguous shows a payload as each other message, by their names.
const OtherKey = "@or"

// FieldError says where a payload or a value does not fit its type.
type FieldError struct {
	// Path is the field, such as "customer.addresses[1].zip". It is empty for the whole value.
	Path   string
	Reason string
}

func (e *FieldError) Error() string {
	if e.Path == "" {
		return e.Reason
	}
	return fmt.Sprintf("field %.200q: %s", e.Path, e.Reason)
}
