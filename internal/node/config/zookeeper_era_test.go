package config

import (
	"fmt"
	"strings"
	"testing"
)

func withZooKeeper(environ string) user {
	return user{environ: strings.Fields(environ + " CHRONIK_IN_IMAGE=true KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181")}
}

func TestInTheImageOnlyAPlainlyLoneBrokerOfAZooKeeperStarts(t *testing.T) {
	const at, one, forOne = " KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://", "KAFKA_BROKER_ID=1", " KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1"
	for environ, why := range map[string]string{
		one:                                    "",
		one + at + "kafka:29092":               "",
		one + at + "host.docker.internal:9092": "",
		one + at + "e4f0c7b9d2a1:9092":         "", // a container's default host name
		one + at + "10.0.0.1:9092" + forOne:    "",
		one + at + "kafka1:9092" + forOne:      "",
		at + "localhost:9092":                  "",
		"KAFKA_ADVERTISED_HOST_NAME=127.0.0.1": "",

		"":                         "it has no id",
		at + "localhost:9093":      "it has no id",
		at + "kafka:9092" + forOne: "it has no id",
		"KAFKA_BROKER_ID=-1":       "it has no id",
		"KAFKA_NODE_ID=2":          "its id is 2",
		"KAFKA_BROKER_ID=0" + at + "localhost:9092" + forOne: "its id is 0",
		"KAFKA_BROKER_ID=0 CHRONIK_ZOOKEEPER_CONNECT=[::1]":  "its id is 0",
		one + at + "10.0.0.1:9092":                           "it advertises 10.0.0.1",
		one + at + "kafka-1:9092":                            "it advertises kafka-1",
		one + " KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3":    "offsets.topic.replication.factor is 3",
		one + " CHRONIK_ZOOKEEPER_CONNECT=a:2181,b:2181":     "it names several servers",
	} {
		c, err := withZooKeeper(environ).load(t)
		if why != "" {
			if err == nil || !strings.Contains(err.Error(), "since "+why) {
				t.Fatalf("%s: %v, want %q", environ, err, why)
			}
			_, line, _ := strings.Cut(err.Error(), "the only one, add ")
			c, err = withZooKeeper(environ + " " + line).load(t)
		}
		if err != nil || c.Cluster != nil || len(c.Refusals) > 0 {
			t.Errorf("%s: %v, %+v", environ, err, c)
		}
	}
	c := mustLoad(t, withZooKeeper("KAFKA_BROKER_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka1:9192,2@kafka2:9192"+at+"kafka2:9092"))
	if c.Cluster == nil || !c.Cluster.Agreement || len(c.Refusals) > 0 {
		t.Errorf("with voters: %+v, refusals %q", c.Cluster, c.Refusals)
	}
}

func TestBrokersOfAZooKeeperThatHaveDataStayInTheirCluster(t *testing.T) {
	f := func(environ, want string) {
		t.Helper()
		got := inImage(t, withZooKeeper(environ).environ, "/x", "var/lib/kafka/data/meta.properties=cluster.id=ours")
		if !strings.Contains(got, want) || !strings.HasSuffix(got, "[]") {
			t.Errorf("%s:\n%s\nlacks %s, or is refused", environ, got, want)
		}
	}
	const at = " KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://"
	f("KAFKA_BROKER_ID=0"+at+"kafka:9092", "as kafka:9092. ")
	f("KAFKA_BROKER_ID=1"+at+"k8s-kafka-1:9092", "at k8s-kafka-1:17107 with [], bootstrap true")
	f("KAFKA_BROKER_ID=2"+at+"k8s-kafka-2:9092", "at k8s-kafka-2:17107 with [{1 k8s-kafka-1:17107}], bootstrap false")
}

func TestHostAndPortOfOldBrokersBecomeAListener(t *testing.T) {
	for environ, want := range map[string]string{
		"":                                              ":9092 box:9092",
		"KAFKA_PORT=tcp://10.0.0.1:7":                   ":9092 box:9092",
		"KAFKA_LISTENERS=PLAINTEXT://:7":                ":7 box:7",
		"KAFKA_ADVERTISED_HOST_NAME=kafka":              ":9092 kafka:9092",
		"KAFKA_ADVERTISED_PORT=8":                       ":9092 box:8",
		"KAFKA_PORT=7 KAFKA_ADVERTISED_PORT=8":          ":7 box:8",
		"KAFKA_ADVERTISED_HOST_NAME=kafka KAFKA_PORT=7": ":7 kafka:7",
		"KAFKA_ADVERTISED_HOST_NAME=kafka KAFKA_LISTENERS=PLAINTEXT://:9092":          ":9092 kafka:9092",
		"KAFKA_ADVERTISED_HOST_NAME=old KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://new:7": "0.0.0.0:7 new:7",
	} {
		l := mustLoad(t, withZooKeeper("KAFKA_BROKER_ID=1 "+environ)).Listeners[0]
		if got := fmt.Sprintf("%s %s:%d", l.Binds[0], l.AdvertisedHost, l.AdvertisedPort); got != want {
			t.Errorf("%s: %s, want %s", environ, got, want)
		}
	}
}

// The second has a container's random host name.
func TestABrokerWithItsOwnZooKeeperStaysAsItWas(t *testing.T) {
	for environ, want := range map[string]string{
		"": "localhost", "KAFKA_NODE_ID=1 KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://e4f0c7b9d2a1:9092": "e4f0c7b9d2a1",
	} {
		c := mustLoad(t, user{environ: strings.Fields(environ + " CHRONIK_IN_IMAGE=true KAFKA_ZOOKEEPER_CONNECT=localhost:2181")})
		if c.Cluster != nil || c.Listeners[0].AdvertisedHost != want || len(c.Refusals) > 0 {
			t.Errorf("%s: %+v at %s, refusals %q", environ, c.Cluster, c.Listeners[0].AdvertisedHost, c.Refusals)
		}
	}
}
