package plaintext

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

var (
	// strictly still matches names in any case, as encoding/json does.
	strictly = json.JoinOptions(json.RejectUnknownMembers(true), json.MatchCaseInsensitiveNames(true), jsonv1.MatchCaseSensitiveDelimiter(true))
	// keepingPayloads is for valid UTF-8 only, since the library has one option for half pairs and for bytes that are not UTF-8.
	keepingPayloads = json.WithUnmarshalers(json.UnmarshalFromFunc(func(d *jsontext.Decoder, raw *jsontext.Value) error {
		if kind := d.PeekKind(); kind != '{' && kind != '[' {
			return errors.ErrUnsupported // the library reads it
		}
		return json.UnmarshalDecode(d, raw, json.WithUnmarshalers(nil), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	}))
)

// UnmarshalJSON reads a user's JSON into a struct, and refuses what would be lost or altered: unknown and repeated fields,
// bytes that are not UTF-8, and the escape of half a surrogate pair. The error names the field. An object or array that is
// read into a jsontext.Value is a payload, which keeps its text, and so need only be UTF-8.
func UnmarshalJSON(text []byte, into any) error {
	isUTF8, options := utf8.Valid(text), []json.Options{strictly}
	if isUTF8 {
		options = append(options, keepingPayloads)
	}
	err := json.Unmarshal(text, into, options...)
	if wrong, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		switch field := fieldAt(wrong.JSONPointer); {
		case errors.Is(err, jsontext.ErrDuplicateName):
			return fmt.Errorf("%s is given twice", field)
		case slices.Contains(text, 0):
			return fmt.Errorf("it %w", ErrZeroBytes)
		case !jsonv1.Valid(text): // it takes any bytes and escapes in a string
			return fmt.Errorf("it is not JSON at byte %d: %w", wrong.ByteOffset, wrong.Err)
		case isUTF8:
			return fmt.Errorf("%s %w", field, ErrHalfPair)
		default:
			return fmt.Errorf("%s %w", field, ErrNotUTF8)
		}
	}
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		return &ShapeError{wrong}
	}
	return err
}

// ShapeError is the error for JSON that has an unknown field, or a value that its field does not take.
type ShapeError struct{ cause *json.SemanticError }

func (e *ShapeError) Error() string {
	field, kind := fieldAt(e.cause.JSONPointer), e.cause.JSONKind.String()
	switch {
	case errors.Is(e.cause, json.ErrUnknownName):
		return "unknown " + field
	case len(e.cause.JSONValue) > 0:
		return fmt.Sprintf("%s cannot be %.50s", field, e.cause.JSONValue)
	case e.cause.Err != nil:
		return fmt.Sprintf("%s: %v", field, e.cause.Err)
	}
	return field + " cannot be a JSON " + strings.NewReplacer("{", "object", "[", "array", "true", "bool", "false", "bool").Replace(kind)
}

// fieldAt names a place in a document, for example as field "headers[0].value".
func fieldAt(p jsontext.Pointer) string {
	if p == "" {
		return "it"
	}
	var path []byte
	for step := range p.Tokens() {
		if index, err := strconv.Atoi(step); err == nil {
			path = fmt.Appendf(path, "[%d]", index)
		} else {
			path = fmt.Appendf(path, ".%.100s", step)
		}
	}
	return fmt.Sprintf("field %.200q", strings.TrimPrefix(string(path), "."))
}
