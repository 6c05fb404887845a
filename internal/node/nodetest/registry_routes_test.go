package nodetest_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	aString    = `{"schema":"\"string\""}`
	stringGUID = "095d71cf-1255-6b9d-5e33-0ad575b3df5d"
)

func startRegistry(t *testing.T, settings ...string) (*brokertest.Broker, registryUser) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), settings...)
	return b, registryUserOf(t, b.Addr)
}

func TestAResponseWithoutContentIsNoError(t *testing.T) {
	_, u := startRegistry(t)
	u.gets(`PUT /mode/:.eu: {"mode":"READWRITE"}`, "…")
	if _, err := rest.Call[any](brokertest.Context(t), schemaclient.Over(u.node), "DELETE", "/contexts/.eu", nil); rest.StatusOf(err) != 500 {
		require.NoError(t, err)
	}
}

func TestOnlyAWriteCreatesTheTopic(t *testing.T) {
	b, u := startRegistry(t)
	u.gets("GET /", `{}`)
	u.gets("GET /subjects", `[]`)
	u.gets("GET /schemas", `[]`)
	u.gets("GET /contexts", `["."]`)
	u.gets("GET /config", `{"compatibilityLevel":"BACKWARD"}`)
	u.gets("GET /mode/", `{"mode":"READWRITE"}`)
	u.gets("GET /schemas/types", `["JSON","PROTOBUF","AVRO"]`)
	u.gets("GET /associations/resources/-/orders?resourceType=topic&associationType=value", `[]`)
	u.gets("GET /v1/metadata/id", `…"kafka-cluster":"`+b.Image().ClusterID)
	u.gets("GET /v1/metadata/version", `…"version"`)
	u.gets("GET /chronik/export", `{"revision":…`)
	u.fails("GET /schemas/ids/1", rest.SchemaNotFound)
	u.fails("POST /subjects/s "+aString, rest.SubjectNotFound)
	u.fails("DELETE /subjects/s", rest.SubjectNotFound)
	u.fails(`POST /subjects/s/versions {"schema":"nonsense"}`, rest.InvalidSchema)
	if b.Image().Topics.ByName("__schemas") != nil {
		t.Error("the topic exists")
	}
	u.gets("POST /subjects/s/versions "+aString, `{"id":1}`)
}

func TestMalformedRequestsGetConfluentsErrors(t *testing.T) {
	_, u := startRegistry(t)
	u.gets("POST /subjects/s/versions "+aString, `{"id":1}`)
	u.fails("GET /nothing", 404)
	u.fails("GET /subjects/a/b/versions", 404)
	u.fails("GET /subjects//versions", 404)
	u.fails("PATCH /subjects/s", 405)
	u.fails("GET /subjects/%zz/versions", 400)
	u.fails("GET /subjects?limit=many", 400)
	u.fails("GET /subjects?"+strings.Repeat("x", rest.TargetBytesMax), 414)
	u.fails("POST /subjects/s/versions {", 400)
	u.fails("POST /subjects/s/versions "+`{"schema":"{\"type\":\"string\",\"city\":\"Z`+"\xfc"+`rich\"}"}`, 400)
	u.gets("POST /subjects/s/versions \ufeff"+aString, `{"id":1}`)
	u.fails("POST /subjects/s/versions {}", rest.InvalidSchema)
	u.fails("POST /subjects/s/versions "+strings.Repeat(" ", rest.RequestBytesMax+1), rest.TooLarge)
	u.fails("POST /subjects/s/versions/1/tags {}", rest.NotPermitted)
	u.fails("GET /contexts/a:b/subjects", rest.InvalidSubject)
	u.fails("GET /schemas/ids/x", rest.SchemaNotFound)
	u.fails("GET /subjects/s/versions/0", rest.InvalidVersion)
	u.fails("GET /subjects/s/versions/2147483648", rest.InvalidVersion)
	u.fails("GET /subjects/s/versions/2", rest.VersionNotFound)
	u.fails("GET /subjects/other/versions/1/referencedby", rest.SubjectNotFound)
	u.fails("GET /subjects/s/metadata?key=a", 400)
	u.fails(`PUT /config {"compatibility":"SIDEWAYS"}`, rest.InvalidLevel)
	u.fails(`PUT /mode {"mode":"OFF"}`, rest.InvalidMode)
}

func TestRequestsThatOnlySomeClientsSend(t *testing.T) {
	_, u := startRegistry(t)
	u.gets("POST /subjects/s/versions "+aString, `{"id":1}`)
	u.gets("POST /subjects/:.eu:s/versions "+aString, `{"id":1}`)
	u.gets("GET /schemas/guids/"+stringGUID+"/ids", `[{"context":".","id":1},{"context":".eu","id":1}]`)
	u.fails("GET /schemas/guids/x/ids", rest.SchemaNotFound)
	u.gets("DELETE /subjects/s", `[1]`)
	u.gets("GET /subjects?deleted=false&deleted_only=true", `["s"]`)
	u.fails("POST /associations {}", rest.NotPermitted)
	u.fails("DELETE /associations/resources/orders", rest.NotPermitted)
}

