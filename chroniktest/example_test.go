package chroniktest_test

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/chroniktest"
)

func Example_franzGo() {
	t := newT() // in a test, its *testing.T
	defer t.end()

	cluster := chroniktest.Start(t)
	cluster.CreateTopic("orders", 1)

	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"))
	if err != nil {
		t.Fatalf("%v", err)
	}
	defer client.Close()
	ctx := context.Background()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("paid")}).FirstErr(); err != nil {
		t.Fatalf("%v", err)
	}
	for _, record := range client.PollRecords(ctx, 1).Records() {
		fmt.Printf("%d %s\n", record.Offset, record.Value)
	}
	// Output: 0 paid
}

// A producer goes on when the leader of its partition dies.
func ExampleCluster_Kill() {
	t := newT() // in a test, its *testing.T
	defer t.end()

	cluster := chroniktest.Start(t, chroniktest.Nodes(3))
	cluster.CreateTopic("orders", 1)

	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatalf("%v", err)
	}
	defer client.Close()
	produce := func() {
		record, err := client.ProduceSync(context.Background(), &kgo.Record{Topic: "orders"}).First()
		fmt.Println(record.Offset, err)
	}
	produce()
	leader := cluster.Leader("orders", 0)
	cluster.Kill(leader)
	produce()
	cluster.Restart(leader)
	produce()
	// Output:
	// 0 <nil>
	// 1 <nil>
	// 2 <nil>
}
