package config

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// inImage loads the configuration of a container, and describes it or its error. Each file is NAME=TEXT.
func inImage(t *testing.T, environ []string, mount string, files ...string) string {
	t.Helper()
	root := fstest.MapFS{"proc/self/mountinfo": {Data: []byte("2 1 8:1 /v " + mount + " rw - ext4 d rw\n")}}
	for _, file := range files {
		name, text, _ := strings.Cut(file, "=")
		root[name] = &fstest.MapFile{Data: []byte(text)}
	}
	c, err := user{environ: append(environ, "CHRONIK_IN_IMAGE=true"), root: root}.load(t)
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("node %d in %s", c.NodeID, c.DataDir)
	for _, l := range c.Listeners {
		text += fmt.Sprintf(", %s %s as %s:%d", l.Name, l.Binds[0], l.AdvertisedHost, l.AdvertisedPort)
	}
	if k := c.Cluster; k != nil {
		text += fmt.Sprintf("; at %s with %v, bootstrap %t, agreement %t", k.Advertised, k.Peers, k.Bootstrap, k.Agreement)
	}
	return fmt.Sprintf("%s. %d partitions, topics %v, %v %q %q", text, settings.Layers{Static: c.Declared()}.Integer("num.partitions"),
		c.FirstTopics, c.Ignored, c.Warnings, c.Refusals)
}

func TestRedpandasFlagsAreTranslatedOrRefused(t *testing.T) {
	f := func(flags, want string, files ...string) {
		t.Helper()
		if got := inImage(t, []string{redpandaVariable + "=redpanda start " + flags}, redpandaData, files...); !strings.Contains(got, want) {
			t.Errorf("%s:\n%s\nlacks %s", flags, got, want)
		}
	}
	f("", "node 0 in /var/lib/redpanda/data, PLAINTEXT :9092 as localhost:9092.")
	f("--node-id=3 --advertise-kafka-addr in://rp:19092", "node 3 in /var/lib/redpanda/data, IN :9092 as rp:19092.")
	f("--kafka-addr a://0.0.0.0:1|none --kafka-addr=SSL://[::] --advertise-kafka-addr a://rp:1", "A 0.0.0.0:1 as rp:1, SSL [::]:9092 as localhost:9092.")
	f(`--smp 1 --set "redpanda.default_topic_partitions=4" --set redpanda.enable_sasl=false --check=false`, "4 partitions")
	f("--overprovisioned --set redpanda.x=secret", "[--overprovisioned x]")
	f("", "6 partitions", "etc/redpanda/.bootstrap.yaml=# enable_sasl: true\ndefault_topic_partitions: 6 # six\n")
	f("--kafka-addr rp:x", `--kafka-addr: "PLAINTEXT://rp:x": "x" is not a port`)

	for _, flags := range []string{"--set redpanda.enable_sasl=true", "--set=redpanda.kafka_enable_authorization=true", "--tls-cert c",
		"--kafka-addr a://rp:1|sasl", `--set schema_registry.schema_registry_api=[{"port": 1, "authentication_method": "http_basic"}]`} {
		f(flags, "asks for security")
	}
	f("", "enable_sasl asks for security", "etc/redpanda/.bootstrap.yaml=superusers:\n  - a\nenable_sasl: true\n")
	f("", "enable_sasl asks for security", "etc/redpanda/.bootstrap.yaml=---\n{enable_sasl: true}")
	f("", "is not a YAML mapping", "etc/redpanda/.bootstrap.yaml=enable_sasl=true")
	f("", "1 partitions", "etc/redpanda/.bootstrap.yaml=superusers: []\nkafka_enable_authorization:\ncloud_storage_enabled: false")
	f("", "does not read Redpanda's /etc/redpanda/redpanda.yaml", "etc/redpanda/redpanda.yaml=")
	f("--set redpanda.seed_servers=[]", "does not read Redpanda's property seed_servers")
	f("", "holds Redpanda's data", "var/lib/redpanda/data/redpanda/controller/0_0/0-1-v1.log=")
	f("", "node 0 in /var/lib/kafka/data,", "var/lib/redpanda/data/redpanda/controller/x=", "var/lib/kafka/data/meta.properties=")

	f("--rpc-addr rp-0", "at rp-0:33145 with [], bootstrap true")
	f("--seeds rp:33145 --advertise-kafka-addr rp", "at rp:33145 with [], bootstrap true")
	f("--seeds localhost:33145", "as localhost:9092. ")
	f("--node-id 2 --advertise-rpc-addr rp2.local -s rp1.local", "node 2 in")
	f("--node-id 0 --advertise-rpc-addr rp2.local -s rp1.local", "leave --node-id out")
	f("--advertise-rpc-addr 10.0.0.12 --seeds 10.0.0.11", "at 10.0.0.12:33145 with [{11 10.0.0.11:33145}], bootstrap false, agreement false")
	f("--advertise-rpc-addr rp1 --seeds rp1,rp2", "with [{2 rp2:33145}], bootstrap false, agreement true")
	f("--advertise-rpc-addr rp-b --seeds rp-a", "finds no distinct one for rp-b:33145")
	f("--seeds rp-0", "with --advertise-rpc-addr NAME:33145")
}
