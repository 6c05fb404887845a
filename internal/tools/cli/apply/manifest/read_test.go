package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest/manifesttest"
)

func read(text string) (Objects, error) {
	return Read([]string{"-"}, Options{In: strings.NewReader(text), Notef: func(string, ...any) {}})
}

func TestABadFileGetsItsLineAndCause(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := read(text); err == nil || !strings.HasPrefix(err.Error(), "-:"+want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	f("", "1: the file declares nothing")
	f("# only a comment\n---\n", "1: the file declares nothing")
	f("- a\n", "1: the file must be a mapping")
	f("topics:\n  a:\n\tpartitions: 1\n", "3: this is not YAML: found character that cannot start any token; indent with spaces")
	f("topics:\n  a:\n    partitions: 1\n   replicas: 1\n", "4: this is not YAML")
	f("```yaml\ntopics: {}\n```", "1: this is not YAML: found character that cannot start any token; remove the lines with")
	f("topics:\n  a:\n    partitions:\u00a01\n    replicas: 1\n", "4: this is not YAML: mapping values are not allowed in this context; this line or")
	f("topics:\n  a: {}\n  b: *c\n", "3: this is not YAML: unknown anchor")
	f("topics:\n  a: {}\n  b: \x01\n", "3: this is not YAML: control characters")
	f("topics: {}\n---\ntopic: {}\n", `3: unknown field "topic"; did you mean topics?`)
	f("topics:\n  - name: a\n", "1: topics must be a mapping")
	f("topics:\n  a: {}\n  a: {}\n", "3: a is given twice, first in line 2")
	f("topics: {a: {}}\n---\ntopics: {a: {}}\n", "3: topic a is declared twice, first at -:1")
	f("topics:\n  a:\n    partitions:\n", "3: partitions is empty")
	for _, number := range []string{"0", "-1", "1.5", "010", "0x10", "1e3", "99999999999", "six"} {
		f("topics:\n  a:\n    partitions: "+number, `3: partitions is "`+number+`"; write a whole number`)
	}
	f("topics:\n  a:\n    absent: yes\n", `3: absent is "yes"; write one of false, true`)
	f("topics:\n  a:\n    absent: true\n    partitions: 1\n", "2: topic a is absent, and so can have no other field")
	f("topics:\n  a:\n    settings:\n      retention.ms: 7 days\n", "4: retention.ms: ")
	f("topics:\n  a:\n    settings:\n      retention.ms: ~\n", "4: retention.ms has no value")
	f("topics:\n  a:\n    settings:\n      retention.ms: !env X\n", "4: retention.ms has the tag !env")
	f("topics:\n  a: &a\n    <<: *a\n", "3: merge keys are nested")
	f("policies:\n  a.:\n    rules:\n      partitions.max: 5\n      retention.ms.max: soon\n", "5: policy a.: ")
	f("users:\n  a:\n    password: secret\n", "3: a password does not belong in this file")
	f("users:\n  a:\n    mechanisms: [PLAIN]\n", `3: mechanisms is "PLAIN"`)
	f("users:\n  a:\n    quotas:\n      producer_byte_rate: 0\n", `4: producer_byte_rate is "0"`)
	f("users:\n  a:\n    acls: []\nacls:\n  User:a: []\n", "5: acls of User:a is declared twice")
	f("groups:\n  g:\n    members:\n      - a\n      - Group:h\n", `5: "Group:h" cannot be a member`)
	f("acls:\n  a:\n", "2: a has no value; write [] to remove")
	f("acls:\n  a:\n    - {allow: read}\n", "3: a rule needs a resource")
	f("acls:\n  a:\n    - {topic: t}\n", "3: a rule needs either allow or deny")
	f("acls:\n  a:\n    - {allow: reed, topic: t}\n", `3: "reed" is no operation`)
	f("acls:\n  a:\n    - {allow: producer, group: g}\n", "3: allow names no operation for the group")
	f("acls:\n  a:\n    - {deny: [], topic: t}\n", "3: deny has no value")
	f("acls:\n  a:\n    - {allow: read, topic: t, host: []}\n", "3: host has no value")
	f("acls:\n  a:\n    - {allow: read, topic: t, host: 10.0.0.0/99}\n", "3: the host")
	f("quotas:\n  - {user: a}\n", "2: a quota needs")
	f("schemas:\n  s: {}\n", "2: subject s needs either file or text")
	f("schemas:\n  s:\n    file: no.avsc\n", "3: open no.avsc")
	f("schemas:\n  s:\n    text: '{\"type\": \"string\"}'\n", "2: subject s: its content does not tell")

	const user = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaUser\nmetadata: {name: u}\nspec:\n"
	f(user+"  authentication:\n    type: tls\n", "6: Strimzi would issue a certificate to the user u")
	f(user+"  authorisation: {}\n", `5: unknown field "authorisation"; did you mean authorization?`)
	f(user+"  authorization:\n    type: simple\n    acls:\n      - {resource: {type: topic}, operations: [Read]}\n", "8: name is missing")
	f("apiVersion: other.example/v1\nkind: KafkaTopic\n", "1: this KafkaTopic is not Strimzi's")
}

func TestAnchorsCannotMultiplyTheWork(t *testing.T) {
	text := "topics:\n  t0: &t0 {settings: {}}\n"
	for i := 1; i < 15; i++ {
		text += fmt.Sprintf("  t%d: &t%[1]d {<<: [%s]}\n", i, strings.Repeat(fmt.Sprintf("*t%d, ", i-1), 10))
	}
	if _, err := read(text); err == nil || !strings.Contains(err.Error(), "more than 2000000 values") {
		t.Errorf("got %v", err)
	}
}

// summary has the objects without their places.
func summary(all Objects) map[string]string {
	texts := map[string]string{}
	for key, o := range all {
		texts[key.String()] = strings.TrimSpace(fmt.Sprint(o.Partitions, o.Replicas, o.Settings, o.Bindings, o.Password.Text))
	}
	return texts
}

func TestValuesKeepTheirTextAndMayHaveUnits(t *testing.T) {
	all, err := read("\ufefftopics:\r\n  1e3: &base\r\n    partitions: 2\r\n    settings: {a: 010, b: no, c: 1.10, retention.ms: 2h, d: [x, y], e: ''}\r\n" +
		"  'null': {<<: *base, partitions: 3, settings: }\r\n")
	require.NoError(t, err)
	want := map[string]string{"topic 1e3": "2 0 map[a:010 b:no c:1.10 d:x,y e: retention.ms:7200000] []", "topic null": "3 0 map[] []"}
	if got := summary(all); !maps.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestOperationsThatTheClientLibraryLacksAreKnown(t *testing.T) {
	all, err := read("acls: {a: [{allow: two_phase_commit, transactional_id: t}]}")
	var written bytes.Buffer
	require.NoError(t, errors.Join(err, Write(&written, all)))
	if !strings.Contains(written.String(), "[two_phase_commit]") {
		t.Error(&written)
	}
}

func TestStrimzi(t *testing.T) {
	var notes []string
	all, err := Read([]string{"testdata/strimzi.yaml"}, Options{StrimziCluster: "east", ExternalTLS: true, Notef: func(format string, args ...any) {
		notes = append(notes, fmt.Sprintf(format, args...))
	}})
	require.NoError(t, err)
	want := map[string]string{
		"topic Orders_1": "3 2 map[cleanup.policy:compact,delete min.cleanable.dirty.ratio:0.05 retention.ms:7200000] []",
		"topic plain":    "0 0 map[] []",
		"user billing":   "0 0 map[SCRAM-SHA-512:] []generated",
		"user reports":   "0 0 map[SCRAM-SHA-512:] []chosen",
		"acls of User:billing": "0 0 map[] [{User:billing * ALLOW READ TOPIC Orders_1 LITERAL} {User:billing * ALLOW DESCRIBE TOPIC Orders_1 LITERAL} " +
			"{User:billing 10.0.0.1 DENY ALL GROUP b- PREFIXED} {User:billing * ALLOW IDEMPOTENT_WRITE CLUSTER kafka-cluster LITERAL}]",
		"user CN=app":           "0 0 map[] []",
		"acls of User:reports":  "0 0 map[] []",
		"acls of User:CN=app":   "0 0 map[] [{User:CN=app * ALLOW WRITE TRANSACTIONAL_ID * LITERAL}]",
		"quota of user=billing": "0 0 map[controller_mutation_rate:0.5 producer_byte_rate:1048576] []",
		"quota of user=reports": "0 0 map[] []",
		"quota of user=CN=app":  "0 0 map[] []",
	}
	if got := summary(all); !maps.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	for _, skipped := range []string{"KafkaConnect", "__consumer_offsets", `"west"`, "annotations"} {
		if !slices.ContainsFunc(notes, func(note string) bool { return strings.Contains(note, skipped) }) {
			t.Errorf("no note has %s: %q", skipped, notes)
		}
	}
	if _, err := Read([]string{"testdata/strimzi.yaml"}, Options{ExternalTLS: true, Notef: t.Logf}); err == nil ||
		!strings.Contains(err.Error(), "choose one with --strimzi-cluster") {
		t.Errorf("resources for two clusters: %v", err)
	}
}

func TestPathsAreRelativeToTheirFile(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.yaml": "schemas: {s: {file: s.avsc}}", "b.YML": "users: {u: {password_file: u}}", "s.avsc": `"int"`, ".hidden.yaml": "[",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	all, err := Read([]string{dir, filepath.Join(dir, "a.yaml")}, Options{})
	require.NoError(t, err)
	if s, u := all[Key{Subject, "s"}], all[Key{User, "u"}]; s.Schema.Text != `"int"` || u.Password.File != filepath.Join(dir, "u") {
		t.Errorf("got %v and %v", s, u)
	}
}

// FuzzRead checks that what Read accepts is written so that it reads the same again.
func FuzzRead(f *testing.F) {
	g := manifesttest.Generator{Rand: rand.New(rand.NewPCG(1, 2)), Nodes: 3}
	for range 30 {
		f.Add(g.Next())
	}
	f.Add("topics: {'<<': {settings: {a: '-', b: '---', c: \" x\\ny\", d: '~', e: \"\\t\"}}, '~': {}}\nacls: {'a: b': [{allow: all, group: \"\\0\\n\"}]}")
	f.Add("schemas: {s: {type: protobuf, text: \"\\n  message M {}\\r\\n\", references: [{name: 'no', version: 2}]}}")
	f.Add("acls: {a: [{allow: [two-phase-commit, DescribeConfigs], transactional_id: t}]}")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "file") { // it would read any
			return
		}
		first, err := read(text)
		if err != nil {
			return
		}
		present := func(all Objects) Objects {
			maps.DeleteFunc(all, func(_ Key, o *Object) bool {
				o.At, o.Lines, o.Password, o.KafkaUser = Position{}, nil, Password{}, ""
				return o.Absent || o.Kind != Topic && o.Kind != Subject && len(o.Settings)+len(o.Bindings) == 0
			})
			return all
		}
		var written bytes.Buffer
		require.NoError(t, Write(&written, present(first)))
		second, err := read(written.String())
		if err != nil || !reflect.DeepEqual(first, present(second)) {
			t.Fatalf("%v\n%s\n%q\n%q", err, &written, summary(first), summary(second))
		}
	})
}
