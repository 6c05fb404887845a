// Package testclient is the Kafka client of all tests with nodes. It adds the verbs that most of them need to franz-go: create a
// topic, write records, read records. Each verb waits for its result, and ends the test if it fails.
//
//	client := node.Client(kgo.ConsumeTopics("t"))
//	client.CreateTopic("t", 1, 1, "cleanup.policy=delete")
//	client.Write("t", "a", "b")
//	got := client.ReadValues(2)
//
// The nodes of brokertest and of virtual return such clients. A test that expects an error, or that runs a load in another
// goroutine, calls franz-go's own methods.
package testclient

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/require"
)

// defaultTimeout is enough for any verb on a busy machine. Only a failing test waits for so long.
const defaultTimeout = 2 * time.Minute

// Client is a franz-go client that belongs to a test.
type Client struct {
	*kgo.Client
	// Admin sends administrative requests through the same client.
	Admin *kadm.Client
	// Timeout bounds each call of a verb.
	Timeout time.Duration

	t testing.TB
}

// New returns a client, which is closed with the test.
func New(t testing.TB, opts ...kgo.Opt) *Client {
	t.Helper()
	kafka, err := kgo.NewClient(opts...)
	require.NoError(t, err)
	c := &Client{Client: kafka, Admin: kadm.NewClient(kafka), Timeout: defaultTimeout, t: t}
	t.Cleanup(func() {
		kafka.Close()
		kafka = nil // package testing keeps a parallel test's cleanups until all tests have ended
	})
	return c
}

// context returns the context of one call of a verb.
func (c *Client) context() (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.t.Context(), c.Timeout)
}

// Prompt returns the options of a producer that sends each record at once and uncompressed, to the partition that the record names.
// It retries soon, and also waits for a topic that it does not know yet.
func Prompt(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
	}, more...)
}
