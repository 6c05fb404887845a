package nodetest_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

func securedRegistry(more ...string) []string {
	return append(more, "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "+
			`user_root="secret" user_ann="secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:root")
}

func asRegistryUser(name string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: name, Pass: "secret"}.AsMechanism())
}

// grantInRegistry is a right of ann's on a topic, or on the cluster.
type grantInRegistry struct {
	op   acl.Operation
	name string
}

const registryCluster = acl.ClusterName

// grantOnly replaces all ACLs. They are in force on the client's node when it returns.
func grantOnly(t *testing.T, root *testclient.Client, grants ...grantInRegistry) {
	t.Helper()
	create := new(kmsg.CreateACLsRequest)
	for _, g := range grants {
		on := kmsg.ACLResourceTypeTopic
		if g.name == registryCluster {
			on = kmsg.ACLResourceTypeCluster
		}
		create.Creations = append(create.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: on, ResourceName: g.name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:ann", Host: "127.0.0.1", Operation: kmsg.ACLOperation(g.op), PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	all := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}}}
	for _, r := range []kmsg.Request{all, create} {
		_, err := root.SeedBrokers()[0].Request(brokertest.Context(t), r)
		require.NoError(t, err)
	}
}

// startSecuredRegistry starts a node whose subject orders-value refers to B, which refers to A. Their ids are 3, 2 and 1.
func startSecuredRegistry(t *testing.T, settings ...string) (root *testclient.Client, ann registryUser) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), securedRegistry(settings...)...)
	u := registryUserOf(t, b.Addr, asRegistryUser("root"))
	u.gets("POST /subjects/A/versions "+avroSchema("A", ""), `{"id":1}`)
	u.gets("POST /subjects/B/versions "+avroSchema("B", `{"name":"a","type":"A"}`, "A"), `{"id":2}`)
	u.gets("POST /subjects/orders-value/versions "+orderSchema(), `{"id":3}`)
	u.gets("POST /subjects/hidden-key/versions "+aString, `{"id":4}`)
	u.gets(`PUT /config/orders-key {"alias":"hidden-key"}`, "…")
	return b.Client(asRegistryUser("root")), registryUserOf(t, b.Addr, asRegistryUser("ann"))
}

func orderSchema() string { return avroSchema("", `{"name":"b","type":"B"}`, "B") }

// Each route is asked with each of its rights missing, and then with just those.
func TestEveryRouteAsksForItsRights(t *testing.T) {
	root, ann := startSecuredRegistry(t)
	f := func(line string, needs ...grantInRegistry) {
		t.Helper()
		for i, missing := range needs {
			lesser := slices.Delete(slices.Clone(needs), i, i+1)
			if missing.op != acl.Describe && !strings.HasPrefix(line, "GET /config") && !strings.HasPrefix(line, "GET /mode") {
				lesser = append(lesser, grantInRegistry{acl.Describe, missing.name})
			}
			grantOnly(t, root, lesser...)
			ann.fails(line, rest.Forbidden)
		}
		grantOnly(t, root, needs...)
		if r := ann.ask(line); r.Status == 403 || r.Status >= 500 {
			t.Errorf("%s: %s", line, r.Body)
		}
	}
	const s = "/subjects/orders-value"
	read, write := grantInRegistry{acl.Describe, "orders"}, grantInRegistry{acl.Write, "orders"}
	for _, target := range []string{
		"/schemas/ids/3", "/schemas/ids/3/schema", "/schemas/ids/1", s + "/versions", s + "/versions/1", s + "/versions/9",
		s + "/versions/1/schema", s + "/versions/1/referencedby", s + "/metadata", "/subjects/A/versions/1", "/subjects/orders/versions",
		"/contexts/.eu" + s + "/versions", "/config/orders-value", "/mode/orders-value",
	} {
		f("GET "+target, read)
	}
	f("GET /schemas/guids/"+stringGUID, grantInRegistry{acl.Describe, "hidden"})
	f("GET /subjects/orders-key/versions", grantInRegistry{acl.Describe, "hidden"})
	f("GET /config/orders-value", grantInRegistry{acl.DescribeConfigs, "orders"})
	f("POST "+s+" "+orderSchema(), read)
	f("POST "+s+" "+avroSchema("", "", "hidden-key"), read, grantInRegistry{acl.Describe, "hidden"})
	for _, target := range []string{s + "/versions", "/compatibility" + s + "/versions", "/compatibility" + s + "/versions/1"} {
		f("POST "+target+" "+orderSchema(), write, grantInRegistry{acl.Describe, "B"})
	}
	for scope, name := range map[string]string{"": registryCluster, "/:.eu:": registryCluster, "/orders-value": "orders"} {
		f("GET /config"+scope, grantInRegistry{acl.Describe, name})
		f("GET /mode"+scope, grantInRegistry{acl.DescribeConfigs, name})
		f("PUT /config"+scope+` {"compatibility":"NONE"}`, grantInRegistry{acl.AlterConfigs, name})
		f("PUT /mode"+scope+` {"mode":"READWRITE"}`, grantInRegistry{acl.AlterConfigs, name})
		f("DELETE /config"+scope, grantInRegistry{acl.AlterConfigs, name})
		f("DELETE /mode"+scope, grantInRegistry{acl.AlterConfigs, name})
	}
	f(`PUT /mode/new {"mode":"IMPORT"}`, grantInRegistry{acl.AlterConfigs, "new"}, grantInRegistry{acl.Alter, registryCluster})
	f(`POST /subjects/new/versions {"schema":"\"int\"","id":9,"version":1}`, grantInRegistry{acl.Write, "new"}, grantInRegistry{acl.Alter, registryCluster})
	f("DELETE "+s+"/versions/1", grantInRegistry{acl.Delete, "orders"})
	f("DELETE "+s, grantInRegistry{acl.Delete, "orders"})
	f("GET /contexts", grantInRegistry{acl.Describe, registryCluster})
	f("DELETE /contexts/.eu", grantInRegistry{acl.Alter, registryCluster})
	f("GET /chronik/usage", grantInRegistry{acl.Describe, registryCluster})
	f("GET /chronik/export", grantInRegistry{acl.DescribeConfigs, registryCluster}, grantInRegistry{acl.Describe, "*"})
	f("GET /chronik/export?partial=true", grantInRegistry{acl.DescribeConfigs, registryCluster})
	f("POST /chronik/import {}", grantInRegistry{acl.Alter, registryCluster})
	f("GET /schemas/types")
	f("GET /associations/resources/-/orders")
}

func TestListsHaveOnlyWhatTheCallerMayRead(t *testing.T) {
	root, ann := startSecuredRegistry(t)
	grantOnly(t, root, grantInRegistry{acl.Read, "orders"}, grantInRegistry{acl.Read, "A"})
	ann.gets("GET /subjects", `["A","orders-value"]`)
	ann.gets("GET /schemas?offset=1", `[{"subject":"orders-value",…`)
	ann.gets("GET /subjects/A/versions/1/referencedby", `[]`)
	ann.fails("GET /subjects/B/versions/latest", rest.Forbidden)
	ann.fails("GET /schemas/ids/4", rest.Forbidden)
	for _, target := range []string{"/schemas/ids/4/subjects", "/schemas/ids/4/versions", "/schemas/ids/4?subject=orders-value"} {
		if r := ann.ask("GET " + target); strings.Contains(string(r.Body), "hidden") || strings.Contains(string(r.Body), "string") {
			t.Errorf("%s: %s", target, r.Body)
		}
	}
}

func TestSubjectsCanHaveTheirOwnRights(t *testing.T) {
	root, ann := startSecuredRegistry(t, "schema.subject.rights=subject")
	grantOnly(t, root, grantInRegistry{acl.All, "orders"}, grantInRegistry{acl.Describe, "subject:hidden-key"})
	ann.gets("GET /subjects", `["hidden-key"]`)
	ann.fails("DELETE /subjects/orders-value", rest.Forbidden)
}

func TestChangesAndDenialsAreRecordedOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "audit.log")
	root, ann := startSecuredRegistry(t, "audit.log.destination=file", "audit.log.file="+file)
	grantOnly(t, root, grantInRegistry{acl.Write, "x"}, grantInRegistry{acl.Describe, registryCluster})
	ann.gets("POST /subjects/x-value/versions "+aString, `{"id":4}`)
	ann.gets("POST /subjects/x-value/versions "+aString, `{"id":4}`)
	ann.gets("GET /subjects", `["x-value"]`)
	ann.fails("DELETE /subjects/x-value", rest.Forbidden)

	var lines []string
	require.Until(t, "the denial in the audit log", func() bool {
		text, err := os.ReadFile(file)
		if errors.Is(err, os.ErrNotExist) {
			err = nil
		}
		require.NoError(t, err)
		lines = slices.DeleteFunc(strings.SplitAfter(string(text), "\n"), func(line string) bool {
			return !strings.Contains(line, `"principal":"User:ann"`) || !strings.Contains(line, "/subjects") || !strings.HasSuffix(line, "\n")
		})
		return strings.Contains(strings.Join(lines, ""), `"denial"`)
	})
	if len(lines) != 2 || !strings.Contains(lines[0], `"address":"127.0.0.1:`) ||
		!strings.Contains(lines[0], `"Schema registered","resource":"SUBJECT:x-value","details":{"format":"AVRO","id":"4","version":"1"}`) ||
		!strings.Contains(lines[1], `"request":"DELETE /subjects/{subject}","operation":"DELETE","resource":"TOPIC:x"`) {
		t.Error(lines)
	}

	resp, err := nodeinfo.Request{Changes: 100}.Send(brokertest.Context(t), ann.node)
	require.NoError(t, err)
	shown := slices.DeleteFunc(nodeinfo.ParseReport(resp).Changes, func(c nodeinfo.Change) bool { return c.What != "Schema registered" })
	if len(shown) != 1 || shown[0].Principal != "User:ann" {
		t.Errorf("ann sees %+v", shown)
	}
}

// Whoever deletes or registers under an alias would otherwise act on a subject that its author cannot change.
func TestAnAliasNeedsARightOnItsTarget(t *testing.T) {
	root, ann := startSecuredRegistry(t)
	const line = `PUT /config/mine-value {"alias":"hidden-key"}`
	grantOnly(t, root, grantInRegistry{acl.All, "mine"}, grantInRegistry{acl.Read, "hidden"})
	ann.fails(line, rest.Forbidden)
	grantOnly(t, root, grantInRegistry{acl.AlterConfigs, "mine"}, grantInRegistry{acl.AlterConfigs, "hidden"})
	ann.gets(line, "…")
}

func TestHavingASchemaDoesNotRevealWhoElseHasIt(t *testing.T) {
	root, ann := startSecuredRegistry(t)
	grantOnly(t, root, grantInRegistry{acl.All, "mine"}, grantInRegistry{acl.Describe, "A"})
	ann.gets("POST /subjects/mine-key/versions "+aString, `{"id":4}`)
	ann.fails("GET /subjects/hidden-key/versions/1", rest.Forbidden)

	// C has the same schema as B.
	admin := registryUser{t: t, node: root.SeedBrokers()[0]}
	admin.gets("POST /subjects/C/versions "+avroSchema("B", `{"name":"a","type":"A"}`, "A"), `{"id":2}`)
	admin.gets("POST /subjects/mine-value/versions "+avroSchema("", "", "C"), `{"id":5}`)
	ann.newFields = true
	ann.gets("GET /schemas/ids/2", `{"subject":"C",…`)
	ann.gets("GET /subjects/C/versions/1", `{"subject":"C",…`)
	ann.fails("GET /subjects/B/versions/1", rest.Forbidden)
}

// The right cannot depend on the mode: a user may change that of a subject while a registration is on its way.
func TestOnlyAnOperatorGivesAnID(t *testing.T) {
	root, ann := startSecuredRegistry(t)
	grantOnly(t, root, grantInRegistry{acl.All, "hidden"})
	ann.fails(`POST /subjects/hidden-value/versions {"schema":"\"int\"","id":2147483647}`, rest.Forbidden)
	registryUser{t: t, node: root.SeedBrokers()[0]}.gets(`PUT /mode?force=true {"mode":"IMPORT"}`, "…")
	ann.gets("POST /subjects/hidden-key/versions "+aString, `{"id":4}`)
	ann.fails("POST /subjects/hidden-value/versions "+aString, rest.NotPermitted)
}
