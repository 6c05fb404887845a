package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestNamesThatKafkaIgnoresAreListedOnce(t *testing.T) {
	c := mustLoad(t, user{
		file: "confluent.balancer.enable=false\ncruise.control.metrics.reporter.kubernetes.mode=true\nzookeeper.session.timeout.ms=1\n" +
			"port=9092\nlog.cleanup.interval.mins=10\nretention.ms=5\nnum.io.threads=8\nflush.ms=5\n",
		environ: []string{"CHRONIK_SOMETHING=1", "KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE=false"},
	})
	want := []string{"these settings are unknown, also to Kafka 4.4, and do nothing: CHRONIK_SOMETHING, " +
		"KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE, " +
		"confluent.balancer.enable, cruise.control.metrics.reporter.kubernetes.mode, flush.ms, log.cleanup.interval.mins (write " +
		"log.retention.check.interval.ms), " +
		"port (write listeners), retention.ms (write log.retention.ms), zookeeper.session.timeout.ms"}
	if !slices.Equal(c.Warnings, want) {
		t.Errorf("warnings %q\nwant %q", c.Warnings, want)
	}
	if len(c.Ignored) != 1 || !slices.Equal(c.Ignored[0].Names, []string{"num.io.threads"}) {
		t.Errorf("ignored %+v", c.Ignored)
	}
}

func TestAllTyposAreReportedAndStopStartup(t *testing.T) {
	u := user{file: "num.partitions=none\nnum.partition=3\nlog.retention.hour=24\nconfluent.x=1\n" +
		"unclean.leader.election.enabled=true\n",
		environ: []string{"KAFKA_LISTENER=PLAINTEXT://:1", "CHRONIK_NUM_PARTITIONZ=1"}}
	const want = "unknown settings: log.retention.hour in server.properties:3 (did you mean log.retention.hours?), " +
		"num.partition in server.properties:2 (did you mean num.partitions?), " +
		"unclean.leader.election.enabled in server.properties:5 (leave it out: the setting that it resembles makes data less safe), " +
		"listener in KAFKA_LISTENER (did you mean listeners?), num.partitionz in CHRONIK_NUM_PARTITIONZ (did you mean num.partitions?)"
	wantError(t, u, want)
}

func TestTyposOfVariablesWithoutASettingAreFound(t *testing.T) {
	u := user{environ: []string{"CHRONIK_CONFG=/f", "CHRONIK_DATADIR=/d"}}
	const want = "unknown settings: confg in CHRONIK_CONFG (did you mean config?), datadir in CHRONIK_DATADIR (did you mean data.dir?)"
	wantError(t, u, want)
}

func TestVariablesOfKafkasImagesCount(t *testing.T) {
	c := mustLoad(t, user{file: "num.partitions=2\nlog.dir=/file\nbroker.rack=r\n", environ: []string{
		"KAFKA_NODE_ID=5", "KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		"KAFKA_CONTROLLER_QUORUM_VOTERS=5@localhost:32161",
		"KAFKA_LISTENERS=PLAINTEXT://:32061,MY_HOST://:32062,CONTROLLER://:32161",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:32061,MY_HOST://localhost:32062",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,MY_HOST:SSL,CONTROLLER:PLAINTEXT",
		"KAFKA_LISTENER_NAME_MY__HOST_SSL_KEYSTORE_LOCATION=/k.pem",
		"KAFKA_NUM_PARTITIONS=4", "KAFKA_CFG_MESSAGE_MAX_BYTES=7000000", "KAFKA_CFG_NUM_PARTITIONS=6", "KAFKA_RACK=", "KAFKA_BROKER_RACK=",
	}})
	if c.NodeID != 5 || len(c.Listeners) != 2 || c.Listeners[1].AdvertisedPort != 32062 || c.Listeners[1].TLS == nil ||
		c.Declared()["num.partitions"] != "4" || c.Static["message.max.bytes"] != "7000000" || c.DataDir != "/file" || c.Rack != "r" {
		t.Errorf("got %+v", c)
	}
	if i := slices.IndexFunc(c.Ignored, func(i Ignored) bool { return i.Reason == fileReason }); i < 0 ||
		!slices.Equal(c.Ignored[i].Names, []string{"num.partitions"}) {
		t.Errorf("ignored %+v", c.Ignored)
	}
}

