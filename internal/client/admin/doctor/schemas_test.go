package doctor

import (
	"errors"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/schema/rest"
)

func TestSchemas(t *testing.T) {
	f := func(facts Facts, what string) {
		t.Helper()
		var found findings
		checkSchemas(&facts, &found)
		if len(found) != min(len(what), 1) || what != "" && !strings.Contains(found[0].What, what) {
			t.Errorf("%+v", found)
		}
	}
	own := []Topic{{Name: schemasTopic, Internal: true}}
	f(Facts{}, "")
	f(Facts{Topics: own}, "")
	f(Facts{Topics: own, Schemas: rest.Usage{Bytes: 80, BytesMax: 100}}, "")
	f(Facts{Topics: own, Schemas: rest.Usage{Bytes: 81, BytesMax: 100}}, "at 81 %")
	f(Facts{Topics: own, SchemasErr: errors.New("no leader")}, "not read: no leader")
	f(Facts{Topics: []Topic{{Name: schemasTopic}}}, "a user's topic")
	f(Facts{Topics: append(own, Topic{Name: "orders", Unchecked: []string{"A format."}})}, "only in part in topic orders")
}
