package apply

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest/manifesttest"
)

func TestMain(m *testing.M) { os.Exit(brokertest.Main(m)) }

var withACLs = []string{"authorizer.class.name=" + settings.StandardAuthorizer, "super.users=User:ANONYMOUS;User:admin"}

// site is a cluster that a test fills and reads through its APIs, and on which it runs commands.
type site struct {
	t      *testing.T
	addr   string
	client *testclient.Client
	admin  *kadm.Client
}

func siteAt(t *testing.T, addr string, options ...kgo.Opt) site {
	c := brokertest.Client(t, addr, options...)
	return site{t, addr, c, c.Admin}
}

func newSite(t *testing.T, more ...string) site {
	return siteAt(t, brokertest.Start(t, t.TempDir(), slices.Concat(withACLs, more)...).Addr)
}

// run runs a command, which must have an exit code.
func (s site) run(code int, input string, args ...string) (stdout, stderr string) {
	s.t.Helper()
	var out, errs bytes.Buffer
	env, root := &cli.Env{In: strings.NewReader(input), Out: &out, Err: &errs}, &cobra.Command{Use: "chronik"}
	env.AddFlags(root)
	root.AddCommand(Commands(env)...)
	if got := env.Run(s.t.Context(), root, append(args, "--brokers", s.addr, "--timeout", "1m")); got != code {
		s.t.Fatalf("%q exits with %d:\n%s%s\nIts input was:\n%s", args, got, &out, &errs, input)
	}
	return out.String(), errs.String()
}

func (s site) apply(file string) (plan string) {
	s.t.Helper()
	plan, _ = s.run(0, file, "apply", "-", "--yes", "--generate-passwords", "--passwords", filepath.Join(s.t.TempDir(), "passwords"))
	s.run(0, file, "plan", "-")
	return plan
}

func (s site) facts(scopes ...string) manifesttest.Facts {
	s.t.Helper()
	f := manifesttest.Facts{}
	require.NoError(s.t, f.ReadCluster(s.t.Context(), s.client))
	require.NoError(s.t, f.ReadRegistry(s.t.Context(), schemaclient.Over(s.client), scopes...))
	return f
}

func (s site) set(of kmsg.ConfigResourceType, name string, pairs ...string) {
	s.t.Helper()
	values := map[string]*string{}
	for pair := range slices.Chunk(pairs, 2) {
		values[pair[0]] = &pair[1]
	}
	require.NoError(s.t, client.ConfigResources{Node: s.client, Type: of}.Alter(s.t.Context(), name, values))
}

func (s site) createUser(name string, mechanism kadm.ScramMechanism, iterations int32) {
	s.t.Helper()
	r, err := s.admin.AlterUserSCRAMs(s.t.Context(), nil, []kadm.UpsertSCRAM{{User: name, Mechanism: mechanism, Iterations: iterations, Password: "secret"}})
	require.NoError(s.t, err)
	require.NoError(s.t, r.Error())
}

func (s site) createACLs(all ...access.Binding) {
	s.t.Helper()
	_, err := access.CreateACLs(s.t.Context(), s.client, all)
	require.NoError(s.t, err)
}

func (s site) registry(method, path string, body any) (answer rest.Schema) {
	s.t.Helper()
	raw, err := rest.Call[json.RawMessage](s.t.Context(), schemaclient.Over(s.client), method, path, body)
	require.NoError(s.t, err)
	_ = json.Unmarshal(raw, &answer) // not every answer is a schema
	return answer
}

// register registers a record with optional fields. Those that name a reference have its type.
func (s site) register(subject, name string, fields string, references ...rest.Reference) {
	s.t.Helper()
	s.registry("POST", rest.SubjectPath(subject)+"/versions", rest.Schema{Text: record(name, fields), References: references})
}

func record(name, fields string) string {
	var all []string
	for field := range strings.FieldsSeq(fields) {
		field, kind, isReference := strings.Cut(field, ":")
		if !isReference {
			kind = "long"
		}
		all = append(all, fmt.Sprintf(`{"name":%q,"type":["null",%q],"default":null}`, field, kind))
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(all, ","))
}

