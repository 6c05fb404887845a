package manifest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func resource(kind, metadata, rest string) string {
	return fmt.Sprintf("---\napiVersion: kafka.strimzi.io/v1beta2\nkind: %s\nmetadata: {%s}\n%s\n", kind, metadata, rest)
}

func TestValuesAreReadAsKubectlSendsThem(t *testing.T) {
	f := func(name, value, ours, strimzi string) {
		t.Helper()
		for text, want := range map[string]string{
			fmt.Sprintf("topics: {t: {settings: {%s: %s}}}", name, value):                           ours,
			resource("KafkaTopic", "name: t", fmt.Sprintf("spec: {config: {%s: %s}}", name, value)): strimzi,
		} {
			if all, err := read(text); err != nil || all[Key{Topic, "t"}].Settings[name] != want {
				t.Errorf("%q: got %v, %v; want %s", text, summary(all), err, want)
			}
		}
	}
	for _, week := range []string{"6.048e+08", "604_800_000", "604800000.0", "0x240C8400", "'604800000'"} {
		f("retention.ms", week, "604800000", "604800000")
	}
	f("retention.ms", `"6.048e+08"`, "6.048e+08", "604800000")
	f("retention.ms", "9.223372036854776e+18", "9223372036854775807", "9223372036854775807")
	f("retention.ms", "9223372036854775806", "9223372036854775806", "9223372036854775806")
	f("retention.ms", "-1.0", "-1", "-1")
	f("retention.ms", "0100", "0100", "64")
	f("retention.ms", "1.5", "1.5", "1.5")
	f("min.cleanable.dirty.ratio", "1.0", "1.0", "1.0")
	f("preallocate", "yes", "true", "true")
	f("compression.type", "1e3", "1e3", "1e3")

	all, err := read(resource("KafkaTopic", "name: t, creationTimestamp: null", "spec: {partitions: 1e1, replicas: null}") + "---\n# nothing\n" +
		resource("KafkaUser", "name: u", "spec: {quotas: {producerByteRate: 1_000_000, consumerByteRate: null}}"))
	require.NoError(t, err)
	if got := summary(all); got["topic t"] != "10 0 map[] []" || got["quota of user=u"] != "0 0 map[producer_byte_rate:1000000] []" {
		t.Errorf("got %q", got)
	}
}

func TestADirectoryIsReadAsByKubectl(t *testing.T) {
	topic := func(name string) string {
		return "{\n\t\"apiVersion\": \"kafka.strimzi.io/v1\",\n\t\"kind\": \"KafkaTopic\", \"metadata\": {\"name\": \"" + name + "\"}\n}"
	}
	dir := t.TempDir()
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	write("kustomization.yaml", "resources: [a.json]\nnamespace: kafka")
	write("a.json", topic("a")+topic("b")+"\n"+topic("c"))
	write("schema.json", `{"type": "object"}`)
	write("off.yaml", "---\n# Source: chart/templates/off.yaml\n")
	write("list.yaml", "kind: List\nitems: [{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopicList, items: [{metadata: {name: d}}]}]")
	if all, err := Read([]string{dir}, Options{Notef: t.Logf}); err != nil || len(all.Of(Topic)) != 4 {
		t.Errorf("got %v, %v", summary(all), err)
	}
	write("kustomization.yaml", "resources: [a.json]\npatches: [{path: p}]")
	if _, err := Read([]string{dir}, Options{Notef: t.Logf}); err == nil || !strings.Contains(err.Error(), "kustomization.yaml:2: patches changes") {
		t.Errorf("with patches: %v", err)
	}
	if _, err := read("&l {kind: List, items: [*l]}"); err == nil || !strings.Contains(err.Error(), "nested") {
		t.Errorf("a list in itself: %v", err)
	}
}

func TestAMistypedKindIsNotSkipped(t *testing.T) {
	text := resource("KafkaTopic", "name: t", "")
	for kind := range strings.FieldsSeq("Kafka KafkaBridge KafkaConnect KafkaConnector KafkaMirrorMaker2 KafkaNodePool KafkaRebalance") {
		text += resource(kind, "name: k", "")
	}
	_, err := read(text)
	require.NoError(t, err)
	if _, err := read(resource("KafkaUsers", "name: u", "") + text); err == nil || !strings.HasPrefix(err.Error(), "-:3: Strimzi has no kind") {
		t.Errorf("got %v", err)
	}
}

