package config

import (
	"cmp"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/testkit/require"
)

// readVariable returns what one variable gives its setting.
func readVariable(variable, text string) (string, error) {
	from, err := readSources(NewFlags(pflag.NewFlagSet("", pflag.ContinueOnError)), Surroundings{Environ: []string{variable + "=" + text}})
	_, name, _ := strings.Cut(variable, "_")
	return merge(from.layers...).text(settingOf(name)), err
}

// testdata/RecordVariables.java has recorded the table.
func TestVariablesAreReadAsKafkaReadsThem(t *testing.T) {
	// Kafka parses these values further, in a later step.
	later := map[string]string{
		"PLAINTEXT:PLAINTEXT, CONTROLLER:PLAINTEXT":    "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,":    "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"PLAINTEXT: PLAINTEXT, CONTROLLER : PLAINTEXT": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"1@a:9093,1@a:9093":                            "1@a:9093",
		"1@CONTROLLER://a:9093,2@CONTROLLER://b:9093":  "1@a:9093,2@b:9093",
		"127.0.0.1:5, 10.0.0.1 : 7,":                   "127.0.0.1:5,10.0.0.1:7",
	}
	refused := []string{`a\b`, `a\u12`} // Kafka drops the first backslash, and fails at the second
	table, err := os.ReadFile("testdata/kafka-4.4-variables.jsonl")
	require.NoError(t, err)
	for line := range strings.Lines(string(table)) {
		var row [3]string // the variable, its text, and Kafka's value or null
		require.NoError(t, json.Unmarshal([]byte(line), &row))
		want := cmp.Or(later[row[2]], row[2])
		got, err := readVariable(row[0], row[1])
		if (err != nil) != slices.Contains(refused, row[1]) || err == nil && want != "" && strings.TrimPrefix(got, "+") != want {
			t.Errorf("%s=%q gives %q and %v, want %q", row[0], row[1], got, err, want)
		}
	}
}

// A rule that matches nobody would give a client another name than the one that its ACLs deny.
func TestABackslashIsKeptOrRefused(t *testing.T) {
	const variable = "KAFKA_SSL_PRINCIPAL_MAPPING_RULES"
	if got, err := readVariable(variable, `RULE:^CN=(\\w+)\\.shop$/$1/`); got != `RULE:^CN=(\w+)\.shop$/$1/` {
		t.Errorf("%s, %v", got, err)
	}
	for _, text := range []string{`RULE:^CN=(\w+)$/$1/`, `RULE:^CN=(.*)\.shop$/$1/`, "RULE:^CN=(\\\\w+)$/$1/,\nDEFAULT"} {
		if _, err := readVariable(variable, text); err == nil || !strings.HasPrefix(err.Error(), variable+" has a backslash") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestValuesThatKafka4RefusesOrThatAreNotForKafka(t *testing.T) {
	f := func(variable, text, want string) {
		t.Helper()
		if got, _ := readVariable(variable, text); got != want {
			t.Errorf("%s=%q gives %q, want %q", variable, text, got, want)
		}
	}
	f("KAFKA_ADVERTISED_LISTENERS", ",A://a:1, ,B://b:2,", "A://a:1,B://b:2") // as in Kafka 3.9
	f("KAFKA_LISTENERS", "A://:1,\nB://:2", "A://:1,B://:2")
	f("KAFKA_CONTROLLER_QUORUM_VOTERS", ",", ",")
	f("CHRONIK_SSL_KEY_PASSWORD", "a\\\nb", "a\\\nb")
}

func TestANearMissInTheImageWarnsUnlessItGuardsSomething(t *testing.T) {
	f := func(environ string, starts bool) {
		t.Helper()
		c, err := user{environ: strings.Fields("CHRONIK_IN_IMAGE=true " + environ)}.load(t)
		switch {
		case !starts && (err == nil || !strings.HasPrefix(err.Error(), "unknown setting")):
			t.Errorf("%s: %v", environ, err)
		case starts && (err != nil || !strings.Contains(strings.Join(c.Warnings, "\n"), "is ignored, as by Kafka")):
			t.Errorf("%s: no warning; error %v", environ, err)
		}
	}
	f("KAFKA_ZOOKEEPER_SESSION_TIMEOUT=6000", true)
	f("KAFKA_CFG_AUTO_CREATE_TOPICS_ENABLED=true", true)
	f("KAFKA_UNCLEAN_LEADER_ELECTION_ENABLED=true", true)
	f("KAFKA_SSL_ENABLED_MECHANISMS=PLAIN KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SSL:SSL,PLAINTEXT:PLAINTEXT", true)
	f("KAFKA_ADVERTISED_LISTENER=PLAINTEXT://a:1", true)
	f("KAFKA_AUTHORIZER_CLASSNAME=x KAFKA_AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer", true)
	f("KAFKA_AUTHORIZER_CLASSNAME=x", false)
	f("KAFKA_SSL_CLIENT_AUHT=required", false)
	f("KAFKA_LISTENER=SASL_SSL://:1", false)
	f("KAFKA_SSL_ENABLED_PROTOCOL=TLSv1.3 KAFKA_LISTENERS=A://:1 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=a:ssl", false)
	f("KAFKA_CONTROLLER_QUORUM_VOTER=1@a:1,2@b:1", false)
	f("CHRONIK_NUM_PARTITION=1", false)
}