// TestVariablesMeanWhatKafkasImageMakesOfThem: it listens at the ports that are advertised,
// and has the stores of TLS in one directory.
func TestVariablesMeanWhatKafkasImageMakesOfThem(t *testing.T) {
	advertised := "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://broker:29092,HOST://localhost:9092"
	protocols := "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT"
	c := mustLoad(t, user{environ: []string{advertised, protocols}})
	if len(c.Listeners) != 2 || !slices.Equal(c.Listeners[0].Binds, []string{"0.0.0.0:29092"}) ||
		!slices.Equal(c.Listeners[1].Binds, []string{"0.0.0.0:9092"}) ||
		c.Listeners[0].AdvertisedHost != "broker" {
		t.Errorf("listeners %+v", c.Listeners)
	}
	c = mustLoad(t, user{file: "listeners=PLAINTEXT://127.0.0.1:1,HOST://127.0.0.1:2\n", environ: []string{advertised, protocols}})
	if !slices.Equal(c.Listeners[0].Binds, []string{"127.0.0.1:1"}) || c.Listeners[0].AdvertisedPort != 29092 {
		t.Errorf("with listeners in the file: %+v", c.Listeners)
	}
	c = mustLoad(t, user{environ: []string{"KAFKA_ADVERTISED_LISTENERS=SSL://[::1]:9093", "KAFKA_SSL_KEYSTORE_FILENAME=kafka.jks",
		"KAFKA_SSL_KEYSTORE_CREDENTIALS=../../.." + tempFile(t, "store\n", 0o600),
		"KAFKA_SSL_KEY_CREDENTIALS=../../.." + tempFile(t, "key\n", 0o600)}})
	if i := c.Listeners[0].TLS.Identity; i.Key.File != "/etc/kafka/secrets/kafka.jks" || i.Key.StorePassword != "store" ||
		i.Password.Text != "key" {
		t.Errorf("keystore %+v", i)
	}
}

// TestChroniksSourcesOverrideKafkasVariables: an environment that was made for
// Kafka changes nothing for an operator who has told chronik, by whichever name.
func TestChroniksSourcesOverrideKafkasVariables(t *testing.T) {
	kafka := []string{"KAFKA_LISTENERS=A://:1,B://:2", "KAFKA_ADVERTISED_LISTENERS=A://a:1,B://b:2", "KAFKA_LOG_DIRS=/kafka",
		"KAFKA_NODE_ID=5", "KAFKA_LOG_RETENTION_MS=1", "KAFKA_LOG_RETENTION_MINUTES=1", "KAFKA_PROCESS_ROLES=neither"}
	own := []string{"CHRONIK_BROKER_ID=7", "CHRONIK_LOG_RETENTION_HOURS=9", "CHRONIK_PROCESS_ROLES=broker,controller"}
	f := func(environ []string, args ...string) {
		t.Helper()
		alone, both := mustLoad(t, user{environ: environ, args: args}), mustLoad(t, user{environ: append(environ, kafka...), args: args})
		if len(both.Ignored) != 1 || both.Ignored[0].Reason != overriddenReason || len(both.Ignored[0].Names) != len(kafka) {
			t.Errorf("ignored %+v", both.Ignored)
		}
		both.Ignored, both.startup = alone.Ignored, alone.startup
		if !reflect.DeepEqual(both, alone) {
			t.Errorf("with Kafka's variables %+v\nwithout %+v", both, alone)
		}
	}
	f(append([]string{"CHRONIK_DATA_DIR=/chronik", "CHRONIK_KAFKA_PORT=9"}, own...))
	f(own, "--data-dir=/chronik", "--advertised-addr=localhost")
	f(append([]string{"CHRONIK_LOG_DIR=/chronik", "CHRONIK_LISTENERS=PLAINTEXT://localhost:9"}, own...))
}

func TestForeignVariablesAreIgnored(t *testing.T) {
	others := []string{
		"CHRONIK_KAFKA_PORT=tcp://10.0.0.1:9092", "CHRONIK_PORT=tcp://10.0.0.1:9092",
		"CHRONIK_PORT_9092_TCP=tcp://10.0.0.1:9092", "CHRONIK_SERVICE_HOST=10.0.0.1",
		"CHRONIK_SERVICE_PORT_KAFKA=9092", "CHRONIK_VERSION=1.2", "CLUSTER_ID=production", "KAFKA_GC_LOG_OPTS=x", "KAFKA_HEAP_OPTS=-Xmx1g",
		"KAFKA_HOME=/opt/kafka", "KAFKA_JMX_PORT=9999", "KAFKA_JVM_PERFORMANCE_OPTS=x", "KAFKA_KRAFT_CLUSTER_ID=x",
		"KAFKA_LOG4J_LOGGERS=x", "KAFKA_LOG4J_OPTS=x",
		"KAFKA_LOG4J_ROOT_LOGLEVEL=INFO", "KAFKA_LOG_LEVEL=nonsense", "KAFKA_OPTS=x",
		"KAFKA_PORT=tcp://10.0.0.1:9092",
		"KAFKA_PORT_9092_TCP_ADDR=10.0.0.1", "KAFKA_SERVICE_HOST=10.0.0.1", "KAFKA_TOOLS_LOG4J_LOGLEVEL=x", "KAFKA_VERSION=4.4.0",
	}
	c := mustLoad(t, user{environ: append([]string{"PATH=/bin", "VERSION=1", "CHRONIK_BROKERS=a:1", "CHRONIK_PROFILE=a"}, others...)})
	for i := range others {
		others[i], _, _ = strings.Cut(others[i], "=")
	}
	if want := []Ignored{{variablesReason, others}}; !reflect.DeepEqual(c.Ignored, want) || len(c.Warnings) != 0 || len(c.Static) != 0 {
		t.Errorf("ignored %q\nwant %q; warnings %q, static %v", c.Ignored, want, c.Warnings, c.Static)
	}
}
