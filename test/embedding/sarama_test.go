package embedding

import (
	"testing"

	"github.com/IBM/sarama"

	"github.com/chronik/chronik/chroniktest"
)

func TestSarama(t *testing.T) {
	cluster := chroniktest.Start(t, chroniktest.OnDisk())

	producer, err := sarama.NewSyncProducer(cluster.Addrs(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	// sarama asks the broker to create the topic.
	if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder("paid")}); err != nil {
		t.Fatal(err)
	}
	consumer, err := sarama.NewConsumer(cluster.Addrs(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	partition, err := consumer.ConsumePartition("orders", 0, sarama.OffsetOldest)
	if err != nil {
		t.Fatal(err)
	}
	defer partition.Close()
	message := <-partition.Messages()
	if message.Offset != 0 || string(message.Value) != "paid" {
		t.Errorf("read %q at offset %d", message.Value, message.Offset)
	}
}
