package nodetest_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// At a low fixed rate a fetch answers with its first partition, rather than late with all. The rate can be changed at run time.
// A real disk that is busy can be slower than that rate, and then the fetch never pauses.
func TestColdReadRateShortensFetchesUntilItIsLifted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const setting = "log.cold.read.bytes.per.second"
		uncached := vfs.NewFaulty(vfs.NewMem(), func(vfs.Op) error { return nil })
		node := virtual.Start(t, broker.Options{FS: uncached}, setting+"=1048576")
		cl := node.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		admin := cl.Admin
		created, err := admin.CreateTopic(t.Context(), 2, 1, nil, "t")
		require.NoError(t, err)

		const valueBytes, batchBytes = 900_000, 900_072
		request := kmsg.NewPtrFetchRequest()
		request.Topics = []kmsg.FetchRequestTopic{{Topic: "t", TopicID: created.ID}}
		for partition := range int32(2) {
			for range 2 {
				r := &kgo.Record{Topic: "t", Partition: partition, Value: make([]byte, valueBytes)}
				cl.Send(r)
			}
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.PartitionMaxBytes = partition, 2*batchBytes
			request.Topics[0].Partitions = append(request.Topics[0].Partitions, p)
		}
		fetch := func() (sizes []int) {
			response, err := request.RequestWith(t.Context(), cl)
			require.NoError(t, err)
			for _, p := range response.Topics[0].Partitions {
				sizes = append(sizes, len(p.RecordBatches))
			}
			return sizes
		}
		if got := fetch(); !slices.Equal(got, []int{2 * batchBytes, 0}) {
			t.Errorf("the partitions have returned %v bytes", got)
		}

		_, err = admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: setting, Value: new("-1")}})
		require.NoError(t, err)
		require.Until(t, "both partitions return records", func() bool {
			return slices.Equal(fetch(), []int{2 * batchBytes, 2 * batchBytes})
		})
	})
}
