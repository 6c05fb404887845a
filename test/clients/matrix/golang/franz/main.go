// Command franz is franz-go's program in the client matrix.
package main

import (
	"context"
	"errors"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/clients/matrix/golang/lines"
)

func main() { lines.Main(func(o lines.Options) lines.Library { return library{o} }) }

type library struct{ lines.Options }

func (l library) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(l.Brokers...), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))...)
}

func (l library) NewProducer() (lines.Producer, error) {
	options := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner())}
	if l.TransactionalID != "" {
		options = append(options, kgo.TransactionalID(l.TransactionalID))
	}
	if l.TransactionTimeout != 0 {
		options = append(options, kgo.TransactionTimeout(l.TransactionTimeout))
	}
	client, err := l.client(options...)
	return producer{client}, err
}

func (l library) Consume(ctx context.Context, topic, group string) {
	options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic)}
	if l.ConsumerProtocol {
		options = append(options, consumerProtocol())
	}
	l.poll(ctx, options, func(client *kgo.Client) {
		// Autocommit lags one poll behind, so the documentation asks for this before Close.
		lines.Error(client.CommitUncommittedOffsets(context.Background()))
	})
}

func (l library) Read(ctx context.Context, topic string, partition int32) {
	from := map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}
	l.poll(ctx, []kgo.Opt{kgo.ConsumePartitions(from)}, func(*kgo.Client) {})
}

func (l library) poll(ctx context.Context, options []kgo.Opt, beforeClose func(*kgo.Client)) {
	if l.Rack != "" {
		options = append(options, kgo.Rack(l.Rack))
	}
	if l.ReadCommitted {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	client, err := l.client(options...)
	if err != nil {
		lines.Fatal(err)
		return
	}
	defer client.Close()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) {
			if ctx.Err() == nil || !errors.Is(err, context.Canceled) {
				lines.Error(err)
			}
		})
		fetches.EachRecord(func(r *kgo.Record) { lines.Record(r.Partition, r.Offset, r.Value) })
	}
	beforeClose(client)
}

type producer struct{ client *kgo.Client }

func (p producer) Send(topic string, partition int32, key, value string) {
	record := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(key), Value: []byte(value)}
	p.client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { lines.Sent(value, err) })
}

func (p producer) Begin() error { return p.client.BeginTransaction() }

func (p producer) Commit() error {
	if err := p.client.Flush(context.Background()); err != nil {
		return err
	}
	return p.client.EndTransaction(context.Background(), kgo.TryCommit)
}

func (p producer) Abort() error {
	if err := p.client.AbortBufferedRecords(context.Background()); err != nil {
		return err
	}
	return p.client.EndTransaction(context.Background(), kgo.TryAbort)
}

func (p producer) Close() error {
	p.client.Close()
	return nil
}
