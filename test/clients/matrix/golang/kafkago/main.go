// Command kafkago is kafka-go's program in the client matrix.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/segmentio/kafka-go"

	"github.com/chronik/chronik/test/clients/matrix/golang/lines"
)

func main() { lines.Main(func(o lines.Options) lines.Library { return library{o} }) }

type library struct{ lines.Options }

func logError(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

func (l library) NewProducer() (lines.Producer, error) {
	return producer{&kafka.Writer{
		Addr:         kafka.TCP(l.Brokers...),
		RequiredAcks: kafka.RequireAll,
		Balancer:     kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return m.WriterData.(int) }),
		Async:        true,
		Completion: func(messages []kafka.Message, err error) {
			for _, m := range messages {
				lines.Sent(string(m.Value), err)
			}
		},
		ErrorLogger: kafka.LoggerFunc(logError),
	}}, nil
}

func (l library) Consume(ctx context.Context, topic, group string) {
	l.poll(ctx, kafka.ReaderConfig{Topic: topic, GroupID: group})
}

func (l library) Read(ctx context.Context, topic string, partition int32) {
	l.poll(ctx, kafka.ReaderConfig{Topic: topic, Partition: int(partition)})
}

// poll fetches and commits each record, as ReadMessage does. ReadMessage itself drops a record whose commit fails.
func (l library) poll(ctx context.Context, config kafka.ReaderConfig) {
	config.Brokers, config.ErrorLogger = l.Brokers, kafka.LoggerFunc(logError)
	if l.ReadCommitted {
		config.IsolationLevel = kafka.ReadCommitted
	}
	reader := kafka.NewReader(config)
	lines.Repeat(ctx, func() error {
		m, err := reader.FetchMessage(ctx)
		if err != nil {
			return err
		}
		lines.Record(int32(m.Partition), m.Offset, m.Value)
		if config.GroupID != "" {
			lines.Error(reader.CommitMessages(context.Background(), m))
		}
		return nil
	})
	lines.Error(reader.Close())
}

type producer struct{ *kafka.Writer }

func (p producer) Send(topic string, partition int32, key, value string) {
	message := kafka.Message{Topic: topic, Key: []byte(key), Value: []byte(value), WriterData: int(partition)}
	if err := p.WriteMessages(context.Background(), message); err != nil {
		lines.Sent(value, err)
	}
}
