package registry

import (
	"encoding/json"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// The limits of the state; all users together get twice what one does (see shares). Those of a schema are in package schema.
const (
	// SubjectBytesMax bounds a subject's name with its context, and any other name.
	SubjectBytesMax = 1024
	// ContractBytesMax bounds the JSON of a schema's metadata and rules, and that of all which a config has.
	ContractBytesMax = 128 << 10
	// ContextsMax bounds the contexts that one user begins, since the look-up of an id may try each under the shard's lock.
	ContextsMax = 1000
	// BytesMax bounds what one user stores, so that a new leader is ready in seconds. Each entry counts entryBytes more than it holds.
	BytesMax   = 512 << 20
	entryBytes = 256
	// BatchBytesMax is the topic's max.message.bytes. A text of the greatest size fits even if JSON doubles it.
	BatchBytesMax = 4 << 20
)

// checkScope refuses what is neither a subject, nor a context, nor the whole registry.
func checkScope(scope string) error {
	context, name := stored.Split(scope)
	notOfContext := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-", r)
	}
	switch {
	case len(scope) > SubjectBytesMax:
		return rest.Errorf(rest.InvalidSubject, "The subject's name has %d bytes, and may have %d.", len(scope), SubjectBytesMax)
	case !utf8.ValidString(scope) || strings.ContainsFunc(scope, unicode.IsControl):
		return rest.Errorf(rest.InvalidSubject, "The subject %q has control characters, or is not UTF-8.", scope)
	case strings.ContainsFunc(context, notOfContext):
		return rest.Errorf(rest.InvalidSubject, "The context %q may have only letters, digits, '.', '_' and '-'.", context)
	case name == "__GLOBAL" || name == "__EMPTY" || context == ".__GLOBAL" || strings.HasPrefix(name, allContexts):
		return rest.Errorf(rest.InvalidSubject, "The name %q is reserved: choose another.", scope)
	}
	return nil
}

// checkSubject refuses what cannot have versions.
func checkSubject(subject string) error {
	if _, name := stored.Split(subject); name == "" {
		return rest.Errorf(rest.InvalidSubject, "%.300q is no subject: a name must follow the context.", subject)
	}
	return checkScope(subject)
}

// checkSchema checks all of a schema that needs no parser and no state.
func checkSchema(s *rest.Schema) error {
	switch f := s.Format(); {
	case f != schema.Avro && f != schema.Protobuf && f != schema.JSON:
		return rest.Errorf(rest.InvalidSchema, "The schema type %.50q is not one of AVRO, PROTOBUF and JSON.", f)
	case len(s.Text) > schema.TextBytesMax:
		return rest.Errorf(rest.TooLarge, "The schema has %d bytes, and may have %d: move types into references.", len(s.Text), schema.TextBytesMax)
	case len(s.References) > schema.ImportsMax:
		return rest.Errorf(rest.TooLarge, "The schema has %d references, and may have %d.", len(s.References), schema.ImportsMax)
	}
	for _, r := range s.References {
		if r.Name == "" || r.Subject == "" || max(len(r.Name), len(r.Subject)) > SubjectBytesMax {
			return rest.Errorf(rest.InvalidSchema, "Each reference needs a name and a subject, of at most %d bytes.", SubjectBytesMax)
		}
	}
	return checkContractSize(s.Metadata, s.RuleSet)
}

func checkContractSize(parts ...json.RawMessage) error {
	total := 0
	for _, part := range parts {
		total += len(part)
	}
	if total > ContractBytesMax {
		return rest.Errorf(rest.TooLarge, "The metadata and the rules have %d bytes, and may have %d.", total, ContractBytesMax)
	}
	return nil
}

// parseContract parses and checks metadata and rules that a user gives.
func parseContract(metadata, ruleSet json.RawMessage) (stored.Contract, error) {
	c, err := stored.ParseContract(metadata, ruleSet)
	if err != nil {
		return c, rest.Errorf(rest.InvalidSchema, "Invalid schema: %.500v.", err)
	}
	if err := c.CheckRules(); err != nil {
		return c, rest.Errorf(rest.InvalidRules, "Invalid rules: %v.", err)
	}
	return c, nil
}

// contractOf returns stored metadata and rules, which were checked before they were written.
func contractOf(metadata, ruleSet json.RawMessage) stored.Contract {
	c, _ := stored.ParseContract(metadata, ruleSet)
	return c
}