// addOrders adds an order that refers to the first of two versions of money.
func (s site) addOrders() {
	s.register("money", "Money", "cents")
	s.register("orders-value", "Order", "total:Money", rest.Reference{Name: "Money", Subject: "money", Version: 1})
	s.register("money", "Money", "cents currency")
}

// oddNames are what YAML would take for something else, or apply for a slip.
func oddNames() []string {
	return []string{
		"null", "~", "no", "true", "010", "1e3", "6.048e+08", "0x1F", "1:30", "2027-01-02", "<<", "- a", "a, b", "a #b", "a: b", "[a]", "{a}", "*a",
		"&a", "!a", "|", "'", `"`, `a\b`, "%a", "---", "CN=app,O=x y", "é😀", "a\u2028b", "a\u00a0b", "<default>",
	}
}

func (s site) addOddObjects() {
	for _, name := range []string{"null", "no", "true", "010", "1e3", "0x1F", "2027-01-02", "---", "1_0", ".inf"} {
		s.client.CreateTopic(name, 2, 1)
	}
	s.set(kmsg.ConfigResourceTypeTopic, "no", "cleanup.policy", "compact,delete", "min.cleanable.dirty.ratio", "1e-1", "retention.ms", "-1")
	s.set(kmsg.ConfigResourceTypeTopic, "010", "remote.storage.enable", "true", "local.retention.ms", "86400000")
	s.client.CreateTopic("dlq.jobs", 1, 1, "errors.deadletterqueue.group.enable=true")
	s.set(kmsg.ConfigResourceTypeGroupConfig, "jobs", "errors.deadletterqueue.topic.name", "dlq.jobs")
	for i, name := range append(oddNames(), " a ", "a\nb", "\ta", "a\r\n") {
		s.set(kmsg.ConfigResourceTypeGroupConfig, name, "share.auto.offset.reset", "earliest", "consumer.session.timeout.ms", "50000",
			"streams.num.standby.replicas", "1")
		b := access.Binding{
			Principal: []string{"User:", "Group:", "Role:"}[i%3] + name, Host: []string{"*", "10.0.0.1", "2001:db8::/32", "::1", name}[i%5], Name: name,
			Type: []kmsg.ACLResourceType{2, 3, 5, 6, 7}[i/2%5], Operation: kmsg.ACLOperation(2 + i%14), Permission: kmsg.ACLPermissionType(2 + i%2),
			Pattern: kmsg.ACLResourcePatternType(3 + i/3%2),
		}
		s.createACLs(b)
		s.setQuota("producer_byte_rate", float64(1+i), access.EntityPart{Type: "user", Name: name})
		s.setQuota("request_percentage", 0.1+float64(i), access.EntityPart{Type: "user", Default: true}, access.EntityPart{Type: "client-id", Name: name})
	}
	for _, name := range oddNames() {
		s.set(extension.PrincipalGroupResource, name, "User:"+name, extension.MemberValue)
		s.register(name, "Odd", "a")
	}
	s.createACLs(access.Binding{Principal: "User:*", Host: "*", Type: 4, Name: "kafka-cluster", Operation: 8, Permission: 3, Pattern: 4})
	s.setQuota("connection_creation_rate", 1000, access.EntityPart{Type: "ip", Default: true})
	s.setQuota("connection_creation_rate", 10, access.EntityPart{Type: "ip", Name: "10.0.0.1"})
	s.setQuota("consumer_byte_rate", 1e15, access.EntityPart{Type: "client-id", Default: true})
	s.set(extension.TopicPolicyResource, "*", "partitions.total.max", "100")
	s.set(extension.TopicPolicyResource, "010", "cleanup.policy.allowed", "compact,delete")
}

func (s site) setQuota(name string, value float64, entity ...access.EntityPart) {
	s.t.Helper()
	require.NoError(s.t, access.QuotaChange{Quotas: []access.Quota{{Entity: entity, Name: name, Value: value}}}.Send(s.t.Context(), s.client))
}

