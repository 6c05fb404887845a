package avro

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestReasonsNameThePlace(t *testing.T) {
	list := func(item string) string {
		return record(`{"name":"next","type":["null","R"]}`, `{"name":"all","type":{"type":"array","items":`+item+`}}`)
	}
	line := func(fields string) string {
		return `["null",{"type":"record","name":"Line","fields":[` + fields + `]}]`
	}
	enum := func(rest string) string { return `{"type":"enum","name":"E","symbols":` + rest + `}` }
	fixed := func(rest string) string { return `{"type":"fixed","size":1,"name":` + rest + `}` }
	decimal := func(precision, scale int) string {
		return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, precision, scale)
	}
	millis := logicalType("long", "timestamp-millis")
	for _, c := range []struct{ reader, writer, want string }{
		{`"double"`, `["int","long","float"]`, ""},
		{`["null","bytes"]`, `"string"`, ""},
		{decimal(10, 3), decimal(10, 2), "the reader's decimal(10, 3) would give another meaning to the writer's decimal(10, 2)"},
		{decimal(2000, 3), decimal(2000, 2), "another meaning"},
		{decimal(9, 2), decimal(10, 2), "another meaning"},
		{decimal(12, 2), decimal(10, 2), ""},
		{fixed(`"F","logicalType":"decimal","precision":2,"scale":1`), fixed(`"F","logicalType":"decimal","precision":2`), "another meaning"},
		{logicalType("bytes", "big-decimal"), decimal(10, 0), "another meaning"},
		{decimal(10, 2), `"string"`, "another meaning"},
		{`"string"`, decimal(10, 2), "another meaning"},
		{logicalType("long", "timestamp-micros"), millis, "another meaning"},
		{logicalType("long", "local-timestamp-millis"), millis, "another meaning"},
		{`["double",` + logicalType("long", "timestamp-micros") + `]`, millis, "another meaning"},
		{`["null",` + millis + `]`, logicalType("int", "date"), "another meaning"},
		{logicalType("long", "time-micros"), logicalType("int", "time-millis"), "another meaning"},
		{millis, `"int"`, "another meaning"},
		{millis, `"long"`, ""},
		{`["null",` + millis + `]`, millis, ""},
		{`"long"`, logicalType("int", "date"), ""},
		{logicalType("string", "uuid"), `"string"`, ""},
		{`"int"`, `"long"`, "the reader's int cannot read the writer's long (TYPE_MISMATCH)"},
		{`["null","int"]`, `["int","string"]`, "union [null, int] has no branch for the writer's string"},
		{list(`"long"`), list(`"int"`), ""},
		{list(`"int"`), list(`"long"`), `field "all[]": the reader's int`},
		{list(line(`{"name":"a","type":"int"}`)), list(line("")), `field "all[].a": the writer lacks it`},
		{line(`{"name":"a","type":"int","default":1}`), line(""), ""},
		{line(`{"name":"a","type":"int","default":null}`), line(""), `the reader's default, null, does not fit`},
		{line(`{"name":"a","type":"int","default":null}`), line(`{"name":"a","type":"int"}`), ""},
		{line(`{"name":"a","default":"B","type":` + enum(`["A"]`) + `}`), line(""), `the reader's default, "B", does not fit`},
		{line(`{"name":"a","type":"int","aliases":["b"]}`), line(`{"name":"b","type":"int"}`), ""},
		{line(`{"name":"a","type":"int","aliases":["b"]}`), line(`{"name":"a","type":"int"},{"name":"b","type":"int"}`), `both "a" and "b"`},
		{enum(`["A"]`), enum(`["B","A","C"]`), "lacks the writer's symbols [B, C]"},
		{enum(`["A"],"default":"A"`), enum(`["B"]`), ""},
		{fixed(`"a.F"`), fixed(`"b.F"`), ""},
		{fixed(`"a.G","aliases":["b.F"]`), fixed(`"b.F"`), ""},
		{fixed(`"a.G","aliases":["F"]`), fixed(`"b.F"`), "NAME_MISMATCH"},
		{fixed(`"F"`), fixed(`"F","size":2`), "has 1 bytes, and the writer's has 2"},
	} {
		reasons, err := mustParse(t, c.reader).Incompatibilities(t.Context(), mustParse(t, c.writer))
		require.NoError(t, err)
		if len(reasons) != min(1, len(c.want)) || !strings.Contains(strings.Join(reasons, ""), c.want) {
			t.Errorf("%s reads %s: got %q, want %s", c.reader, c.writer, reasons, c.want)
		}
	}
}

func TestComparisonsAreBounded(t *testing.T) {
	reader, writer := mustParse(t, doubling(`{"name":"a","type":"int"}`)), mustParse(t, doubling(""))
	if reasons, err := reader.Incompatibilities(t.Context(), writer); err != nil || len(reasons) != schema.ReasonsMax {
		t.Errorf("2^50 differences: got %d reasons, %v", len(reasons), err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := reader.Incompatibilities(ended, writer); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	// Each record of one union has the simple name of each in the other.
	union := func(space, fields string) *parsed {
		var all []string
		for i := range 500 {
			all = append(all, fmt.Sprintf(`{"type":"record","name":"%s%d.R","fields":[%s]}`, space, i, fields))
		}
		return mustParse(t, "["+strings.Join(all, ",")+"]")
	}
	_, err := union("a", `{"name":"a","type":"int"}`).Incompatibilities(t.Context(), union("b", ""))
	if !errors.Is(err, schema.ErrTooLarge) {
		t.Errorf("got %v", err)
	}
}
