package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

// saramaClient is Sarama.
type saramaClient struct {
	brokers  []string
	config   *sarama.Config
	producer sarama.SyncProducer
}

func newSarama(brokers []string) *saramaClient {
	c := sarama.NewConfig()
	c.Version = sarama.V2_8_0_0
	c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	c.Producer.Return.Successes, c.Producer.Partitioner = true, sarama.NewManualPartitioner
	c.Producer.Retry.Max, c.Producer.Transaction.Retry.Max = 100, 100
	c.Consumer.IsolationLevel, c.Consumer.Offsets.Initial, c.Consumer.Offsets.AutoCommit.Enable = sarama.ReadCommitted,
		sarama.OffsetOldest, false
	c.Consumer.Group.Session.Timeout, c.Consumer.Group.Heartbeat.Interval = 6*time.Second, 500*time.Millisecond
	return &saramaClient{brokers: brokers, config: c}
}

func (s *saramaClient) open(id string, timeoutMillis int) (err error) {
	if s.producer != nil {
		_ = s.producer.Close() // with an open transaction it complains
	}
	config := *s.config
	config.Producer.Transaction.ID, config.Producer.Transaction.Timeout = id, time.Duration(timeoutMillis)*time.Millisecond
	s.producer, err = sarama.NewSyncProducer(s.brokers, &config)
	return err
}

func (s *saramaClient) begin() error  { return s.producer.BeginTxn() }
func (s *saramaClient) commit() error { return s.producer.CommitTxn() }
func (s *saramaClient) abort() error  { return s.producer.AbortTxn() }

func (s *saramaClient) send(topic string, partition, first, last int) error {
	var messages []*sarama.ProducerMessage
	for n := first; n <= last; n++ {
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Partition: int32(partition),
			Value: sarama.StringEncoder(strconv.Itoa(n))})
	}
	return firstError(s.producer.SendMessages(messages))
}

// firstError is that of the first record that has one.
func firstError(err error) error {
	if all, ok := errors.AsType[sarama.ProducerErrors](err); ok && len(all) > 0 {
		return all[0].Err
	}
	return err
}

func (s *saramaClient) copy(j copyJob) error {
	group, err := sarama.NewConsumerGroup(s.brokers, j.group, s.config)
	if err != nil {
		return err
	}
	defer group.Close()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		<-j.stop
		cancel()
	}()
	c := &copier{saramaClient: s, copyJob: j}
	for ctx.Err() == nil && c.failed == nil {
		if err := group.Consume(ctx, []string{j.from}, c); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return c.failed
}

// copier handles the partitions of a member. They share the producer, which has one transaction at a time.
type copier struct {
	*saramaClient
	copyJob

	mu          sync.Mutex
	transaction int
	failed      error
}

func (c *copier) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (c *copier) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim ends where a transaction was aborted: the next session goes on where offsets are committed.
func (c *copier) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for first := range claim.Messages() {
		batch := []*sarama.ConsumerMessage{first}
		for len(batch) < recordsMax && len(claim.Messages()) > 0 {
			if next := <-claim.Messages(); next != nil {
				batch = append(batch, next)
			}
		}
		select {
		case <-session.Context().Done():
			return nil
		default:
		}
		if committed, err := c.copyBatch(batch); err != nil || !committed {
			return err
		}
	}
	return nil
}

func (c *copier) copyBatch(batch []*sarama.ConsumerMessage) (committed bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer func() {
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			c.failed = err
		}
	}()
	c.transaction++
	if err := c.begin(); err != nil {
		return false, err
	}
	var messages []*sarama.ProducerMessage
	for _, m := range batch {
		messages = append(messages, &sarama.ProducerMessage{Topic: c.to, Partition: m.Partition, Value: sarama.ByteEncoder(m.Value)})
	}
	if err := firstError(c.producer.SendMessages(messages)); err != nil {
		return false, err
	}
	if err := c.producer.AddMessageToTxn(batch[len(batch)-1], c.group, nil); err != nil {
		return false, err
	}
	if c.transaction == c.hangAt {
		hang()
	}
	if c.transaction%3 == 0 {
		return false, c.abort()
	}
	return true, c.commit()
}

func (s *saramaClient) read(topic string, partitions int) ([][]string, error) {
	consumer, err := sarama.NewConsumer(s.brokers, s.config)
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	values := make([][]string, partitions)
	for p := range partitions {
		of, err := consumer.ConsumePartition(topic, int32(p), sarama.OffsetOldest)
		if err != nil {
			return nil, err
		}
		for m := range of.Messages() {
			values[p] = append(values[p], string(m.Value))
			if string(m.Value) == "0" {
				break
			}
		}
		if err := of.Close(); err != nil {
			return nil, err
		}
	}
	return values, nil
}