func (s site) addHistories() {
	s.addOrders()
	for _, fields := range []string{"a", "a b", "a b c", "a b c d"} {
		s.register("gaps", "Gaps", fields)
	}
	for _, version := range []string{"1", "1?permanent=true", "2", "4"} {
		s.registry("DELETE", "/subjects/gaps/versions/"+version, nil)
	}
	s.registry("PUT", "/config/changed", map[string]string{"compatibility": "NONE"}) // its history is not compatible by its later level
	s.register("changed", "First", "a")
	s.register("user", "User", "first:First", rest.Reference{Name: "First", Subject: "changed", Version: 1})
	s.register("changed", "Second", "user:User", rest.Reference{Name: "User", Subject: "user", Version: 1})
	s.registry("PUT", "/config/changed", map[string]string{"compatibility": "FULL_TRANSITIVE"})
	s.register(":.eu:money", "Money", "euros")
	s.register(":.eu:orders-value", "Order", "total:Money", rest.Reference{Name: "Money", Subject: "money", Version: 1})
	for _, owner := range []string{"a", "<b>"} {
		s.registry("POST", "/subjects/contract/versions", rest.Schema{
			Type: schema.Protobuf, Text: "syntax = \"proto3\";\nmessage M { int32 a = 1; }", Metadata: []byte(`{"properties":{"owner":"` + owner + `"}}`),
			RuleSet: []byte(`{"domainRules":[{"name":"r","kind":"CONDITION","mode":"WRITE","type":"CEL","expr":"message.a > 0"}]}`),
		})
	}
}

func TestACopyOfWhatAFileCanHaveIsTheSame(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T) site {
		return siteAt(t, brokertest.StartTiered(t, t.TempDir(), memstore.New(), append(slices.Clone(withACLs), "audit.log.destination=topic")...).Addr)
	}
	source := start(t)
	source.addOddObjects()
	source.addHistories()
	_, err := source.admin.FetchOffsets(t.Context(), "creates the topic for offsets")
	require.NoError(t, err)
	if _, stderr := source.run(0, "", "export"); stderr != "" {
		t.Errorf("nothing is left out, but export says %s", stderr)
	}
	for i, name := range oddNames()[:8] {
		source.createUser(name, kadm.ScramMechanism(1+i%2), access.IterationsMin)
	}
	source.createUser("null", kadm.ScramSha512, access.IterationsMin)
	source.createACLs(access.Binding{Principal: "User:CN=no", Host: "*", Type: 2, Name: "no", Operation: 3, Permission: 3, Pattern: 3})
	users, _ := source.run(0, "", "export", "users") // which must leave the certificate of the same name alone
	source.run(0, users, "plan", "-")
	want := source.facts()
	for _, format := range []string{"table", "json"} {
		file, stderr := source.run(0, "", "export", "--format", format)
		if !strings.HasPrefix(stderr, `Left out: the passwords of users: "010", `) || strings.Count(stderr, "\n") != 1 {
			t.Errorf("export says %s", stderr)
		}
		source.run(0, file, "plan", "-")
		target := start(t)
		target.apply(file)
		got := target.facts()
		for _, fact := range want.Differences(got) {
			t.Errorf("%s: %q is %s, and not %s", format, fact, got[fact], want[fact])
		}
	}
}

