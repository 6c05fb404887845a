package testclient

import (
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Send produces records together, so that they may share batches, and waits until all are acknowledged. The records then have
// their offsets. A record's Partition counts only for a client with kgo.ManualPartitioner.
func (c *Client) Send(records ...*kgo.Record) {
	c.t.Helper()
	ctx, cancel := c.context()
	defer cancel()
	require.NoError(c.t, c.ProduceSync(ctx, records...).FirstErr())
}

// SendCopies produces n copies of a record, each in a batch of its own.
func (c *Client) SendCopies(n int, r kgo.Record) {
	c.t.Helper()
	for range n {
		c.Send(new(r))
	}
}

// Write produces a record without a key for each value, each in a batch of its own.
func (c *Client) Write(topic string, values ...string) {
	c.t.Helper()
	c.WriteTo(topic, 0, values...)
}

// WriteTo is Write for a partition. The client needs kgo.ManualPartitioner.
func (c *Client) WriteTo(topic string, partition int32, values ...string) {
	c.t.Helper()
	for _, value := range values {
		c.Send(&kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)})
	}
}

// WriteKeyed is Write with each value's first byte as its key: compaction replaces "a1" with "a2", but not with "b1".
func (c *Client) WriteKeyed(topic string, values ...string) {
	c.t.Helper()
	for _, value := range values {
		c.Send(&kgo.Record{Topic: topic, Key: []byte(value[:1]), Value: []byte(value)})
	}
}

// WriteUnique produces a record whose key is its value, so that compaction keeps it beside all other values. It returns its offset.
func (c *Client) WriteUnique(topic, value string) model.Offset {
	c.t.Helper()
	r := &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)}
	c.Send(r)
	return model.Offset(r.Offset)
}

// WriteToEach produces one record to each of a topic's first partitions. The client needs kgo.ManualPartitioner.
func (c *Client) WriteToEach(topic string, partitions int32, value string) {
	c.t.Helper()
	var records []*kgo.Record
	for partition := range partitions {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)})
	}
	c.Send(records...)
}

// WriteUntilStopped writes the values "0", "1" and so on in the background, each once the one before is acknowledged. An error
// fails the test. stop returns the values that were acknowledged.
func (c *Client) WriteUntilStopped(topic string) (stop func() []string) {
	var stopped atomic.Bool
	var acknowledged []string
	var writing sync.WaitGroup
	writing.Go(func() {
		for !stopped.Load() {
			value := strconv.Itoa(len(acknowledged))
			if err := c.ProduceSync(c.t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
				c.t.Errorf("record %s: %v", value, err)
				return
			}
			acknowledged = append(acknowledged, value)
		}
	})
	return func() []string {
		stopped.Store(true)
		writing.Wait()
		return acknowledged
	}
}

// Records returns a record without a key for each value.
func Records(topic string, values ...string) []*kgo.Record {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	return records
}

// Numbers returns the n values "0", "1" and so on.
func Numbers(n int) []string {
	values := make([]string, n)
	for i := range values {
		values[i] = strconv.Itoa(i)
	}
	return values
}
