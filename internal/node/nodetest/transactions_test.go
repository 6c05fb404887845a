package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// protocols returns the client options for the transaction protocols of KIP-98 ("plain") and KIP-890 ("raising").
func protocols() map[string]kgo.Opt {
	before := kversion.V3_8_0()
	return map[string]kgo.Opt{"raising": kgo.MaxVersions(kversion.Stable()), "plain": kgo.MaxVersions(before)}
}

// Goal: read_committed sees whole transactions, in order, and nothing of those that were
// aborted. Method: producers of both generations commit and abort in turn, over two topics.
func TestTransactionsAreWholeOrNothing(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t)
	topics := []string{"a", "b"}
	if _, err := c.Client().Admin.CreateTopics(brokertest.Context(t), 3, -1, nil, topics...); err != nil {
		t.Fatal(err)
	}
	const transactions = 20
	for name, generation := range protocols() {
		t.Run(name, func(t *testing.T) {
			ctx := brokertest.Context(t)
			producer := c.Client(generation, kgo.TransactionalID(name), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			var want []string
			for i := range transactions {
				require.NoError(t, producer.BeginTransaction())
				var records []*kgo.Record
				for p := range int32(3) {
					for _, topic := range topics {
						records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: fmt.Appendf(nil, "%s %d", name, i)})
					}
				}
				producer.Send(records...)
				commit := kgo.TransactionEndTry(i%3 != 1)
				require.NoError(t, producer.EndTransaction(ctx, commit))
				if commit {
					want = append(want, fmt.Sprintf("%s %d", name, i))
				}
			}
			read := readCommitted(t, c, topics, len(want)*6)
			for partition, values := range read {
				if !slices.Equal(values, want) {
					t.Errorf("%s has %v, want %v", partition, values, want)
				}
			}
			if len(read) != 6 {
				t.Errorf("%d partitions have records", len(read))
			}
		})
		if _, err := c.Client().Admin.DeleteTopics(brokertest.Context(t), topics...); err != nil {
			t.Fatal(err)
		}
		topics = []string{"c", "d"}
		if _, err := c.Client().Admin.CreateTopics(brokertest.Context(t), 3, -1, nil, topics...); err != nil {
			t.Fatal(err)
		}
	}
}

// readCommitted reads so many records, and then looks for more for a moment: values by partition.
func readCommitted(t *testing.T, c *brokertest.Cluster, topics []string, records int) map[string][]string {
	t.Helper()
	reader := c.Client(kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	read := make(map[string][]string)
	ctx, cancel := context.WithCancel(brokertest.Context(t))
	defer cancel()
	for count := 0; ctx.Err() == nil; {
		fetches := reader.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) {
			count++
			name := fmt.Sprintf("%s-%d", r.Topic, r.Partition)
			read[name] = append(read[name], string(r.Value))
		})
		if count >= records {
			time.AfterFunc(300*time.Millisecond, cancel)
		}
	}
	return read
}

// Goal: consume, transform, produce, exactly once: the offsets are committed with the results.
func TestOffsetsInTransactions(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t)
	ctx := brokertest.Context(t)
	if _, err := c.Client().Admin.CreateTopics(ctx, 2, -1, nil, "in", "out"); err != nil {
		t.Fatal(err)
	}
	const records = 200
	var want []string
	feed := c.Client()
	for i := range records {
		value := fmt.Sprintf("%03d", i)
		want = append(want, value)
		feed.Write("in", value)
	}
	for name, generation := range protocols() {
		t.Run(name, func(t *testing.T) {
			copied := "out-" + name
			if _, err := c.Client().Admin.CreateTopics(ctx, 2, -1, nil, copied); err != nil {
				t.Fatal(err)
			}
			session, err := kgo.NewGroupTransactSession(brokertest.ClientOptions(c.Nodes[0].Addr, generation, kgo.TransactionalID(name),
				kgo.ConsumerGroup(name), kgo.ConsumeTopics("in"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxBytes(1000))...)
			require.NoError(t, err)
			defer session.Close()
			for done, turn := 0, 0; done < records; turn++ {
				fetches := session.PollRecords(ctx, 20)
				require.NoError(t, fetches.Err())
				require.NoError(t, session.Begin())
				fetches.EachRecord(func(r *kgo.Record) {
					session.Produce(ctx, &kgo.Record{Topic: copied, Value: r.Value}, nil)
				})
				committed, err := session.End(ctx, kgo.TransactionEndTry(turn%3 != 1))
				require.NoError(t, err)
				if committed {
					done += fetches.NumRecords()
				}
			}
			var got []string
			for _, values := range readCommitted(t, c, []string{copied}, records) {
				got = append(got, values...)
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("%d records are copied: %v", len(got), got)
			}
		})
	}
}
