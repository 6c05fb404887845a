package registry

import (
	"strings"

	"github.com/chronik/chronik/internal/platform/release"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
)

// route is a method and a path of the API. Its handler checks the caller's rights, and returns the response's body.
type route struct {
	method, pattern string
	needs           need
	handle          func(*call) (any, error)
}

// need is what a route does with the registry's state.
type need int8

const (
	needsNoState need = iota // any node answers, to anybody
	needsRead
	needsParser // it reads, and may have to parse schemas or metadata
	needsList   // it reads all subjects
	needsWrite
)

// importPattern is the only route whose body may have many schemas. It is for administrators.
const importPattern = "/chronik/import"

// routes lists the API. The first match counts, and the look-ups of deserializers come first.
func routes() []route {
	return []route{
		{"GET", "/schemas/ids/{id}", needsRead, (*call).getByID},
		{"GET", "/schemas/guids/{guid}", needsRead, (*call).getByGUID},
		{"GET", "/schemas/guids/{guid}/ids", needsRead, (*call).listIDsOfGUID},
		{"GET", "/schemas/ids/{id}/schema", needsRead, (*call).getTextByID},
		{"GET", "/schemas/ids/{id}/subjects", needsRead, (*call).listSubjectsOfID},
		{"GET", "/schemas/ids/{id}/versions", needsRead, (*call).listVersionsOfID},
		{"GET", "/schemas", needsList, (*call).listSchemas},
		{"GET", "/schemas/types", needsNoState, constant([]schema.Format{schema.JSON, schema.Protobuf, schema.Avro})},

		{"GET", "/subjects", needsList, (*call).listSubjects},
		{"POST", "/subjects/{subject}", needsParser, (*call).lookUp},
		{"DELETE", "/subjects/{subject}", needsWrite, (*call).deleteSubject},
		{"GET", "/subjects/{subject}/metadata", needsParser, (*call).getByMetadata},
		{"GET", "/subjects/{subject}/versions", needsRead, (*call).listVersions},
		{"POST", "/subjects/{subject}/versions", needsWrite, (*call).register},
		{"GET", "/subjects/{subject}/versions/{version}", needsRead, (*call).getVersion},
		{"DELETE", "/subjects/{subject}/versions/{version}", needsWrite, (*call).deleteVersion},
		{"GET", "/subjects/{subject}/versions/{version}/schema", needsRead, (*call).getVersionText},
		{"GET", "/subjects/{subject}/versions/{version}/referencedby", needsRead, (*call).listReferrers},
		{"POST", "/subjects/{subject}/versions/{version}/tags", needsNoState, refuseTags},

		{"POST", "/compatibility/subjects/{subject}/versions", needsParser, (*call).checkAll},
		{"POST", "/compatibility/subjects/{subject}/versions/{version}", needsParser, (*call).checkVersion},

		{"GET", "/config", needsRead, (*call).getConfig},
		{"PUT", "/config", needsWrite, (*call).setConfig},
		{"DELETE", "/config", needsWrite, (*call).deleteConfig},
		{"GET", "/config/{subject}", needsRead, (*call).getConfig},
		{"PUT", "/config/{subject}", needsWrite, (*call).setConfig},
		{"DELETE", "/config/{subject}", needsWrite, (*call).deleteConfig},
		{"GET", "/mode", needsRead, (*call).getMode},
		{"PUT", "/mode", needsWrite, (*call).setMode},
		{"DELETE", "/mode", needsWrite, (*call).deleteMode},
		{"GET", "/mode/{subject}", needsRead, (*call).getMode},
		{"PUT", "/mode/{subject}", needsWrite, (*call).setMode},
		{"DELETE", "/mode/{subject}", needsWrite, (*call).deleteMode},
		{"GET", "/contexts", needsRead, (*call).listContexts},
		{"DELETE", "/contexts/{context}", needsWrite, (*call).deleteContext},

		// Serializers ask for a topic's associations, and name the subject after the topic if there are none.
		{"GET", "/associations/resources/{namespace}/{name}", needsNoState, constant([]struct{}{})},
		{"GET", "/associations/resources/{id}", needsNoState, constant([]struct{}{})},
		{"GET", "/associations/subjects/{subject}", needsNoState, constant([]struct{}{})},
		{"POST", "/associations", needsNoState, refuseAssociation},
		{"DELETE", "/associations/resources/{id}", needsNoState, refuseAssociation},
		{"GET", "/", needsNoState, constant(struct{}{})},
		{"GET", "/v1/metadata/id", needsNoState, (*call).getClusterID},
		{"GET", "/v1/metadata/version", needsNoState, getRelease},

		{"GET", "/chronik/export", needsList, (*call).exportPage},
		{"POST", importPattern, needsWrite, (*call).importPage},
		{"GET", "/chronik/usage", needsRead, (*call).getUsage},
	}
}

// match compares the route's pattern with an escaped path, which has no slash at either end.
func (r *route) match(path string) (arguments [2]string, ok bool) {
	pattern := r.pattern[1:]
	for n, more := 0, true; more; {
		var want, got string
		var goesOn bool
		want, pattern, more = strings.Cut(pattern, "/")
		got, path, goesOn = strings.Cut(path, "/")
		switch {
		case more != goesOn:
			return arguments, false
		case strings.HasPrefix(want, "{") && got != "":
			arguments[n] = got
			n++
		case want != got:
			return arguments, false
		}
	}
	return arguments, true
}

func constant(result any) func(*call) (any, error) {
	return func(*call) (any, error) { return result, nil }
}

func refuseTags(*call) (any, error) {
	return nil, rest.Errorf(rest.NotPermitted, "This registry does not edit a schema's tags. Register a version that has them.")
}

func refuseAssociation(*call) (any, error) {
	return nil, rest.Errorf(rest.NotPermitted, "This registry keeps no associations. Choose a subject by the serializer's name strategy.")
}

func (c *call) getClusterID() (any, error) {
	clusters := map[string]string{"kafka-cluster": c.image.ClusterID, "schema-registry-cluster": "schema-registry"}
	return map[string]any{"id": "", "scope": map[string]any{"path": []string{}, "clusters": clusters}}, nil
}

func getRelease(*call) (any, error) {
	return map[string]string{"version": release.Version, "commitId": "chronik"}, nil
}