func TestApplyingNothingIsAnError(t *testing.T) {
	for _, text := range []string{
		"{}", "topics:", "users: {}", "{apiVersion: v1, kind: List, items: []}", "{kind: Secret, metadata: {name: s}}", resource("Kafka", "name: k", ""),
		resource("KafkaTopic", "name: t, annotations: {strimzi.io/pause-reconciliation: 'true'}", ""),
	} {
		if _, err := read(text); err == nil || !strings.Contains(err.Error(), "declare nothing") {
			t.Errorf("%q: %v", text, err)
		}
	}
	text := "topics: {own: {}}\n" + resource("KafkaTopic", "name: t, labels: {strimzi.io/cluster: shop}", "")
	if _, err := Read([]string{"-"}, Options{In: strings.NewReader(text), StrimziCluster: "shpo", Notef: t.Logf}); err == nil ||
		!strings.Contains(err.Error(), `have ["shop"]`) {
		t.Errorf("a mistyped cluster: %v", err)
	}
	_, err := read("topics: {}")
	require.NoError(t, err)
}

func TestAUsersSecretIsFound(t *testing.T) {
	secret := func(metadata, password string) string {
		return fmt.Sprintf("---\n{kind: Secret, metadata: {%s}, stringData: {password: %s}}\n", metadata, password)
	}
	generated := func(name, user string) string {
		return secret("name: "+name+", labels: {strimzi.io/kind: KafkaUser, app.kubernetes.io/instance: "+user+"}", "of-"+user)
	}
	const scram, own = "spec: {authentication: {type: scram-sha-512}}",
		"spec: {authentication: {type: scram-sha-512, password: {valueFrom: {secretKeyRef: {name: vault, key: password}}}}}"
	f := func(rest, others, want string) {
		t.Helper()
		all, err := read(resource("KafkaUser", "name: kafka-ui, namespace: east, labels: {strimzi.io/cluster: a}", rest) + others)
		if err != nil || all[Key{User, "kafka-ui"}].Password.Text != want {
			t.Errorf("got %v, %v; want %q", summary(all), err, want)
		}
	}
	f(scram, secret("name: kafka-ui", "plain"), "plain")
	f(scram+"\nstatus: {secret: other}", secret("name: other", "named"), "named")
	f(scram, generated("kafka-kafka-ui", "kafka-ui")+generated("kafka-ui", "ui"), "of-kafka-ui")
	f(scram, generated("kafka-ui", "ui")+resource("KafkaUser", "name: ui", scram), "")
	f(scram, secret("name: x, ownerReferences: [{kind: KafkaUser, name: kafka-ui}]", "owned"), "owned")
	f(scram, secret("name: kafka-ui, namespace: west", "far")+secret("name: kafka-ui, namespace: east", "near"), "near")
	f(scram, secret("name: kafka-ui, labels: {strimzi.io/cluster: b}", "foreign"), "")
	f(own, generated("kafka-ui", "kafka-ui"), "of-kafka-ui")
	f(own, generated("kafka-ui", "kafka-ui")+secret("name: vault", "chosen"), "chosen")
	f(own, secret("name: kafka-ui", "unrelated"), "")
	if _, err := read(resource("KafkaUser", "name: u", scram) + secret("name: u", "a") + secret("name: u", "b")); err == nil {
		t.Error("one of two Secrets is taken")
	}
}

func TestNullsAreDropped(t *testing.T) {
	all, err := read(resource("KafkaTopic", "name: t", "spec: {topicName: null, config: {retention.ms: null, segment.ms: 9}}") +
		resource("KafkaUserList", "", "items: null") +
		resource("KafkaUser", "name: u", "spec: {authorization: {type: simple, acls: [{operation: null, operations: [Read], host: null, "+
			"resource: {type: topic, name: t, patternType: null}}]}}"))
	require.NoError(t, err)
	if got := summary(all); got["topic t"] != "0 0 map[segment.ms:9] []" || got["acls of User:u"] != "0 0 map[] [{User:u * ALLOW READ TOPIC t LITERAL}]" {
		t.Errorf("got %q", got)
	}
}

func TestEveryJSONStringIsRead(t *testing.T) {
	all, err := read(`{"consumer_groups": {"a\/b \ud83d\ude00 \\/ \" \ud83d ` + "\x7f\u0085" + `": {}}}`)
	if err != nil || all[Key{ConsumerGroup, "a/b \U0001f600 \\/ \" \ufffd \x7f\u0085"}] == nil {
		t.Errorf("got %q, %v", summary(all), err)
	}
}

func TestASkippedSubdirectoryIsNamed(t *testing.T) {
	dir := t.TempDir()
	for i, name := range []string{"a.yaml", "deep/er/b.yml", "named/c.yaml", "file/d.yaml", "schemas/e.avsc", "..data/f.yaml"} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, "topics: {t%d: {}}", i), 0o600))
	}
	var notes []string
	_, err := Read([]string{dir, dir + "/named/", dir + "/file/d.yaml"}, Options{Notef: func(format string, args ...any) {
		notes = append(notes, fmt.Sprintf(format, args...))
	}})
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "deep: the subdirectory is skipped") {
		t.Errorf("got %q, %v", notes, err)
	}
}
