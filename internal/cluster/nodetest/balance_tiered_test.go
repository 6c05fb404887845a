package nodetest_test

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: a drain plans with, and copies, only what is on the leader's disk, and the new replica serves the rest from the store.
func TestADrainMovesOnlyTheLocalPart(t *testing.T) {
	t.Parallel()
	const topic, records, recordBytes, localMax = "tiered", 40, 200_000, 1_700_000
	ready := brokertest.AdminAddresses{Handler: brokertest.Logger(t).Handler(), Admin: make(chan string, brokertest.ClusterSize)}
	c := brokertest.StartTieredCluster(t, slog.New(ready), memstore.New(), "remote.log.copy.interval.ms=20", "log.retention.check.interval.ms=20")
	ctx := brokertest.Context(t)
	c.Client().CreateTopicOn(topic, [][]int32{{1}}, "remote.storage.enable=true", "segment.bytes=1048576", "local.retention.bytes=500000")
	producer := c.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range records {
		producer.Send(&kgo.Record{Topic: topic, Value: make([]byte, recordBytes)})
	}
	require.Eventually(t, func() error {
		r := nodeinfo.Request{Logs: true, Topic: topic}.Report(ctx, producer.Broker(1))
		if r == nil || len(r.Logs) != 1 || r.Logs[0].Remote == nil {
			return fmt.Errorf("node 1 reports %+v", r)
		}
		if log := r.Logs[0]; *log.Bytes > localMax || log.Remote.End != records || log.Remote.Bytes < records*recordBytes {
			return fmt.Errorf("%d bytes are local, and %+v", *log.Bytes, log.Remote)
		}
		return nil
	})
	require.Eventually(t, func() error { // the plan may be made from any node's metadata
		for _, n := range c.Nodes {
			if known := n.Image().Topics.ByName(topic); known == nil || !known.HasRemoteOnly(0) {
				return fmt.Errorf("the node at %s lags", n.Addr)
			}
		}
		return nil
	})

	var planned int64
	out, err := runBalance(ctx, c, rebalance.Options{
		Empty: []model.NodeID{1}, OnlyEmpty: true, Successors: []model.NodeID{2},
		Planned: func(p *balance.Plan) error { planned = p.Bytes(); return nil },
	})
	if err != nil || planned == 0 || planned > localMax {
		t.Fatalf("%d bytes were planned: %v\n%s", planned, err, out)
	}
	var received float64
	for range brokertest.ClusterSize {
		received += brokertest.Metric(t, <-ready.Admin, "kafka_server_brokertopicmetrics_replicationbytesin_total")
	}
	if received == 0 || received > 2*localMax { // a batch may be sent again
		t.Errorf("%.0f bytes were replicated", received)
	}
	c.Client(kgo.ConsumeTopics(topic)).Read(records)
}
