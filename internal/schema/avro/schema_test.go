package avro

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/testkit/require"
)

func source(text string, imports ...string) schema.Source {
	s := schema.Source{Format: schema.Avro, Text: text}
	for i, imported := range imports {
		s.Imports = append(s.Imports, schema.Import{Name: fmt.Sprint("import", i), Text: imported})
	}
	return s
}

func mustParse(t testing.TB, text string, imports ...string) *parsed {
	t.Helper()
	s, err := Parse(t.Context(), source(text, imports...))
	require.NoError(t, err)
	return s.(*parsed)
}

// record returns a record R with fields.
func record(fields ...string) string {
	return `{"type":"record","name":"R","fields":[` + strings.Join(fields, ",") + `]}`
}

func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%.200s: got %.300v, want an error with %s", what, err, want)
	}
}

func TestStoredTextIsJavas(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{` { "type" : "string" } `, `"string"`},
		{`{"doc":"x","type":"int","b":1.50,"a":[1e7,-0,1e-4,1e999]}`, `{"type":"int","b":1.5,"a":[1.0E7,0,1.0E-4,"Infinity"]}`},
		{"/* a */ [\"null\", // b\n {\"type\":\"int\",\"u\":\"//\\\"\\u001f\\u00e9\"}]", `["null",{"type":"int","u":"//\"\u001Fé"}]`},
		{`{"name":"a.b.F","namespace":"c","size":1,"type":"fixed","aliases":["a.b.G","G","c.H",".I"]}`,
			`{"type":"fixed","name":"F","namespace":"a.b","size":1,"aliases":["G","c.H",".I"]}`},
		{`{"type":"record","name":"R","namespace":"my-db","fields":[{"name":"e","type":{"type":"enum","name":"E","namespace":"my-db",` +
			`"symbols":["A"]}},{"name":"f","type":{"type":"my-db.E"},"order":"ASCENDING"}]}`,
			`{"type":"record","name":"R","namespace":"my-db","fields":[{"name":"e","type":{"type":"enum","name":"E","symbols":["A"]}},` +
				`{"name":"f","type":"E"}]}`},
		{record(`{"name":"a","type":"F"}`, `{"name":"b","type":{"type":"fixed","name":"F","size":1}}`),
			record(`{"name":"a","type":{"type":"fixed","name":"F","size":1}}`, `{"name":"b","type":"F"}`)},
		{record(`{"default":null,"name":"é","type":"string"}`, `{"name":"b","type":"float","default":"1"}`),
			record(`{"name":"é","type":"string","default":null}`, `{"name":"b","type":"float","default":1.0}`)},
	} {
		for _, text := range []string{c.text, c.want} {
			if got := mustParse(t, text).Print(schema.Stored); got != c.want {
				t.Errorf("%s:\n got %s\nwant %s", text, got, c.want)
			}
		}
	}
}

func TestNormalizedIgnoresOrderAndSpelling(t *testing.T) {
	a := record(`{"name":"a","type":{"type":"double","z":{"b":1,"a":2},"y":1},"default":1,"aliases":["c","b"]}`,
		`{"name":"d","type":{"type":"bytes","scale":1,"a":1,"precision":2,"logicalType":"decimal"}}`)
	want := record(`{"name":"a","type":{"type":"double","y":1,"z":{"a":2,"b":1}},"default":1.0,"aliases":["b","c"]}`,
		`{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":2,"scale":1,"a":1}}`)
	if got := mustParse(t, a).Print(schema.Normalized); got != want {
		t.Errorf("got %s", got)
	}
}

