package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// franz-go closes the connection of its waiting fetch, and then releases what it holds over another.
func TestWhatFranzGoReleasesAtItsCloseDoesNotBackOff(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1", "group.share.assignment.interval.ms=0")
	b.Client().CreateTopic("jobs", 1, 1)
	client := b.Client()
	configureShareGroup(t, client, "g", "share.auto.offset.reset=earliest", "share.retry.backoff.ms=900000")
	next := func(offset int64, deliveries int32) (*testclient.Client, *kgo.Record) {
		t.Helper()
		consumer := brokertest.Client(t, b.Addr, kgo.ShareGroup("g"), kgo.ConsumeTopics("jobs"))
		fetches := consumer.PollFetches(brokertest.Context(t))
		require.NoError(t, fetches.Err())
		got := fetches.Records()
		if len(got) != 1 || got[0].Offset != offset || got[0].DeliveryCount() != deliveries {
			t.Fatalf("got %d records from %+v, want delivery %d of offset %d", len(got), got[0], deliveries, offset)
		}
		return consumer, got[0]
	}
	client.Send(&kgo.Record{Topic: "jobs"})
	failing, failed := next(0, 1)
	failed.Ack(kgo.AckRelease)
	require.NoError(t, failing.FlushAcks(brokertest.Context(t)))
	failing.Close()
	client.Send(&kgo.Record{Topic: "jobs"})
	for deliveries := range int32(4) {
		consumer, _ := next(1, deliveries+1)
		require.NoError(t, consumer.Ping(brokertest.Context(t))) // its next fetch is sent meanwhile
		consumer.Close()
	}
}