func TestEveryDifferenceOfACopyIsNamed(t *testing.T) {
	t.Parallel()
	start := func() (*brokertest.Broker, site) {
		node := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, withACLs...).Nodes[0]
		return node, siteAt(t, node.Addr)
	}
	node, source := start()
	for name, replicas := range map[string][][]int32{"uneven": {{1, 2}, {2, 3}}, "by-hand": {{2}, {2}, {2}}} {
		source.client.CreateTopicOn(name, replicas)
	}
	moves := kadm.AlterPartitionAssignmentsReq{"uneven": {1: {2}}}
	require.Until(t, "a partition has lost a replica", func() bool {
		_, _ = source.admin.AlterPartitionAssignments(t.Context(), moves) // the condition tells
		topic := node.Image().Topics.ByName("uneven")
		return topic != nil && len(topic.Partitions[1].Replicas) == 1
	})
	for _, name := range []string{"ordinary", "throttled", "undeletable"} {
		source.client.CreateTopic(name, 4, 2)
	}
	source.set(kmsg.ConfigResourceTypeTopic, "throttled", "leader.replication.throttled.replicas", "*")
	_, err := source.admin.DeleteTopic(t.Context(), "undeletable")
	require.NoError(t, err)
	source.set(kmsg.ConfigResourceTypeBroker, "", "log.retention.ms", "1000000")
	source.set(kmsg.ConfigResourceTypeBroker, "2", "log.cleaner.threads", "2")
	source.set(kmsg.ConfigResourceTypeClientMetrics, "telemetry", "metrics", "*")
	source.createUser("hardened", kadm.ScramSha256, 8192)
	source.createUser("User:prefixed", kadm.ScramSha256, access.IterationsMin)
	source.addOrders()
	source.register("removed", "Removed", "a")
	source.register("purged", "Purged", "a")
	for _, path := range []string{"removed", "purged", "purged?permanent=true"} {
		source.registry("DELETE", "/subjects/"+path, nil)
	}
	scopes := []string{"cash", "future", ":.eu:"}
	for scope, config := range map[string]map[string]any{
		"cash": {"alias": "money"}, "future": {"compatibility": "FULL"}, ":.eu:": {"compatibility": "NONE"}, "money": {"normalize": true},
	} {
		source.registry("PUT", "/config/"+url.PathEscape(scope), config)
	}
	source.registry("PUT", "/config", map[string]string{"compatibility": "FORWARD"})
	source.registry("PUT", "/mode/orders-value", map[string]string{"mode": "READONLY"})
	source.registry("PUT", "/mode", map[string]string{"mode": "READONLY"})
	source.set(kmsg.ConfigResourceTypeTopic, meta.SchemasTopic, "segment.ms", "3600000")
	upstream := brokertest.Start(t, t.TempDir())
	upstream.Client().CreateTopic("followed", 1, 1)
	node.Mirror("standby", upstream, model.MirrorSpec{NoSchemas: true, NoACLs: true})

	require.Until(t, "the mirror has its topic", func() bool { return node.Image().Topics.ByName("followed") != nil })
	source.set(kmsg.ConfigResourceTypeGroupConfig, "last", "share.auto.offset.reset", "earliest")
	require.Until(t, "all nodes show the last change", func() bool { return source.allNodesHave("last") })
	file, stderr := source.run(0, "", "export")
	_, target := start()
	target.apply(file)
	named := []string{"undeletable", "standby", "followed", "up to 5", "segment.ms=3600000 of __schemas"} // Facts lacks these
	for _, fact := range source.facts(scopes...).Differences(target.facts(scopes...)) {
		named = append(named, fact.Name)
	}
	comments, _, _ := strings.Cut(file, "\ntopics:")
	for _, name := range named {
		if !strings.Contains(stderr, name) || !strings.Contains(comments, name) {
			t.Errorf("%s differs, and is not named:\n%s\n%s", name, stderr, comments)
		}
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(named))); len(distinct) != 21 || strings.Contains(stderr, "ordinary") {
		t.Errorf("%d things differ: %q\n%s", len(distinct), distinct, stderr)
	}
	if _, stderr := source.run(0, "", "export", "acls", "quotas"); stderr != "" {
		t.Errorf("nothing of these sections is left out, but export says %s", stderr)
	}
}

// allNodesHave reports whether each of three nodes lists the settings of a group.
func (s site) allNodesHave(group string) bool {
	return !slices.ContainsFunc([]int{1, 2, 3}, func(node int) bool {
		names, _ := client.ConfigResources{Node: s.client.Broker(node), Type: kmsg.ConfigResourceTypeGroupConfig}.Names(s.t.Context())
		return !slices.Contains(names, group)
	})
}

