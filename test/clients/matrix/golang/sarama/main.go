// Command sarama is Sarama's program in the client matrix.
package main

import (
	"context"
	"errors"
	"sync"

	"github.com/IBM/sarama"

	"github.com/chronik/chronik/test/clients/matrix/golang/lines"
)

func main() { lines.Main(func(o lines.Options) lines.Library { return library{o} }) }

type library struct{ lines.Options }

func (l library) NewProducer() (lines.Producer, error) {
	c := sarama.NewConfig()
	c.Producer.RequiredAcks, c.Producer.Partitioner, c.Producer.Return.Successes = sarama.WaitForAll, sarama.NewManualPartitioner, true
	if l.Idempotent || l.TransactionalID != "" {
		c.Producer.Idempotent, c.Net.MaxOpenRequests = true, 1
	}
	c.Producer.Transaction.ID = l.TransactionalID
	if l.TransactionTimeout != 0 {
		c.Producer.Transaction.Timeout = l.TransactionTimeout
	}
	async, err := sarama.NewAsyncProducer(l.Brokers, c)
	if err != nil {
		return nil, err
	}
	p := &producer{async: async}
	p.reporters.Go(func() {
		for message := range async.Successes() {
			report(message, nil)
		}
	})
	p.reporters.Go(func() {
		for failure := range async.Errors() {
			report(failure.Msg, failure.Err)
		}
	})
	return p, nil
}

// report prints the outcome of a message. Sarama also returns messages of its own, which have no value.
func report(message *sarama.ProducerMessage, err error) {
	if value, ok := message.Value.(sarama.StringEncoder); ok {
		lines.Sent(string(value), err)
		return
	}
	lines.Error(err)
}

func (l library) consumerConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Consumer.Offsets.Initial, c.Consumer.Return.Errors, c.RackID = sarama.OffsetOldest, true, l.Rack
	if l.Rack != "" && !c.Version.IsAtLeast(sarama.V2_4_0_0) {
		c.Version = sarama.V2_4_0_0 // the first that reads from followers
	}
	if l.ReadCommitted {
		c.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	return c
}

func (l library) Consume(ctx context.Context, topic, name string) {
	// Sarama's constructors fail while no broker answers.
	lines.Repeat(ctx, func() error {
		group, err := sarama.NewConsumerGroup(l.Brokers, name, l.consumerConfig())
		if err != nil {
			return err
		}
		go func() {
			for err := range group.Errors() {
				lines.Error(err)
			}
		}()
		lines.Repeat(ctx, func() error { return group.Consume(ctx, []string{topic}, handler{}) })
		lines.Error(group.Close())
		return nil
	})
}

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, open := <-claim.Messages():
			if !open {
				return nil
			}
			lines.Record(message.Partition, message.Offset, message.Value)
			session.MarkMessage(message, "")
		case <-session.Context().Done():
			return nil
		}
	}
}

func (l library) Read(ctx context.Context, topic string, partition int32) {
	lines.Repeat(ctx, func() error {
		consumer, err := sarama.NewConsumer(l.Brokers, l.consumerConfig())
		if err != nil {
			return err
		}
		defer consumer.Close()
		reader, err := consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, reader.AsyncClose)
		var reporter sync.WaitGroup
		reporter.Go(func() {
			for err := range reader.Errors() {
				lines.Error(err)
			}
		})
		for message := range reader.Messages() {
			lines.Record(message.Partition, message.Offset, message.Value)
		}
		reporter.Wait()
		if ctx.Err() == nil {
			lines.Fatal(errors.New("the partition's consumer has shut itself down"))
			<-ctx.Done()
		}
		return nil
	})
}

type producer struct {
	async     sarama.AsyncProducer
	reporters sync.WaitGroup
}

func (p *producer) Send(topic string, partition int32, key, value string) {
	p.async.Input() <- &sarama.ProducerMessage{Topic: topic, Partition: partition, Key: sarama.StringEncoder(key),
		Value: sarama.StringEncoder(value)}
}

func (p *producer) Begin() error  { return p.async.BeginTxn() }
func (p *producer) Commit() error { return p.async.CommitTxn() }
func (p *producer) Abort() error  { return p.async.AbortTxn() }

// Close avoids Sarama's Close, which takes the last outcomes away from the reporters.
func (p *producer) Close() error {
	p.async.AsyncClose()
	p.reporters.Wait()
	return nil
}
