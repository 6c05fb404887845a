package records

import (
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestOpenAPIDescribesWhatIsServed(t *testing.T) {
	var doc struct {
		Paths      map[string]map[string]struct{ Parameters []struct{ Name, In string } }
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(openAPI), &doc))
	same := func(what string, described, served []string) {
		t.Helper()
		slices.Sort(described)
		slices.Sort(served)
		if !slices.Equal(described, served) {
			t.Errorf("%s: described are %q, and served %q", what, described, served)
		}
	}
	var described, served []string
	for path, methods := range doc.Paths {
		if !Owns(path) {
			t.Errorf("%s goes to the registry", path)
		}
		for method, operation := range methods {
			described = append(described, strings.ToUpper(method)+" "+path)
			for _, p := range operation.Parameters {
				if _, err := parseQuery(p.Name + "=1"); p.In == "query" && err != nil && strings.Contains(err.Error(), "no parameter") {
					t.Error(err)
				}
			}
		}
	}
	for _, r := range new(Gateway).routes() {
		served = append(served, r.pattern)
	}
	same("routes", described, served)

	for name, value := range map[string]any{
		"Header": header{}, "V2Request": requestV2{}, "V2Record": recordV2{}, "V2Response": responseV2{}, "V2Offset": offsetV2{},
		"V3Record": requestV3{}, "V3Data": dataV3{}, "V3Report": report{}, "V3ReportData": reportData{},
	} {
		var fields []string
		for _, f := range reflect.VisibleFields(reflect.TypeOf(value)) {
			if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); tag != "" {
				fields = append(fields, tag)
			}
		}
		same(name, slices.Collect(maps.Keys(doc.Components.Schemas[name].Properties)), fields)
	}
	var sent strings.Builder
	p := page{to: &sent}
	all := &pageData{typ: typeAvro, id: 1, guid: "g", message: "m", data: []byte("null"), problem: "p"}
	require.NoError(t, p.add(&kgo.Record{Timestamp: time.Now()}, nil, all))
	p.finish()
	var whole map[string]any
	require.NoError(t, json.Unmarshal([]byte(sent.String()), &whole))
	first := whole["records"].([]any)[0].(map[string]any)
	for name, value := range map[string]map[string]any{"Page": whole, "PageRecord": first, "PageData": first["value"].(map[string]any)} {
		same(name, slices.Collect(maps.Keys(doc.Components.Schemas[name].Properties)), slices.Collect(maps.Keys(value)))
	}
	for _, reference := range regexp.MustCompile(`#/components/schemas/(\w+)`).FindAllStringSubmatch(openAPI, -1) {
		if _, ok := doc.Components.Schemas[reference[1]]; !ok {
			t.Errorf("%s is missing", reference[0])
		}
	}
}
