package records_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/records"
)

func TestColumnsComeFromTheWholeRecord(t *testing.T) {
	s := newFixture(t, 1)
	write := func() {
		value := `{"pad":"` + strings.Repeat("x", records.RowValueBytes) + `","order":{"id":9007199254740993}}`
		s.writer.Send(kgo.StringRecord(value))
	}
	var answers strings.Builder
	encoder := json.NewEncoder(&answers)
	expect := func(err error, want string) {
		t.Helper()
		if got := answers.String() + endpoint.Explain(err); !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
		answers.Reset()
	}
	const columns, cells = "column=order.id&column=none", `"cells":[{"text":"9007199254740993"},null]`
	expect(encoder.Encode(s.tail(columns, write)), cells)
	for _, c := range [][3]string{
		{"records", columns, cells},
		{"records/search", columns + "&q=order", cells},
		{"records/fields", "places=0-0,0-7", `{"path":"order.id","example":{"text":"9007199254740993"}}],"full":false`},
		{"records/fields", "places=x", `"places" must list`},
		{"records/fields", "column=a+b", "The column `a b` is no field"},
		{"records", strings.Repeat("column=a&", 13), "at most 12 columns"},
	} {
		expect(s.serve(s.ctx, c[0], c[1], encoder.Encode), c[2])
	}
}
