package api

import (
	"testing"

	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/node/server"
)

func TestNumberingOfLibraries(t *testing.T) {
	f := func(name, version, clientID string, want producers.Numbering) {
		t.Helper()
		if got := habitsByName(server.Software{Name: name, Version: version}, clientID).numbering; got != want {
			t.Errorf("%s %s as %q: got %d, want %d", name, version, clientID, got, want)
		}
	}
	f("apache-kafka-java", "4.4.0", "sarama", producers.NumbersNeverReused)
	f("", "", "apache-kafka-java", producers.NumbersRarelyReused)
	f("kgo", "v1.22.6", "kafkajs", producers.NumbersRarelyReused)
	f("sarama", "v1.61.1", "sarama", producers.NumbersRarelyReused)
	f("sarama", "v1.100.0", "orders", producers.NumbersRarelyReused)
	f("sarama", "v1.61.0", "orders", producers.NumbersOftenReused)
	f("sarama", "dev", "orders", producers.NumbersOftenReused)
	f("", "", "sarama", producers.NumbersOftenReused)
	f("", "", "kafkajs", producers.NumbersOftenReused)
}

// Applications give librdkafka any name, so neither its own nor its wrappers' names may change an answer.
func TestLibrdkafkaIsTreatedAsAnUnknownClient(t *testing.T) {
	for _, name := range []string{"librdkafka", "confluent-kafka-python", "node-rdkafka", "billing"} {
		for _, clientID := range []string{"rdkafka", "sarama", ""} {
			if got := habitsByName(server.Software{Name: name, Version: "2.17.0"}, clientID); got != (habits{}) {
				t.Errorf("%s as %q has %+v", name, clientID, got)
			}
		}
	}
}

func TestNoRowOfHabitsIsHiddenByAnEarlierOne(t *testing.T) {
	for i, row := range habitRows {
		software := server.Software{Name: row.Software, Version: "v100"}
		if row.before != "" {
			software.Version = "v0"
		}
		if got := habitsByName(software, row.ID); got != row.habits {
			t.Errorf("row %d gives %+v", i, got)
		}
	}
}
