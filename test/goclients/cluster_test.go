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

// Each client produces through one node, and consumes through the next.
func TestClientsUseAnyOfThreeNodes(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, logWithout(t, "level=ERROR"), []int{1, 2, 3})
	t.Run("sarama", func(t *testing.T) { testSarama(t, c) })
	t.Run("kafka-go", func(t *testing.T) { testKafkaGo(t, c) })
}

func testSarama(t *testing.T, c *brokertest.Cluster) {
	cfg := sarama.NewConfig()
	cfg.Version = sarama.V2_8_0_0
	cfg.Producer.Return.Successes = true
	cfg.Producer.RequiredAcks = sarama.WaitForAll
	cfg.Producer.Partitioner = sarama.NewManualPartitioner
	cfg.Consumer.MaxWaitTime = saramaFetchWait
	for i, node := range c.Nodes {
		topic := fmt.Sprint("sarama-", i+1)
		node.Raw(t).CreateTopic(topic, 3, 3)
		producer, err := sarama.NewSyncProducer([]string{node.Addr}, cfg)
		require.NoError(t, err)
		for n := range 30 {
			message := &sarama.ProducerMessage{Topic: topic, Partition: int32(n % 3), Value: sarama.StringEncoder(fmt.Sprint(n))}
			if partition, offset, err := producer.SendMessage(message); err != nil || offset != int64(n/3) {
				t.Fatalf("record %d: partition %d, offset %d, %v", n, partition, offset, err)
			}
		}
		consumer, err := sarama.NewConsumer([]string{c.Nodes[(i+1)%len(c.Nodes)].Addr}, cfg)
		require.NoError(t, err)
		for p := range int32(3) {
			partition, err := consumer.ConsumePartition(topic, p, sarama.OffsetOldest)
			require.NoError(t, err)
			for n := range 10 {
				if m := <-partition.Messages(); string(m.Value) != fmt.Sprint(n*3+int(p)) {
					t.Errorf("partition %d, record %d is %q", p, n, m.Value)
				}
			}
			if err := partition.Close(); err != nil {
				t.Error(err)
			}
		}
		if err := consumer.Close(); err != nil {
			t.Error(err)
		}
		if err := producer.Close(); err != nil {
			t.Error(err)
		}
	}
}

func testKafkaGo(t *testing.T, c *brokertest.Cluster) {
	ctx := brokertest.Context(t)
	for i, node := range c.Nodes {
		topic := fmt.Sprint("kafka-go-", i+1)
		node.Raw(t).CreateTopic(topic, 1, 3)
		writer := &kafkago.Writer{Addr: kafkago.TCP(node.Addr), Topic: topic, RequiredAcks: kafkago.RequireAll,
			BatchTimeout: time.Millisecond}
		for n := range 10 {
			require.NoError(t, writer.WriteMessages(ctx, kafkago.Message{Value: fmt.Append(nil, n)}))
		}
		if err := writer.Close(); err != nil {
			t.Error(err)
		}
		reader := kafkago.NewReader(kafkago.ReaderConfig{
			Brokers: []string{c.Nodes[(i+1)%len(c.Nodes)].Addr}, Topic: topic, MinBytes: 1, MaxBytes: 1 << 20,
			MaxWait: 100 * time.Millisecond,
		})
		for n := range 10 {
			if m, err := reader.ReadMessage(ctx); err != nil || string(m.Value) != fmt.Sprint(n) {
				t.Fatalf("record %d is %q, %v", n, m.Value, err)
			}
		}
		if err := reader.Close(); err != nil {
			t.Error(err)
		}
	}
}
