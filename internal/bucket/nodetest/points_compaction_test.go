package nodetest_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// The store has the record at offset 0, and the copier can write no more. The cut is after offset 1. Before its tail is read,
// the cleaner removes that record: as a tombstone whose time is over, or because of a later record.
func TestNoPointLacksWhatCompactionHasRemoved(t *testing.T) {
	for name, second := range map[string]*kgo.Record{
		"tombstone": {Topic: "t", Key: []byte("first")}, "replaced": {Topic: "t", Key: []byte("later"), Value: []byte("old")},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			store := memstore.New()
			logger, log := newLog(t)
			var armed atomic.Bool
			cut, goOn := make(chan struct{}, 1), make(chan struct{})
			logger = logtest.OnMessage(logger, "coordinators are released", func() {
				if armed.CompareAndSwap(true, false) {
					cut <- struct{}{}
					select {
					case <-goOn:
					case <-t.Context().Done():
					}
				}
			})
			b := virtual.Start(t, broker.Options{Logger: logger, Store: store}, settings(never, "log.cleaner.backoff.ms=20")...)
			client := b.Client(testclient.Prompt()...)
			client.EnsureTopic("t", 1, 1, "cleanup.policy=compact",
				"segment.ms=1", "delete.retention.ms=0", "min.cleanable.dirty.ratio=0")
			client.Send(&kgo.Record{Topic: "t", Key: []byte("first"), Value: []byte("v")})
			awaitEach(t, store, "t", func(p point.Partition) bool { return p.From == 1 })
			store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
				if call.Op == objstore.OpPut && strings.Contains(call.Key, "/logs/") {
					return memstore.Fail
				}
				return memstore.None
			})
			armed.Store(true)
			client.Send(second)
			<-cut
			require.Eventually(t, func() error {
				client.Send(&kgo.Record{Topic: "t", Key: []byte("later"), Value: []byte("new")})
				if hasOffset(t, client, 1) {
					return errors.New("the record is not removed")
				}
				return nil
			})
			close(goOn)
			require.Eventually(t, func() error {
				if name == "tombstone" && !strings.Contains(log.String(), "must first be copied again") {
					return errors.New("no round waits for the copier")
				}
				return nil
			})
			store.SetHook(nil)
			awaitPoint(t, store, "after the cleaning", func(p *point.Point) bool { return partitionOf(p, "t", 0).Cut > 2 })
			clusters, err := point.Clusters(t.Context(), store)
			require.NoError(t, err)
			for _, written := range clusters[0].Points {
				p, err := point.Read(t.Context(), store, written.Key)
				require.NoError(t, err)
				table := make(map[string]bool)
				for _, r := range contents(t, store, p)[model.TopicPartition{Topic: "t"}] {
					table[string(r.key)] = r.value != nil
				}
				if part := partitionOf(p, "t", 0); part != nil && part.Cut >= 2 && table[string(second.Key)] != (second.Value != nil) {
					t.Errorf("up to %d the point has %v", part.Cut, table)
				}
			}
		})
	}
}

// hasOffset reports whether the topic t has a record at an offset.
func hasOffset(t *testing.T, client *testclient.Client, offset int64) bool {
	t.Helper()
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client)
	require.NoError(t, err)
	request, topic, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = offset, 1<<20
	topic.Topic, topic.TopicID, topic.Partitions = "t", metadata.Topics[0].TopicID, append(topic.Partitions, partition)
	request.Topics = append(request.Topics, topic)
	answer, err := request.RequestWith(t.Context(), client)
	require.NoError(t, err)
	first, _, err := record.Split(answer.Topics[0].Partitions[0].RecordBatches)
	require.NoError(t, err)
	return first.BaseOffset() == model.Offset(offset) && first.Count() > 0
}
