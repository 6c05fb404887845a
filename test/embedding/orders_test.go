package embedding

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/chroniktest"
)

func TestOrdersSurviveTheLeader(t *testing.T) {
	cluster := chroniktest.Start(t, chroniktest.Nodes(3))
	cluster.CreateTopic("orders", 1)

	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.ConsumeTopics("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("paid")}).FirstErr(); err != nil {
		t.Fatal(err)
	}

	cluster.Kill(cluster.Leader("orders", 0))

	if records := client.PollRecords(t.Context(), 1).Records(); len(records) != 1 {
		t.Fatalf("read %d records", len(records))
	}
}
