package nodetest_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The tests of sarama and kafka-go are in test/goclients.

func TestFranzGoProducesAndConsumesEveryCodec(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	ctx := brokertest.Context(t)
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	client := b.Client()
	for name, codec := range codecs {
		t.Run(name, func(t *testing.T) {
			client.CreateTopic(name, 1, 1)
			producer := brokertest.Client(t, b.Addr, kgo.DefaultProduceTopic(name), kgo.ProducerBatchCompression(codec))
			var want []string
			for i := range 500 {
				want = append(want, fmt.Sprintf("%s record %d", name, i))
				producer.Produce(ctx, kgo.StringRecord(want[i]), nil)
			}
			require.NoError(t, producer.Flush(ctx))
			consumer := brokertest.Client(t, b.Addr, kgo.ConsumeTopics(name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
			if got := consumer.ReadValues(len(want)); !slices.Equal(got, want) {
				t.Errorf("read back %d records that are not the %d produced", len(got), len(want))
			}
		})
	}
}
