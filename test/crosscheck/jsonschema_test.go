package crosscheck

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	library "github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/jsonschema"
)

// payloads are made of the few names and values that generated schemas speak of, so that many are valid.
func payloads() []string {
	all := []string{`null`, `true`, `0`, `1`, `1.0`, `-1`, `2`, `3`, `0.5`, `15e-1`, `""`, `"a"`, `"b"`, `"ab"`, `"ééé"`, `[]`, `{}`}
	few := []string{`null`, `1`, `0.5`, `"a"`, `[]`, `[2]`, `{}`, `{"a":1}`}
	for _, x := range slices.Concat(all, []string{`[1]`, `["a",1]`, `[[null]]`, `{"a":"a"}`, `{"b":{"a":2}}`}) {
		all = append(all, `[`+x+`]`, `{"a":`+x+`}`, `{"b":`+x+`}`, `{"ab":`+x+`}`, `{"c":`+x+`}`, `[1,"a",`+x+`]`)
	}
	for _, x := range few {
		for _, y := range few {
			all = append(all, `[`+x+`,`+y+`]`, `{"a":`+x+`,"b":`+y+`}`)
		}
	}
	return all
}

// draft is a version of JSON Schema.
type draft int

const (
	draft4 draft = iota
	draft6
	draft7
	draft2019
	draft2020
)

// generator draws schemas.
type generator struct {
	*rapid.T
	draft    draft
	keywords []string
	// overlapping allows the branches of oneOf to have a value in common.
	overlapping bool
	// subschemas are the objects that have been drawn.
	subschemas []map[string]any
}

const (
	plainKeywords = "type type type enum const minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength pattern " +
		"items items additionalItems prefixItems minItems maxItems uniqueItems properties properties properties patternProperties " +
		"additionalProperties additionalProperties required minProperties maxProperties propertyNames dependentRequired allOf not $ref $ref "
	conditionalKeywords = "anyOf anyOf oneOf if then else dependencies dependentSchemas contains minContains maxContains "
	unevaluatedKeywords = "unevaluatedProperties unevaluatedProperties unevaluatedItems "
)

func pick[T any](g *generator, among ...T) T { return rapid.SampledFrom(among).Draw(g.T, "pick") }

// document draws a root and one definition. Both can be referred to from within a property or an item.
func (g *generator) document() map[string]any {
	root := g.object(2, false)
	root["definitions"] = map[string]any{"d": g.object(1, false)}
	root["$schema"] = [...]string{"http://json-schema.org/draft-04/schema#", "http://json-schema.org/draft-06/schema#",
		"http://json-schema.org/draft-07/schema#", "https://json-schema.org/draft/2019-09/schema", "https://json-schema.org/draft/2020-12/schema"}[g.draft]
	return root
}

func (g *generator) object(depth int, mayRefer bool) map[string]any {
	s := map[string]any{}
	for range pick(g, 1, 2, 3, 4, 0) {
		g.addKeyword(s, depth, mayRefer)
	}
	g.subschemas = append(g.subschemas, s)
	return s
}

func (g *generator) schema(depth int, mayRefer bool) any {
	switch choice := pick(g, 0, 0, 0, 0, 1, 2); {
	case choice == 1 && g.draft > draft4:
		return pick(g, false, true)
	case choice == 2 && mayRefer:
		return map[string]any{"$ref": pick(g, "#", "#/definitions/d")}
	case depth < 0:
		return map[string]any{"type": pick(g, "string", "integer", "number", "object")}
	default:
		return g.object(depth, mayRefer)
	}
}

