package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// testdata/files has configurations as they occur in real deployments. With each, a real broker either starts (on loopback
// and a free port) with the expected warnings, or fails with an error that names the cause.
func TestBrokersStartWithTheFilesThatPeopleBring(t *testing.T) {
	for file, want := range map[string]outcome{
		"kafka-0.10.properties": {node: 0, noListeners: true, warnings: []string{"port (write listeners)"}},
		"kafka-2.8.properties": {
			node: 0, warnings: []string{"inter.broker.protocol.version", "message.max.bytes (2000000000) is above"},
		},
		"kafka-4.4.properties": {node: 1},
		"confluent.properties": {node: 1, warnings: []string{"confluent.balancer.enable, confluent.http.server.listeners"}},
		"ambari.properties":    {node: 1, warnings: []string{"log.cleanup.interval.mins (write log.retention.check.interval.ms)"}},
		"bitnami-chart.properties": {
			node: 1, warnings: []string{
				"log.retention.check.intervals.ms (write log.retention.check.interval.ms)", "before they are on the disk",
			},
		},
		"amazon.properties": {node: 1, warnings: []string{"zookeeper.session.timeout.ms"}},
		"tiered.properties": {refusal: "client.quota.callback.class would be ignored"},
		"apache-image.env":  {node: 5},
		"bitnami-image.env": {node: 5, warnings: []string{"KAFKA_ENABLE_KRAFT"}},
		"confluent-image.env": {
			node: 0, warnings: []string{"KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR, KAFKA_ZOOKEEPER_CONNECT"},
		},
		"confluent-kraft-image.env": {node: 1, warnings: []string{"KAFKA_CONFLUENT_SUPPORT_CUSTOMER_ID", "PLAINTEXT_HOST (0.0.0.0:"}},
		"strimzi.properties": {
			refusal: "ssl.keystore.password: ${strimzienv:CERTS_STORE_PASSWORD}: the variable is not set",
		},
		"strimzi-secrets.properties": {
			refusal: "class is io.strimzi.kafka.KubernetesSecretConfigProvider, and chronik runs no Java classes",
		},
		"sasl-ssl.properties": {node: 1, secrets: true},
		"oauth.properties":    {node: 2, secrets: true},
		"sasl-image.env":      {node: 3, secrets: true},
		"kerberos.properties": {refusal: "GSSAPI: no keytab is given; write listener.name.sasl_plaintext.gssapi.sasl.jaas.config="},
		"slips.properties": {
			refusal: "unknown settings: log.retention.hour in slips.properties:4 (did you mean log.retention.hours?), " +
				"min.insync.replica in ",
		},
	} {
		t.Run(file, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join("testdata", "files", file))
			require.NoError(t, err)
			want.check(t, file, withLocalPorts(t, string(text)))
		})
	}
}

// Files may have the line endings and encodings of Windows.
func TestBrokersStartWithFilesOfOtherSystems(t *testing.T) {
	const text = "# Für alle\r\nnode.id=7\r\nlisteners=PLAINTEXT://127.0.0.1:0\r\nlog.retention.hours=\\\r\n  24\r\n"
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for name, text := range map[string]string{"UTF-8": text, "UTF-16": string(wide), "Latin-1": strings.Replace(text, "ü", "\xfc", 1)} {
		t.Run(name, func(t *testing.T) { outcome{node: 7}.check(t, "server.properties", text) })
	}
}

// withLocalPorts rewrites a configuration to listen on loopback and on free ports.
func withLocalPorts(t *testing.T, text string) string {
	text = regexp.MustCompile(`(?m)(://)[^:/,]*(:\d+)(,|$)`).ReplaceAllString(text, "${1}127.0.0.1$2$3")
	ports := map[string]int{}
	return regexp.MustCompile(`:(909\d|6667)\b`).ReplaceAllStringFunc(text, func(port string) string {
		if _, ok := ports[port]; !ok {
			ports[port] = freePorts(t, 1)
		}
		return ":" + strconv.Itoa(ports[port])
	})
}

// outcome is the expected result of starting a broker.
type outcome struct {
	node        int
	secrets     bool     // the file needs the files of writeSecrets
	noListeners bool     // the file names none, and the default port may be taken
	warnings    []string // substrings of expected warnings; nil means no warnings
	refusal     string   // substring of the expected error; empty if the broker starts
}

func (o outcome) check(t *testing.T, file, text string) {
	t.Helper()
	dir := t.TempDir()
	if o.secrets {
		writeSecrets(t, dir)
	}
	t.Chdir(dir)
	for _, variable := range os.Environ() { // such as CHRONIK_SLOW, which a node takes for a setting
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "CHRONIK_") || strings.HasPrefix(name, "KAFKA_") {
			t.Setenv(name, "") // restores it after the test
			require.NoError(t, os.Unsetenv(name))
		}
	}
	args := []string{"--log-format", "json", "--data-dir", "data", "--log-dirs", "data", "--override", "admin.addr=none"}
	if o.noListeners {
		args = append(args, "--kafka-port", "0")
	}
	if strings.HasSuffix(file, ".env") {
		for line := range strings.Lines(text) {
			if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && name[0] != '#' {
				t.Setenv(name, value)
			}
		}
	} else {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		args = append(args, "--config", file)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	log := &startLog{ready: stop}
	code := run(ctx, args, log, log, process{build: brokerOn(brokertest.CachedDisk())})
	switch {
	case strings.Contains(log.String(), canary):
		t.Errorf("a secret is logged:\n%s", log)
	case o.refusal != "":
		if code != exitFailed || !strings.Contains(log.String(), o.refusal) {
			t.Errorf("exit code %d, want a refusal with %q:\n%s", code, o.refusal, log)
		}
	case code != exitOK || log.node != o.node:
		t.Errorf("exit code %d, node %d, want node %d:\n%s", code, log.node, o.node, log)
	default:
		for _, want := range o.warnings {
			if !strings.Contains(strings.Join(log.warnings, "\n"), want) {
				t.Errorf("no warning has %q: %q", want, log.warnings)
			}
		}
		if o.warnings == nil && log.warnings != nil {
			t.Errorf("warned of %q", log.warnings)
		}
	}
}

// startLog reads the lines of a broker until it is ready, and stops it then.
type startLog struct {
	bytes.Buffer
	ready    func()
	node     int
	warnings []string
}

func (l *startLog) Write(line []byte) (int, error) {
	var entry struct {
		Level, Msg, Detail string
		Node               int
	}
	if json.Unmarshal(line, &entry) == nil {
		switch {
		case entry.Level == "WARN":
			l.warnings = append(l.warnings, entry.Detail)
		case entry.Msg == "chronik is ready":
			l.node = entry.Node
			l.ready()
		}
	}
	return l.Buffer.Write(line)
}