func TestCanonicalIsEqualForTheSameMeaningOnly(t *testing.T) {
	const money = `{"type":"record","name":"Money","namespace":"m","fields":[{"name":"c","type":{"type":"enum","name":"C","symbols":["A"]}}]}`
	a := func(rest string) string { return record(`{"name":"a","type":` + rest + `}`) }
	// The texts of a row mean the same, and no two rows do.
	rows := map[string]int{}
	for i, row := range [][]string{
		{a(`["m.Money","m.C"]`), a(`[` + money + `,"m.C"]`), a(`[` + strings.Replace(money, `"Money","namespace":"m"`, `"m.Money"`, 1) + `,"m.C"]`)},
		{`"m.Money"`, money},
		{a(`{"type":"int","x":1,"y":{"a":1,"b":2}}`), a(`{"y":{"b":2,"a":1},"x":1,"type":"int"}`)},
		{a(`{"type":"int","x":2,"y":{"a":1,"b":2}}`)},
		{a(`"int"`), a(`{"type":"int"},"order":"ascending","aliases":[]`)},
		{a(`"int","doc":"x"`)},
		{a(`"int","default":1`)},
		{a(`"int","aliases":["b","c"]`), a(`"int","aliases":["c","b"]`)},
		{a(`["null","double"],"default":1`), a(`["null","double"],"default":1.00`)},
		{a(`["int","double"],"default":1`)},
		{a(`["int","double"],"default":1.0`)},
		{a(`"float","default":0.1`), a(`"float","default":0.10000000149011612`)},
	} {
		var imports []string
		if strings.Contains(row[0], "m.Money") {
			imports = []string{money}
		}
		want := mustParse(t, row[0], imports...).Print(schema.Canonical)
		if other, ok := rows[want]; ok {
			t.Errorf("rows %d and %d are both %s", other, i, want)
		}
		rows[want] = i
		for _, text := range row[1:] {
			if got := mustParse(t, text).Print(schema.Canonical); got != want {
				t.Errorf("%s:\n got %s\nwant %s", text, got, want)
			}
		}
	}
}

