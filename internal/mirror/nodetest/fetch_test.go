package nodetest_test

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Each node leads one partition, so a stop changes a leader.
func TestAMirrorSurvivesChangesOfLeaderOnBothSides(t *testing.T) {
	t.Parallel()
	const partitions, each = 3, 20
	quiet, few := slog.New(slog.DiscardHandler), "offsets.topic.num.partitions=1"
	source, target := brokertest.StartCluster(t, quiet, []int{1, 2, 3}, few), brokertest.StartCluster(t, quiet, []int{1, 2, 3}, few)
	ctx, quick := brokertest.Context(t), kgo.MetadataMinAge(10*time.Millisecond)
	producer := source.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), quick)
	producer.CreateTopic("orders", partitions, 3)
	f := &followed{t: t, ctx: ctx}
	inSync := func(c *brokertest.Cluster) {
		require.Until(f.t, "all replicas are in sync", func() bool {
			return !slices.ContainsFunc(c.Nodes[:], func(b *brokertest.Broker) bool {
				topic := b.Image().Topics.ByName("orders")
				return topic == nil || len(topic.Partitions[0].ISR)+len(topic.Partitions[1].ISR)+len(topic.Partitions[2].ISR) < 3*partitions
			})
		})
	}
	inSync(source)
	var servers []string
	for _, b := range source.Nodes {
		servers = append(servers, b.Addr)
	}
	target.Nodes[0].Mirror("m", nil, model.MirrorSpec{Source: servers})
	consumer := target.Client(kgo.ConsumeTopics("orders"), quick, kgo.FetchMaxWait(100*time.Millisecond))

	written := 0
	copied := func() {
		t.Helper()
		var records []*kgo.Record
		for i := range partitions * each {
			records = append(records, &kgo.Record{Topic: "orders", Partition: int32(i % partitions), Value: fmt.Append(nil, written+i/partitions)})
		}
		producer.Send(records...)
		written += each
		for left := len(records); left > 0; {
			fetches := consumer.PollFetches(ctx)
			require.NoError(t, fetches.Err())
			for r := range fetches.RecordsAll() {
				if string(r.Value) != fmt.Sprint(r.Offset) || r.Offset < int64(written-each) {
					t.Fatalf("partition %d has %q at offset %d, of %d", r.Partition, r.Value, r.Offset, written)
				}
				left--
			}
		}
	}
	copied()
	inSync(target)
	source.Stop(1)
	copied()
	target.Stop(2)
	copied()
}
