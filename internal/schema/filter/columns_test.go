package filter

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestCellsKeepDigitsAndTellTextFromOtherValues(t *testing.T) {
	value := Part{Data: []byte(`{"id":9007199254740993,"price":1.10,"a":{"b":"null","c":null},"items":[{"n":1},{"n":"x"}],"long":"a` +
		strings.Repeat("ë", cellBytesMax) + `"}`)}
	for path, want := range map[string]*Cell{
		"id": {Text: "9007199254740993"}, "price": {Text: "1.10"}, "a.b": {Text: "null", IsString: true}, "a.c": {Text: "null"},
		"a": {Text: `{"b":"null","c":null}`}, "items[*].n": {Text: `[1,"x"]`}, "items[-1].n": {Text: "x", IsString: true},
		"$key.region": {Text: "eu", IsString: true}, "a.d": nil, "items[*].m": nil,
		"long": {Text: "a" + strings.Repeat("ë", cellBytesMax/2-1), IsString: true, Cut: true},
	} {
		columns, err := CompileColumns([]string{path})
		require.NoError(t, err)
		if got := columns.Cells(Part{Data: []byte(`{"region":"eu"}`)}, value)[0]; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %v, want %v", path, got, want)
		}
	}
	for _, wrong := range []string{"", "a b", "a.", "a[", `["a`, "a == 1", "\xff", strings.Repeat("a", pathBytesMax+1)} {
		if _, err := CompileColumns([]string{"id", wrong}); err == nil {
			t.Errorf("%q is taken for a field", wrong)
		}
	}
}

func TestEachFieldThatIsFoundIsAColumn(t *testing.T) {
	f := func(format schema.Format, key, value string, want ...string) {
		t.Helper()
		k, v := Part{Data: []byte(key)}, Part{Data: []byte(value), Format: format}
		var fields Fields
		fields.Add(k, v)
		fields.Add(k, v)
		var paths []string
		for _, field := range fields.Found {
			paths = append(paths, field.Path)
		}
		columns, err := CompileColumns(paths)
		require.NoError(t, err)
		if !slices.Equal(paths, want) || slices.Contains(columns.Cells(k, v), nil) {
			t.Errorf("%s: fields %q with cells %v, want %q", value, paths, columns.Cells(k, v), want)
		}
	}
	f("", "plain", "not JSON")
	f("", `{"id":1}`, `{"a":{"b":[{"c":1},{"d":2}]},"e":{}}`, "a.b[*].c", "a.b[*].d", "$key.id")
	f("", "", `[{"a":1}]`, "[*].a")
	f("", "", `{"$key":1,"":2,"a.b":{"<i>\"\\\n',":3},"Zoë":4}`, `["$key"]`, `[""]`, `["a.b"]["<i>\"\\\n',"]`, "Zoë")
	f(schema.Avro, "", `{"note":{"string":"x"},"to":{"shop.Address":{"city":"Oslo","zip":null}}}`, "note", "to.city", "to.zip")
	f(schema.Protobuf, "", `{"id":1,"@or":{"Refund":{"sum":1}}}`, "id", "sum")

	var many Fields
	for i := range 2 * FieldsMax {
		many.Add(Part{}, Part{Data: fmt.Appendf(nil, `{"user%d":1}`, i)})
	}
	if len(many.Found) != FieldsMax {
		t.Errorf("%d fields", len(many.Found))
	}
}
