package client_test

import (
	"fmt"
	"testing"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestMetadataDoesNotComeFromTheCache(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c, err := client.New(client.Options{Servers: []string{b.Addr}})
	require.NoError(t, err)
	defer c.Close()
	lists := func(topic string) {
		t.Helper()
		all, err := c.Metadata(t.Context())
		if err != nil || !all.Topics.Has(topic) {
			t.Fatalf("error %v, and %v lacks %s", err, all.Topics.Names(), topic)
		}
	}
	for i := range 5 {
		topic := fmt.Sprint("t", i)
		_, err := c.CreateTopic(t.Context(), 1, 1, nil, topic)
		require.NoError(t, err)
		lists(topic)
		_, err = c.ValidateCreatePartitions(t.Context(), 1, topic) // kgo evicts the topic
		require.NoError(t, err)
		lists(topic)
	}
	if brokers, err := c.ListBrokers(t.Context()); err != nil || len(brokers) != 1 {
		t.Errorf("error %v, brokers %v", err, brokers)
	}
}
