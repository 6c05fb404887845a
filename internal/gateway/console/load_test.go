package console_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/histogram"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestAFetchsWaitIsNotItsLatency(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const wait = 2 * time.Second
		node := virtual.Start(t, broker.Options{})
		client := node.Client(kgo.ConsumeTopics("t"), kgo.FetchMinBytes(1<<20), kgo.FetchMaxWait(wait))
		client.CreateTopic("t", 1, 1)
		client.Send(&kgo.Record{Topic: "t"})
		require.NoError(t, client.PollFetches(t.Context()).Err()) // the record is less than min.bytes
		time.Sleep(3 * wait)                                      // these fetches are empty

		l := nodeinfo.Request{Load: true}.Report(t.Context(), client).Load
		fetches := histogram.Snapshot{Bounds: l.Fetch.Bounds, Counts: l.Fetch.Counts}
		if fetches.Count() != 1 || fetches.AtMost(int64(wait/10)) != 1 || slices.Max(l.Produce.Counts) != 1 {
			t.Errorf("fetches %v, produce requests %v", l.Fetch.Counts, l.Produce.Counts)
		}
	})
}
