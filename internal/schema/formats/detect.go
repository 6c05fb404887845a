package formats

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/schema"
)

// FileBytesMax bounds a schema's file. It has room for the longest schema in UTF-16.
const FileBytesMax = 4 * schema.TextBytesMax

// ErrAmbiguous is the error of Detect for a file whose format has to be named.
var ErrAmbiguous = errors.New("its content does not tell Avro from JSON Schema")

// Detect returns the format of a file, and does not guess: {"type": "string"} is both Avro and JSON Schema.
func Detect(path string, text []byte) (schema.Format, error) {
	switch extension := strings.ToLower(filepath.Ext(path)); {
	case extension == ".avsc":
		return schema.Avro, nil
	case extension == ".avdl" || extension == ".avpr":
		return "", errors.New("a registry takes neither Avro's IDL nor a protocol; convert it to .avsc with avro-tools")
	case extension == ".proto" || extension != ".json" && bytes.IndexAny(bytes.TrimSpace(text), `{["`) != 0:
		return schema.Protobuf, nil
	}
	var document any
	if wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, &document)); ok {
		return "", fmt.Errorf("line %d is not JSON: %w", 1+bytes.Count(text[:max(wrong.Offset-1, 0)], []byte("\n")), wrong)
	}
	object, isObject := document.(map[string]any)
	kind, _ := object["type"].(string)
	has := func(name string) bool { return object[name] != nil }
	switch {
	case !isObject, slices.Contains(strings.Fields("record enum fixed map int long float double bytes"), kind):
		return schema.Avro, nil
	case slices.Contains(strings.Fields("object integer number"), kind),
		slices.ContainsFunc(strings.Fields("$schema $id $ref $defs definitions properties oneOf anyOf allOf"), has):
		return schema.JSON, nil
	}
	return "", ErrAmbiguous
}