func TestASubjectsLife(t *testing.T) {
	_, u := startRegistry(t)
	const s = "/subjects/a%2Fb+c"
	u.gets(`POST `+s+`/versions {"schema":"{ \"type\": \"string\" }","metadata":null,"ruleSet":null,"novelty":1}`, `{"id":1}`)
	u.gets("POST /subjects/t/versions "+aString, `{"id":1}`)
	u.gets("GET /subjects", `["a/b+c","t"]`)
	u.gets("GET /subjects?offset=1&limit=5", `["t"]`)
	u.gets("GET /subjects?subjectPrefix=a&limit=-1", `["a/b+c"]`)
	u.gets("GET /schemas/ids/1", aString)
	u.gets("GET /schemas/guids/"+stringGUID, aString)
	u.gets("GET /schemas/ids/1/schema", `"string"`)
	u.gets("GET /schemas/ids/1/subjects", `["a/b+c","t"]`)
	u.gets("GET /schemas/ids/1/versions?limit=1", `[{"subject":"a/b+c","version":1}]`)
	const first = `{"subject":"a/b+c","version":1,"id":1,"schema":"\"string\""}`
	u.gets("POST "+s+" "+aString, first)
	u.gets("GET "+s+"/versions/latest", first)
	u.gets("GET "+s+"/versions/-1/schema", `"string"`)
	u.gets("GET /schemas?subjectPrefix=a", `[`+first+`]`)

	const anInt, someBytes = ` {"schema":"\"int\""}`, ` {"schema":"\"bytes\""}`
	u.gets("POST /compatibility"+s+"/versions/latest"+anInt, `{"is_compatible":false}`)
	u.gets("POST /compatibility"+s+"/versions?verbose=True"+anInt, `{"is_compatible":false,"messages":["…`)
	u.gets("POST /compatibility"+s+"/versions/1?verbose=true"+someBytes, `{"is_compatible":true,"messages":[]}`)
	u.fails("POST "+s+"/versions"+anInt, rest.Incompatible)
	u.gets("POST "+s+"/versions"+someBytes, `{"id":2}`)
	u.gets("GET /schemas/ids/1?fetchMaxId=true", `{"schema":"\"string\"","maxId":2}`)

	u.fails("DELETE "+s+"/versions/2?permanent=true", rest.VersionNotSoftDeleted)
	u.gets("DELETE "+s+"/versions/latest", `2`)
	u.gets("GET "+s+"/versions?deletedOnly=true", `[2]`)
	u.gets("DELETE "+s, `[1]`)
	u.gets("GET /subjects", `["t"]`)
	u.gets("GET /subjects?deleted=true", `["a/b+c","t"]`)
	u.gets("GET "+s+"/versions/1?deleted=true", first)
	u.gets("POST "+s+"/versions "+aString, `{"id":1}`)
	u.gets("GET /subjects", `["a/b+c","t"]`)
	u.gets("GET "+s+"/versions", `[3]`)

	u.newFields = true
	u.gets("POST /subjects/t/versions "+aString, `{"subject":"t","version":1,"id":1,"guid":"`+stringGUID+`","schema":"\"string\""}`)
	u.gets("GET "+s+"/versions/2?deleted=true", `…"guid"…"deleted":true}`)
}

func TestConfigsModesAndContexts(t *testing.T) {
	_, u := startRegistry(t)
	u.gets(`PUT /config {"compatibility":"full"}`, `{"compatibility":"FULL"}`)
	u.fails("GET /config/s", rest.ConfigNotFound)
	u.gets("GET /config/s?defaultToGlobal=true", `{"compatibilityLevel":"FULL"}`)
	u.gets(`PUT /config/s {"compatibility":"NONE","normalize":true}`, `{"compatibility":"NONE","normalize":true}`)
	u.gets("DELETE /config/s", `{"compatibilityLevel":"NONE","normalize":true}`)
	u.fails("GET /mode/s", rest.ModeNotFound)
	u.gets(`PUT /mode/s {"mode":"IMPORT"}`, `{"mode":"IMPORT"}`)
	u.gets(`POST /subjects/s/versions {"schema":"\"int\"","id":70,"version":7,"metadata":{"properties":{"a":"b"}}}`, `{"id":70}`)
	u.gets("DELETE /mode/s", `{"mode":"IMPORT"}`)
	u.gets(`PUT /config/nick {"alias":"s"}`, `{"alias":"s"}`)
	u.gets("GET /subjects/nick/metadata?key=a&value=b", `{"subject":"s","version":7,"id":70,"metadata":{"properties":{"a":"b"}},…`)

	u.gets("POST /contexts/.eu/subjects/s/versions "+aString, `{"id":1}`)
	u.gets("GET /contexts", `[".",".eu"]`)
	u.gets("GET /subjects", `[…":.eu:s"`)
	u.gets("GET /contexts/eu/subjects", `[":.eu:s"]`)
	u.gets("GET /contexts/.eu/schemas/ids/1", aString)
	u.gets("GET /schemas/ids/1?subject=:.eu:", aString)
	u.gets("GET /contexts/./subjects/s/versions", `[7]`)
	u.gets(`PUT /contexts/.eu/mode {"mode":"READONLY"}`, `{"mode":"READONLY"}`)
	u.fails("DELETE /subjects/:.eu:s", rest.NotPermitted)
	u.gets("DELETE /mode/:.eu:", `{"mode":"READONLY"}`)
	u.fails("DELETE /contexts/.eu", rest.ContextNotEmpty)
	u.gets("DELETE /subjects/:.eu:s", `[1]`)
	u.gets("DELETE /subjects/:.eu:s?permanent=true", `[1]`)
	u.gets("DELETE /contexts/.eu", ``)
}

