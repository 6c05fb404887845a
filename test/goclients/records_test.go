package goclients

import (
	"fmt"
	"testing"
	"time"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestSaramaProducesAndConsumesEveryCodec(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	codecs := []sarama.CompressionCodec{
		sarama.CompressionNone, sarama.CompressionGZIP, sarama.CompressionSnappy, sarama.CompressionLZ4, sarama.CompressionZSTD,
	}
	for _, codec := range codecs {
		t.Run(codec.String(), func(t *testing.T) {
			cfg := sarama.NewConfig()
			cfg.Producer.RequiredAcks = sarama.WaitForAll
			cfg.Producer.Compression = codec
			saramaRoundTrip(t, b.Addr, "sarama-"+codec.String(), cfg)
		})
	}
}

// saramaRoundTrip produces 50 records with Sarama, and reads them back in order.
func saramaRoundTrip(t *testing.T, addr, topic string, cfg *sarama.Config) {
	cfg.Version, cfg.Producer.Return.Successes = sarama.V2_8_0_0, true
	cfg.Consumer.MaxWaitTime = saramaFetchWait
	producer, err := sarama.NewSyncProducer([]string{addr}, cfg)
	require.NoError(t, err)
	defer producer.Close()
	for i := range 50 {
		message := &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(fmt.Sprint(i))}
		if _, offset, err := producer.SendMessage(message); err != nil || offset != int64(i) {
			t.Fatalf("record %d: offset %d, %v", i, offset, err)
		}
	}
	consumer, err := sarama.NewConsumer([]string{addr}, cfg)
	require.NoError(t, err)
	defer consumer.Close()
	partition, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
	require.NoError(t, err)
	defer partition.Close()
	for i := range 50 {
		if m := <-partition.Messages(); string(m.Value) != fmt.Sprint(i) {
			t.Fatalf("record %d is %q", i, m.Value)
		}
	}
}

func TestKafkaGoProducesAndConsumesWithAGroup(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=2", "group.initial.rebalance.delay.ms=0")
	ctx := brokertest.Context(t)
	writer := &kafkago.Writer{
		Addr: kafkago.TCP(b.Addr), Topic: "kafka-go", AllowAutoTopicCreation: true,
		RequiredAcks: kafkago.RequireAll, Compression: kafkago.Zstd, BatchSize: 10,
	}
	defer writer.Close()
	var messages []kafkago.Message
	for i := range 50 {
		messages = append(messages, kafkago.Message{Value: fmt.Append(nil, i)})
	}
	require.NoError(t, writer.WriteMessages(ctx, messages...))
	for range 2 { // the second reader goes on where the first committed
		reader := kafkago.NewReader(kafkago.ReaderConfig{
			Brokers: []string{b.Addr}, Topic: "kafka-go", GroupID: "group", StartOffset: kafkago.FirstOffset,
			MaxWait: 100 * time.Millisecond, JoinGroupBackoff: joinBackoff,
		})
		for range 25 {
			if _, err := reader.ReadMessage(ctx); err != nil {
				t.Fatal(err)
			}
		}
		require.NoError(t, reader.Close())
	}
	committed, err := b.Client().Admin.FetchOffsets(ctx, "group")
	require.NoError(t, err)
	if at, _ := committed.Lookup("kafka-go", 0); at.At != 50 {
		t.Errorf("the group committed offset %d, want 50", at.At)
	}
}