func TestExportNamesTokensPoliciesAndWhatAUserMayNotSee(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), slices.Concat(withACLs, []string{
		"listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN", "delegation.token.secret.key=a-secret-for-tokens",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ` +
			`user_admin="secret" user_team="secret";`,
	})...)
	s := siteAt(t, b.Addr, kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()))
	says := func(user, args string, texts ...string) (file string) {
		t.Helper()
		login := filepath.Join(t.TempDir(), "login.properties")
		require.NoError(t, os.WriteFile(login, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.password=secret\nsasl.username="+user), 0o600))
		file, stderr := s.run(0, "", append(strings.Fields(args), "--command-config", login)...)
		for _, text := range texts {
			if !strings.Contains(stderr, text) || !strings.Contains(file, text) {
				t.Errorf("%s for %s lacks %q:\n%s\n%s", args, user, text, stderr, file)
			}
		}
		return file
	}
	token, err := s.admin.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	require.NoError(t, err)
	s.client.CreateTopic("orders", 3, 1)
	s.client.CreateTopic("secret", 1, 1)
	s.addOrders()
	s.register("secret-value", "Secret", "a")
	s.set(extension.TopicPolicyResource, "ord", "partitions.max", "2")
	says("admin", "export", token.TokenID, "orders (policy ord)")
	says("admin", "export schemas --prefix orders", `version 1 of subject "money" for "orders-value"`)

	allow := access.Binding{Principal: "User:team", Host: "*", Type: 2, Name: "orders", Operation: 2, Permission: 3, Pattern: 3}
	s.createACLs(allow)
	before := says("team", "export topics schemas", "topics that this user may not describe (", "subjects that it may not read", "mirrors (")
	allow.Type, allow.Name, allow.Operation = kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribeConfigs
	s.createACLs(allow)
	after := says("team", "export topics schemas", "topics that this user may not describe, 1 in all", "may not describe 2 subjects")
	if both := before + after; strings.Contains(both, "secret") || strings.Count(both, "orders-value:") != 2 {
		t.Error(both)
	}
}

func TestGroupsWithSettingsThatDoNotWorkApplyOrAreNamed(t *testing.T) {
	t.Parallel()
	source, target := newSite(t), newSite(t)
	for _, topic := range []string{"sound", "deleted", "disabled", "dlq.compacted"} {
		source.client.CreateTopic(topic, 1, 1, "errors.deadletterqueue.group.enable=true")
	}
	for _, topic := range []string{"sound", "deleted", "disabled", "dlq.compacted", "dlq.later"} {
		source.set(kmsg.ConfigResourceTypeGroupConfig, "of-"+topic, settings.DeadLetterTopic, topic)
	}
	source.set(kmsg.ConfigResourceTypeGroupConfig, "capped", "share.retry.backoff.max.ms", "60000")
	source.set(kmsg.ConfigResourceTypeGroupConfig, "capped", "share.retry.backoff.ms", "1200000")
	source.set(kmsg.ConfigResourceTypeTopic, "disabled", "errors.deadletterqueue.group.enable", "false")
	source.set(kmsg.ConfigResourceTypeTopic, "dlq.compacted", "cleanup.policy", "compact")
	_, err := source.admin.DeleteTopic(t.Context(), "deleted")
	require.NoError(t, err)

	file, stderr := source.run(0, "", "export")
	source.run(0, file, "plan", "-")
	target.apply(file)
	differing := map[string]bool{}
	for _, fact := range source.facts().Differences(target.facts()) {
		differing[fact.Name] = strings.Contains(stderr, fact.Name)
	}
	if want := map[string]bool{"of-deleted": true, "of-disabled": true, "of-dlq.compacted": true}; !reflect.DeepEqual(differing, want) {
		t.Errorf("these differ, and are named or not: %v\n%s", differing, stderr)
	}
	if _, stderr := source.run(0, "", "export", "consumer_groups"); !strings.Contains(stderr, `their groups: sound for "of-sound".`) {
		t.Error(stderr)
	}
}

func TestARegistryThatHasGivenTheIDsGetsTheSameReferences(t *testing.T) {
	t.Parallel()
	source, target := newSite(t), newSite(t)
	source.register("money", "Money", "")
	source.register("money", "Money", "cents")
	source.register("orders-value", "Order", "total:Money", rest.Reference{Name: "Money", Subject: "money", Version: 2})
	source.register("money", "Money", "cents currency")
	file, _ := source.run(0, "", "export")
	target.register("other", "Other", "a")
	if plan := target.apply(file); !strings.Contains(plan, "its id 1 belongs to another schema") {
		t.Error(plan)
	}
	spelledOut := strings.Replace(record("Order", "total:Money"), `"Money"`, record("Money", "cents"), 1)
	target.registry("POST", "/subjects/orders-value", rest.Schema{Text: spelledOut})
	if latest := target.registry("GET", "/subjects/money/versions/latest", nil); !strings.Contains(latest.Text, "currency") {
		t.Errorf("the latest is %s", latest.Text)
	}

	// A version that is referred to does not push the latest aside.
	later := newSite(t)
	later.register("money", "Money", "cents currency")
	if _, stderr := later.run(1, file, "plan", "-"); !strings.Contains(stderr, "refers to version 2 of its history") {
		t.Error(stderr)
	}
}

func TestASchemaFromAnotherRegistryKeepsItsText(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		`{ "type": "fixed", "name": "F", "size": 8 }`, `{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":"x"}]}`,
	} {
		source, target := newSite(t), newSite(t)
		entry := stored.SchemaEntry(rest.Schema{Subject: "s", Version: 1, ID: 1, Text: text})
		source.registry("POST", "/chronik/import", stored.Import{Entries: []stored.Entry{entry}})
		file, _ := source.run(0, "", "export")
		target.apply(file)
		if differences := source.facts().Differences(target.facts()); len(differences) > 0 {
			t.Errorf("%s: %q", text, differences)
		}
	}
}

func TestAnExportedSubjectCanBeEditedAndAppliedAgain(t *testing.T) {
	t.Parallel()
	source, target := newSite(t), newSite(t)
	source.addOrders()
	file, _ := source.run(0, "", "export")
	target.apply(file)

	// A later export brings its new version with its id, but not against the mode or the level.
	source.register("gone", "Gone", "a")
	source.register("money", "Money", "cents currency rate")
	file, _ = source.run(0, "", "export", "--prefix", "money")
	target.registry("PUT", "/mode", map[string]string{"mode": "READONLY"})
	target.run(1, file, "apply", "-", "--yes")
	target.registry("DELETE", "/mode", nil)
	target.run(1, strings.Replace(file, `"name":"rate","type":["null","long"],"default":null`, `"name":"rate","type":"long"`, 1), "plan", "-")
	target.apply(file)
	if latest := target.registry("GET", "/subjects/money/versions/latest", nil); latest.Version != 3 || latest.ID != 5 {
		t.Errorf("the latest is %+v", latest)
	}

	target.apply(strings.Replace(file, `"rate"`, `"edited"`, 1))
	if latest := target.registry("GET", "/subjects/money/versions/latest", nil); latest.Version != 4 || !strings.Contains(latest.Text, "edited") {
		t.Errorf("the latest is %+v", latest)
	}
	target.apply("schemas: {orders-value: {absent: true}, money: {absent: true}}")
	target.apply(file)
	target.registry("GET", "/subjects/money/versions/latest", nil)
}

// Whoever adds to what a cluster holds must let export write it, or name it in plan's surveys, and then list it here.
func TestExportKnowsAllThatAClusterHolds(t *testing.T) {
	t.Parallel()
	for holder, known := range map[reflect.Type]struct{ written, named, ownToEachCluster string }{
		reflect.TypeFor[meta.Image](): {
			"Topics Configs ACLs Users Quotas", "SoftDeleted Tokens Mirrors", "Index ClusterID Version Brokers Bucket NextProducerID FlushChanged governing",
		},
		reflect.TypeFor[meta.Topic]():   {"Name Partitions", "Internal Mirror", "ID Creator FlushChanged Undeleted Starts Unclean Remotes"},
		reflect.TypeFor[stored.Entry](): {"Key Schema", "Config Mode HighestID Followed", "Restores Seed Removed"},
		reflect.TypeFor[rest.Schema]():  {"Subject Version ID GUID Type References Metadata RuleSet Text Deleted", "", ""},
	} {
		for field := range holder.Fields() {
			if !slices.Contains(strings.Fields(known.written+" "+known.named+" "+known.ownToEachCluster), field.Name) {
				t.Errorf("export does not know %s.%s", holder, field.Name)
			}
		}
	}
	known := []kmsg.ConfigResourceType{
		kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeGroupConfig, extension.PrincipalGroupResource, extension.TopicPolicyResource, // written
		kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeClientMetrics, // named
		kmsg.ConfigResourceTypeBrokerLogger, // not stored
	}
	s := newSite(t)
	for of := range kmsg.ConfigResourceType(127) {
		if _, err := (client.ConfigResources{Node: s.client, Type: of}).Names(t.Context()); (err == nil) != slices.Contains(known, of) {
			t.Errorf("export does not know the config resources of type %d, or they are gone: %v", of, err)
		}
	}
}
