package embedding

import (
	"testing"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/chronik/chronik/chroniktest"
)

func TestKafkaGo(t *testing.T) {
	cluster := chroniktest.Start(t)
	cluster.CreateTopic("orders", 1)

	ctx := t.Context()
	writer := &kafka.Writer{Addr: kafka.TCP(cluster.Addrs()...), Topic: "orders", RequiredAcks: kafka.RequireAll, BatchSize: 1}
	defer writer.Close()
	if err := writer.WriteMessages(ctx, kafka.Message{Value: []byte("paid")}); err != nil {
		t.Fatal(err)
	}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: cluster.Addrs(), Topic: "orders", MaxWait: 200 * time.Millisecond})
	defer reader.Close()
	message, err := reader.ReadMessage(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if message.Offset != 0 || string(message.Value) != "paid" {
		t.Errorf("read %q at offset %d", message.Value, message.Offset)
	}
}
