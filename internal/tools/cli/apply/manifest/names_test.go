package manifest

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestASlipIsRefusedWithItsLine(t *testing.T) {
	f := func(text string, line int, want string) {
		t.Helper()
		if _, err := read(text); err == nil || !strings.HasPrefix(err.Error(), fmt.Sprintf("-:%d: ", line)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want line %d and %s", text, err, line, want)
		}
	}
	const members, rule = "groups:\n  g:\n    members:", "acls:\n  a:\n    - deny: all\n      "
	const strimzi = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaUser\nmetadata: {name: u}\nspec:\n  authorization:\n    type: simple\n" +
		"    acls:\n      - operations: [Read]\n        resource:\n          type: group\n          name: "
	for _, list := range []string{"[a b]", "a, b", "a,b", "a b", "a; b", "[CN=a CN=b]", "CN=a,O=x CN=b,O=x"} {
		f(members+" "+list, 3, "is one name")
		f(rule+"topic: "+list, 4, "is one name")
	}
	f(rule+"group: [a b]", 4, "is one name")
	f(rule+"topic: t\n      host: 10.0.0.1 10.0.0.2", 5, "is one name")
	f(strimzi+"a, b", 11, "is one name")
	f("users:\n  a, b: {absent: true}", 2, "is one name")
	f("quotas:\n  - user: a b\n    absent: true", 2, "is one name")
	for _, rest := range []string{"b", "- b"} {
		f(members+"\n      - a\n        "+rest, 4, "several lines")
		f(members+"\n      - CN=a\n        "+rest, 4, "several lines")
	}
	f(members+" |\n      a\n      b\n", 3, "several lines")
	f(members+" >-\n      a\n      b\n", 3, "several lines")
	f(members+"\n      -a", 3, "begins with a dash")
	f(members+"\n      - User: bob", 4, "no space after a colon")
	f(members+" [CN=app,O=Example]", 3, `"CN=app,O=Example"`)
	f(members+" [CN=app, OU=a b]", 3, "are two names")
	f("users: {CN=app,O=Example: {absent: true}}", 1, "are two names")
	for _, name := range []string{"<no value>", "team-<nil>"} {
		f(members+"\n      - "+name, 4, "a template")
		f("users:\n  "+name+": {}", 2, "a template")
	}
	f("topics:\n  t:\n  settings:", 3, "needs more indent")
	f("users:\n  u:\n  quotas:", 3, "needs more indent")
	f(members+"\n      - a@x.com#old", 4, "begins a comment")
	f(rule+"topic: [t, pay.*]", 4, "protects nothing")
	f(rule+"group: pay*\n      pattern: prefixed", 4, "protects nothing")
	f(rule+"cluster: true\n      host: app.example", 5, "protects nothing")
	f(strimzi+"pay*\n        type: deny", 11, "protects nothing")
	f(strimzi+"g\n        type: deny\n        host: app.svc", 13, "protects nothing")
	f(strimzi+"g\n        operation: Read", 8, "Strimzi too refuses")
	f(resource("KafkaUser", "name: u", "spec: {quotas: {consumerByteRate: 0}}"), 5, "Kafka refuses too")
	f(members+" [a, ~]", 3, "has no value")
	f("users:\n  null: {}", 2, "is no value")
	f("topics:\n  ~: {}", 2, "is no value")
	f("users:\n  '': {}", 2, "is empty")
	f(rule+"topic: true", 4, "is a boolean")
	f(rule+"topic: *", 4, "put a * in quotes")
	f(rule+"topic: a# old", 4, "begins a comment")
	f(members+"\n      - CN=a#old", 4, "begins a comment")
	f(rule+"group: a\tb", 4, "a tab")
	f(members+" [a\u200b]", 3, "invisible")
	for _, name := range []string{"“a”", "a]", "a\"", "${TEAM}"} {
		f(rule+"group: "+name, 4, "stray")
	}
	for _, name := range []string{"007", "1e3", "1.10", "no", "on"} {
		f(strimzi+name, 11, "for kubectl")
	}
	f("users:\n  a: {absent: true}\ngroups:\n  g:\n    members:\n      - a", 6, "declared absent at -:2")
	f("users:\n  a: {absent: true}\nquotas:\n  - {user: a, client_id: c, limits: {producer_byte_rate: 1}}", 4, "declared absent")
}

func TestRealNamesAreNoSlips(t *testing.T) {
	f := func(members string, want ...string) {
		t.Helper()
		all, err := read("groups:\n  team b:\n    acls: [{allow: read, group: my group}]\n    members: " + members)
		if err != nil {
			t.Errorf("%q: %v", members, err)
		} else if got := all[Key{Group, "team b"}].Users(); !slices.Equal(got, want) {
			t.Errorf("%q: got %q", members, got)
		}
	}
	for _, name := range []string{
		"CN=Jo Doe,OU=R&D,O=Example Inc.,C=DE", "CN=a, OU=b, O=c", `CN=Doe\, Jo+UID=7`, "1.2.840.113549.1.9.1=#1603614062,CN=a", "CN=a - b", "Jo Doe",
		"o'neil@example.com", "kafka/host@EXAMPLE.COM", "auth0|5f7c", "jürgen", "007", "1e3", "1.10", "no",
		"a_x.com#EXT#@t.onmicrosoft.com", "live.com#jo@outlook.com", "jo#1234", "worker[0]",
	} {
		f("\n      - "+name+" # a comment", name)
	}
	f("CN=a,O=x", "CN=a,O=x")
	f("[CN=a, CN=b, 'O=x', User:c]", "CN=a", "CN=b", "O=x", "c")
	f(`["a, b", 'a b', "null", 'true', "-a", 'a#b']`, "-a", "a b", "a#b", "a, b", "null", "true")
}

func TestWhatOnlyResemblesASlipIsReadAndWritten(t *testing.T) {
	for _, text := range []string{
		"topics:\n  -a:\n  users:\n  'replicas':\n  settings: {partitions: 1}",
		"acls:\n  User:x#y:\n    - {allow: [read], group: a#b, topic: -a}",
		"acls:\n  a:\n    - allow: read\n      group: https://id.example/jo#me",
		"acls: {a: [{allow: read, topic: pay.*, host: app.example}]}",
		"acls: {a: [{deny: read, topic: ['pay.*', 'a/b']}, {deny: all, cluster: true, host: 'app.example'}]}",
		"acls: {a: [{deny: [read, write], topic: t, group: g, user_principal: User:b, host: [10.0.0.0/8, 10.0.0.1]}]}",
	} {
		first, err := read(text)
		require.NoError(t, err)
		var written bytes.Buffer
		require.NoError(t, Write(&written, first))
		if second, err := read(written.String()); err != nil || !maps.Equal(summary(first), summary(second)) {
			t.Errorf("%s: %v", &written, err)
		}
	}
}
