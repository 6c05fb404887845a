package api

import (
	"testing"

	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/node/server"
)

func TestNumberingOfLibraries(t *testing.T) {
	f := func(name, version, clientID string, want producers.Numbering) {
		t.Helper()
		if got := numberingOf(server.Software{Name: name, Version: version}, clientID); got != want {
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
