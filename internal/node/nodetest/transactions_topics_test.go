package nodetest_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: a transaction ends, by an abort, although one of its topics is deleted meanwhile, and the topic can be in the
// next one when it is there again. So can an id whose coordinator has lost its own topic.
func TestTransactionsOutliveTopics(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t)
	ctx := brokertest.Context(t)
	admin := c.Client().Admin
	create := func(topics ...string) {
		t.Helper()
		if _, err := admin.CreateTopics(ctx, 1, -1, nil, topics...); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(topics ...string) {
		t.Helper()
		if _, err := admin.DeleteTopics(ctx, topics...); err != nil {
			t.Fatal(err)
		}
	}
	for name, generation := range protocols() {
		t.Run(name, func(t *testing.T) {
			stays, goes := name+"-stays", name+"-goes"
			create(stays, goes)
			write := func(value string, meanwhile func(), want error) {
				t.Helper()
				producer := c.Client(generation, kgo.TransactionalID(name))
				defer producer.Close()
				require.NoError(t, producer.BeginTransaction())
				records := []*kgo.Record{{Topic: stays, Value: []byte(value)}, {Topic: goes, Value: []byte(value)}}
				producer.Send(records...)
				meanwhile()
				if err := producer.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, want) {
					t.Fatalf("the commit of %s: %v, want %v", value, err, want)
				}
			}
			write("first", func() {}, nil)
			write("refused", func() { remove(goes); awaitTopic(t, c, goes, false) }, kerr.InvalidTxnState)
			create(goes)
			write("second", func() {}, nil)
			readCommitted(t, c, []string{stays, goes}, 3) // its markers are there
			remove("__transaction_state")
			write("third", func() {}, nil)
			read := readCommitted(t, c, []string{stays, goes}, 5)
			if got := len(read[stays+"-0"]); got != 3 {
				t.Errorf("%s has %v", stays, read[stays+"-0"])
			}
			if got := len(read[goes+"-0"]); got != 2 {
				t.Errorf("%s has %v", goes, read[goes+"-0"])
			}
		})
	}
}