func TestCanonicalIsWholeAtAnyDepth(t *testing.T) {
	imports := []string{`{"type":"enum","name":"R0","symbols":["INNERMOST"]}`}
	for i := range schema.DepthMax {
		imports = append(imports, fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"f","type":"R%d"}]}`, i+1, i))
	}
	if got := mustParse(t, fmt.Sprintf(`"R%d"`, schema.DepthMax), imports...).Print(schema.Canonical); !strings.Contains(got, "INNERMOST") {
		t.Errorf("got %s", got)
	}
}

func TestDefaultsAreCheckedAsByJava(t *testing.T) {
	const inner = `{"type":"record","name":"I","fields":[{"name":"x","type":"int"},{"name":"y","type":"double","default":"NaN"}]}`
	for _, c := range []struct{ typ, valid, invalid string }{
		{`"string"`, `""`, `null 1`},
		{`"null"`, `null`, `"null"`},
		{`"boolean"`, `false`, `"false" 0`},
		{`"int"`, `-2147483648`, `2147483648 1.0 "1"`},
		{`"long"`, `2147483648`, `9223372036854775808 1e3`},
		{`"float"`, `1 1e99 "NaN" "1.5"`, `null`},
		{`{"type":"bytes","logicalType":"decimal","precision":4}`, `"\u0000" "0.00"`, `0`},
		{`{"type":"long","logicalType":"timestamp-millis"}`, `0`, `"1970-01-01T00:00:00Z"`},
		{`{"type":"fixed","name":"F","size":1}`, `"a" ""`, `0`},
		{`{"type":"enum","name":"E","symbols":["A"]}`, `"A" "B"`, `0 null`},
		{`["null","double"]`, `null 1`, `"null" "NaN" {"double":1}`},
		{`{"type":"array","items":"int"}`, `[] [1]`, `{} [1,null] "[]"`},
		{`{"type":"map","values":"int"}`, `{} {"k":1}`, `[] {"k":""}`},
		{inner, `{"x":1} {"x":1,"z":1}`, `{} {"x":1,"y":""} null`},
		{`["R","null"]`, `null {"a":null}`, `{}`},
	} {
		for value := range strings.FieldsSeq(c.valid) {
			require.NoError(t, mustParse(t, record(`{"name":"a","type":`+c.typ+`,"default":`+value+`}`)).CheckDefaults())
		}
		for value := range strings.FieldsSeq(c.invalid) {
			text := record(`{"name":"a","type":` + c.typ + `,"default":` + value + `}`)
			wantError(t, text, mustParse(t, text).CheckDefaults(), `field "a" of record R has an invalid default`)
		}
	}
	invalid := record(`{"name":"a","type":"string","default":null}`)
	wantError(t, "an inner record", mustParse(t, `["null",`+invalid+`]`).CheckDefaults(), `a union with "null"`)
	require.NoError(t, mustParse(t, `["null","R"]`, invalid).CheckDefaults())
	require.NoError(t, mustParse(t, doubling("")).CheckDefaults())
}

func TestHasFieldLooksAtTheOutermostRecord(t *testing.T) {
	s := mustParse(t, order)
	if !s.HasField("customer") || s.HasField("email") || mustParse(t, `{"type":"enum","name":"E","symbols":["A"]}`).HasField("A") {
		t.Error("only customer is a field")
	}
}

func TestImportsArePrintedByName(t *testing.T) {
	inner := `{"type":"enum","name":"E","namespace":"a","symbols":["X"]}`
	imports := []string{`{"type":"fixed","name":"a.F","size":1}`,
		`{"type":"record","name":"a.A","fields":[{"name":"f","type":"F"},{"name":"e","type":` + inner + `}]}`}
	want := `["a.A","a.F",` + inner + `]`
	for _, text := range []string{`["a.A","a.F","a.E"]`, want} {
		s := mustParse(t, text, append(imports, imports[0])...)
		if got := s.Print(schema.Stored); got != want {
			t.Errorf("got %s", got)
		}
		require.NoError(t, s.Validate([]byte{0, 7, 0}))
	}
	_, err := Parse(t.Context(), source(`"int"`, `"a.B"`))
	wantError(t, "a bad import", err, `reference "import0": the type "a.B" is not defined`)
}

func TestInvalidSchemasAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		``:                                       "the text ends",
		`"int" x`:                                "expected the end",
		`{"type":"int",}`:                        "not JSON",
		`/* "int"`:                               "not JSON",
		`1`:                                      "is no type",
		`"R"`:                                    "not defined",
		`{"type":{"type":"int"}}`:                `needs a "type"`,
		`{"type":"map"}`:                         `needs "values"`,
		`["int",["long"]]`:                       "another union",
		`["int",{"type":"int"}]`:                 "twice",
		`{"type":"record","name":"R"}`:           `"fields"`,
		`{"type":"fixed","name":"int","size":1}`: "primitive",
		`{"type":"fixed","name":"a-b","size":1}`: "no valid name",
		`{"type":"fixed","name":"F","size":"1"}`: `"size"`,
		`{"type":"enum","name":"E","symbols":["A","A"]}`:                               "twice",
		`{"type":"enum","name":"E","symbols":["A"],"default":"B"}`:                     "none of its symbols",
		record(`{"name":"a","type":"int"}`, `{"name":"a","type":"int"}`):               "twice",
		record(`{"name":"a","type":"int","order":"up"}`):                               `field "a": the order`,
		record(`{"name":"a","type":"float","default":"x"}`):                            "no number",
		record(`{"name":"a","type":{"type":"fixed","name":"R","size":1}}`):             "defined twice",
		record(`{"name":"a","type":{"type":"record","name":"R","fields":[]}}`):         "defined twice",
		record(`{"name":"a","type":{"type":"enum","name":"E","symbols":["1"]}}`):       "no valid name",
		record(`{"name":"a","type":{"type":"fixed","name":"\u001b.F","size":1}}`):      "control character",
		record(`{"name":"a","type":"int","aliases":"b"}`, `{"name":"b","type":"int"}`): "array of strings",
	} {
		_, err := Parse(t.Context(), source(text))
		wantError(t, text, err, want)
	}
}

func TestSchemasBeyondALimitAreRefused(t *testing.T) {
	var chain []string // flat as it is written, and nested as it would be stored
	for i := range schema.DepthMax {
		chain = append(chain, fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"f","type":"R%d"}]}`, i, (i+1)%schema.DepthMax))
	}
	for _, text := range []string{
		strings.Repeat("[", 100_000),
		"[" + strings.Join(chain, ",") + "]",
		`{"type":"fixed","size":1,"name":"` + strings.Repeat("a", nameBytesMax+1) + `.F"}`,
		`{"type":"int","a":[` + strings.Repeat("1e6,", schema.TextBytesMax/10) + `1]}`,
	} {
		if _, err := Parse(t.Context(), source(text)); !errors.Is(err, schema.ErrTooLarge) {
			t.Errorf("%.50s: got %.200v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(order)
	f.Add(`/**/["a.F",{"type":"fixed","name":"a.F","size":2,"aliases":[".G"],"p":1e9},{"type":"error","name":"F","fields":[]}]`)
	f.Add(record(`{"name":"a","type":["null","R"],"default":null,"aliases":["b"]}`, `{"name":"c","type":"double","default":"NaN"}`))
	f.Fuzz(func(t *testing.T, text string) {
		s, err := Parse(t.Context(), source(text))
		if err != nil {
			return
		}
		for _, form := range []schema.Form{schema.Stored, schema.Normalized} {
			again := mustParse(t, s.Print(form))
			if again.Print(form) != s.Print(form) {
				t.Fatalf("%s became %s", s.Print(form), again.Print(form))
			}
			_, err := s.Incompatibilities(t.Context(), again)
			require.NoError(t, err)
		}
		if payload, err := s.(*parsed).AppendPayload(nil, []byte("{}")); err == nil {
			require.NoError(t, s.(*parsed).Validate(payload))
		}
	})
}