func TestProtobufKeepsItsTypeAndReferencesWhenSerialized(t *testing.T) {
	_, u := startRegistry(t)
	money := rest.Schema{Type: schema.Protobuf, Text: `syntax = "proto3"; import "google/type/date.proto"; message Money { google.type.Date on = 1; }`}
	order := rest.Schema{
		Type: schema.Protobuf, Text: `syntax = "proto3"; import "a/money.proto"; message Order { Money price = 1; }`,
		References: []rest.Reference{{Name: "a/money.proto", Subject: "a/money.proto", Version: 1}},
	}
	u.gets("POST /subjects/a%2Fmoney.proto/versions "+schemaBody(money), `{"id":1}`)
	u.gets("POST /subjects/orders-value/versions "+schemaBody(order), `{"id":2}`)
	u.gets("GET /subjects/a%2Fmoney.proto/versions/1/referencedby", `[2]`)
	u.gets("GET /schemas/ids/2", `{"schemaType":"PROTOBUF","references":[{"name":"a/money.proto",…message Order`)
	var serialized rest.Schema
	require.NoError(t, json.Unmarshal(u.ask("GET /schemas/ids/2?format=serialized").Body, &serialized))
	if strings.Contains(serialized.Text, "message") {
		t.Error(serialized.Text)
	}
	u.gets("POST /subjects/orders-value/versions?normalize=true "+schemaBody(serialized), `{"id":2}`)
	u.gets("POST /subjects/orders-value?format=serialized "+schemaBody(order), `…"id":2,…`+serialized.Text)
}

func TestAnExportIsImportedByteForByte(t *testing.T) {
	_, u := startRegistry(t)
	const text = `{ "type" : "string", "doc" : "<&>" }`
	entries, err := json.Marshal(stored.Import{Entries: []stored.Entry{stored.SchemaEntry(rest.Schema{Subject: "s", Version: 3, ID: 9, Text: text})}})
	require.NoError(t, err)
	u.gets("POST /chronik/import?dryRun=true "+string(entries), `{"changed":1,"unchanged":0}`)
	u.gets("GET /subjects", `[]`)
	u.gets("POST /chronik/import "+string(entries), `{"changed":1,"unchanged":0}`)
	u.gets("POST /chronik/import "+string(u.ask("GET /chronik/export").Body), `{"changed":0,…`)
	u.gets("GET /schemas/ids/9/schema", text)
	u.gets("POST /subjects/s "+schemaBody(rest.Schema{Text: text}), `{"subject":"s","version":3,"id":9,…`)
	u.gets("GET /chronik/usage", `{"subjects":1,"versions":1,"schemas":1,…`)
}

func TestASubjectWithoutAContextIsFoundInAnother(t *testing.T) {
	_, u := startRegistry(t)
	u.gets("POST /subjects/:.eu:s/versions "+aString, `{"id":1}`)
	const found = `{"subject":":.eu:s","version":1,"id":1,…`
	u.gets("GET /subjects/s/versions/1", found)
	u.gets("GET /subjects/s/versions/latest/schema", `"string"`)
	u.gets("POST /subjects/s "+aString, found)
	u.fails("GET /subjects/s/versions/2", rest.SubjectNotFound)
	u.fails("GET /subjects/:.:s/versions/1", rest.SubjectNotFound)
	u.fails("GET /contexts/.us/subjects/s/versions/1", rest.SubjectNotFound)
	u.fails("DELETE /subjects/s/versions/1", rest.SubjectNotFound)
}

func TestValidateFieldsIsStoredAndApplied(t *testing.T) {
	_, u := startRegistry(t)
	u.gets(`PUT /config/s {"validateFields":true}`, `{"validateFields":true}`)
	u.gets("GET /config/s", `{"compatibilityLevel":"BACKWARD","validateFields":true}`)
	u.fails("POST /subjects/s/versions "+schemaBody(rest.Schema{
		Type: schema.JSON, Text: `{"properties":{"x":{}}}`, Metadata: []byte(`{"properties":{"confluent:reserved":"x"}}`),
	}), rest.Incompatible)
}