func (g *generator) addKeyword(s map[string]any, depth int, mayRefer bool) {
	part := func() any { return g.schema(depth-1, true) }
	same := func() any { return g.schema(depth-1, mayRefer) }
	names := func() any { return pick(g, []string{"a"}, []string{"b"}, []string{"a", "b"}) }
	switch k := pick(g, g.keywords...); k {
	case "type":
		s[k] = pick[any](g, "object", "array", "string", "number", "integer", "null", []string{"string", "null"}, []string{"object", "integer"})
	case "enum", "const":
		s[k] = json.RawMessage(pick(g, `[1]`, `[1,"a"]`, `[null,0.5,{"a":1}]`, `[[],"a","b"]`))
	case "minimum", "maximum", "multipleOf":
		s[k] = pick(g, 1, 2, 0.5, 1.5)
	case "exclusiveMinimum", "exclusiveMaximum":
		s[k] = pick(g, 0, 1, 2)
		if g.draft == draft4 {
			s["m"+k[len("exclusiveM"):]], s[k] = s[k], pick(g, true, false)
		}
	case "pattern":
		s[k] = pick(g, "^a", "b$")
	case "uniqueItems":
		s[k] = pick(g, true, false)
	case "required":
		s[k] = names()
	case "items":
		s[k] = part()
		if g.draft < draft2020 && pick(g, false, true) {
			s[k] = []any{s[k], part()}[:pick(g, 1, 2)]
		}
	case "prefixItems":
		s[k] = []any{part(), part()}[:pick(g, 1, 2)]
	case "properties":
		s[k] = map[string]any{pick(g, "a", "b"): part(), pick(g, "a", "b", "ab"): part()}
	case "patternProperties":
		s[k] = map[string]any{pick(g, "^a", "^b"): part(), pick(g, "^a", "b$"): part()}
	case "additionalProperties", "additionalItems", "unevaluatedProperties", "unevaluatedItems":
		s[k] = pick(g, false, part())
	case "contains", "propertyNames":
		s[k] = part()
	case "dependentRequired":
		s[k] = map[string]any{pick(g, "a", "b"): names()}
	case "dependentSchemas":
		s[k] = map[string]any{pick(g, "a", "b"): same()}
	case "dependencies":
		s[k] = map[string]any{pick(g, "a", "b"): pick(g, names, same)()}
	case "allOf", "anyOf", "oneOf":
		s[k] = []any{same(), same()}
		if k == "oneOf" && !g.overlapping {
			s[k] = []any{map[string]any{"type": "object", "allOf": []any{same()}}, map[string]any{"type": pick(g, "array", "number"), "allOf": []any{same()}}}
		}
	case "if":
		s[k], s[pick(g, "then", "else")] = same(), same()
	case "not", "then", "else":
		s[k] = same()
	case "$ref":
		if mayRefer && g.draft >= draft2019 {
			s[k] = pick(g, "#", "#/definitions/d")
		}
	default:
		s[k] = pick(g, 1, 2, 0)
	}
}

// change removes or adds a keyword somewhere in what has been drawn.
func (g *generator) change() {
	s := pick(g, g.subschemas...)
	if len(s) == 0 || pick(g, true, false) {
		g.addKeyword(s, 0, false)
	} else if k := pick(g, slices.Sorted(maps.Keys(s))...); k != "definitions" && k != "$schema" {
		delete(s, k)
	}
}

func (g *generator) parse(document any) *parsed {
	text, err := json.Marshal(document)
	if err != nil {
		g.Fatal(err)
	}
	s, err := jsonschema.Parse(g.Context(), schema.Source{Format: schema.JSON, Text: string(text)})
	if err != nil {
		g.Fatalf("%s: %v", text, err)
	}
	return withType(g.T, s)
}

func TestValidationAgreesWithALibrary(t *testing.T) {
	all := payloads()
	decode := func(text string) any {
		v, _ := library.UnmarshalJSON(strings.NewReader(text))
		return v
	}
	rapid.Check(t, func(t *rapid.T) {
		g := &generator{T: t, keywords: strings.Fields(plainKeywords + conditionalKeywords + unevaluatedKeywords), overlapping: true}
		g.draft = pick(g, draft2020, draft7, draft2019, draft4, draft6)
		ours := g.parse(g.document())
		text := ours.Print(schema.Stored)
		compiler := library.NewCompiler()
		compiler.UseLoader(library.SchemeURLLoader{})
		if err := compiler.AddResource("urn:generated", decode(text)); err != nil {
			t.Fatal(err)
		}
		theirs, err := compiler.Compile("urn:generated")
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		for _, payload := range all {
			if got, want := ours.Validate([]byte(payload)), theirs.Validate(decode(payload)); (got == nil) != (want == nil) {
				t.Fatalf("schema %s\npayload %s\nwe say %v\nthe library says %v", text, payload, got, want)
			}
		}
	})
}

// Package jsonschema lists three cases in which the verdict is knowingly laxer than this property. They are not
// generated: defaults of required properties, overlapping branches of oneOf, and unevaluated keywords beside conditional ones.
func TestACompatibleReaderAcceptsWhatWasWritten(t *testing.T) {
	all := payloads()
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			g := &generator{T: t}
			g.keywords = strings.Fields(plainKeywords + pick(g, conditionalKeywords, conditionalKeywords, unevaluatedKeywords))
			g.draft = pick(g, draft2020, draft7, draft2019, draft4)
			document := g.document()
			first, again := g.parse(document), g.parse(document)
			if reasons, err := again.Incompatibilities(t.Context(), first.Schema); err != nil || len(reasons) > 0 {
				t.Fatalf("%s differs from itself: %q, %v", first.Print(schema.Stored), reasons, err)
			}
			for range pick(g, 1, 2, 4) {
				g.change()
			}
			second := g.parse(pick(g, document, document, document, g.document()))
			checkCompatibility(t, second, first, all)
			checkCompatibility(t, first, second, all)
		}
	})
}

func checkCompatibility(t *rapid.T, reader, writer *parsed, payloads []string) {
	reasons, err := reader.Incompatibilities(t.Context(), writer.Schema)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(payloads) && len(reasons) == 0; i++ {
		if payload := []byte(payloads[i]); writer.Validate(payload) == nil && reader.Validate(payload) != nil {
			t.Fatalf("writer %s\nreader %s\npayload %s", writer.Print(schema.Stored), reader.Print(schema.Stored), payload)
		}
	}
}
