package config

import (
	"strings"
	"testing"
)

func TestDebeziumsVariablesAreTranslated(t *testing.T) {
	f := func(environ, mount, want string, files ...string) {
		t.Helper()
		if got := inImage(t, strings.Fields(environ), mount, files...); !strings.Contains(got, want) {
			t.Errorf("%s:\n%s\nlacks %s", environ, got, want)
		}
	}
	const zooKeeper, voters = "ZOOKEEPER_CONNECT=zk:2181 ", " KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093"
	f(zooKeeper, debeziumData, "node 1 in /kafka/data/1, PLAINTEXT :9092 as :9092. ") // auto
	f(zooKeeper+"ADVERTISED_HOST_NAME=k ADVERTISED_PORT=7 HOST_NAME=0.0.0.0", "/x", "PLAINTEXT :9092 as k:7. ")
	f(zooKeeper+"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:29092", "/x", "PLAINTEXT :9092 as localhost:29092. ")
	f(zooKeeper+"KAFKA_LOG_DIRS=/tmp/logs", debeziumData, "set KAFKA_LOG_DIRS=/kafka/data/1")
	f(zooKeeper+"KAFKA_LOG_DIRS=/tmp/logs", debeziumData, "there is data in /kafka/data/1", "kafka/data/1/meta.properties=cluster.id=ours")
	f(zooKeeper+"BROKER_ID=2", "/x", "KAFKA_CONTROLLER_QUORUM_VOTERS") // never a second cluster
	f("CREATE_TOPICS=a:2:1", "/x", "topics [{a 2 1 }]")
	f("NODE_ID=2 BROKER_ID=1 NODE_ROLE=combined HOST_NAME=b"+voters, debeziumData,
		"node 2 in /kafka/data/2, PLAINTEXT :9092 as b:9092; at b:9093 with [{1 a:9093}], bootstrap false, agreement true")
	f("KAFKA_LISTENERS=PLAINTEXT://k:9092,CONTROLLER://k:9093", "/x", "PLAINTEXT k:9092 as k:9092. ")
	f("KAFKA_NODE_ID=4 NODE_ID=web NODE_ROLE=worker HOST_NAME=shop PORT=3000", "/x", "node 4 in /var/lib/kafka/data, PLAINTEXT :9092 as localhost:9092. ")
	f(zooKeeper+"KAFKA_"+zooKeeper+"KAFKA_BROKER_ID=1 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://k:7", "/x", "0.0.0.0:7 as k:7. ") // Confluent's

	// An earlier release has ignored the variables and the volume.
	const earlier, kafkas = "var/lib/kafka/data/meta.properties=node.id=1\ncluster.id=ours", "kafka/data/1/meta.properties=node.id=1"
	f(zooKeeper, debeziumData, "node 1 in /var/lib/kafka/data,", earlier, kafkas)
	f(zooKeeper, debeziumData, "the volume at /kafka/data gets no data", earlier)
	f(zooKeeper+"BROKER_ID=2", "/x", "to keep that data, set BROKER_ID=1", earlier)
}
