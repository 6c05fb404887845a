package failover_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/kafka/mirrorjob"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const partitions = 3

// feed writes the number of each transaction to all partitions of "in", and aborts some.
func feed(ctx context.Context, producer *kgo.Client) error {
	for n := 0; ; n++ {
		value, commit := fmt.Sprint(n), n%5 != 0
		if !commit {
			value = "aborted"
		}
		err := producer.BeginTransaction()
		for p := range int32(partitions) {
			err = cmp.Or(err, producer.ProduceSync(ctx, &kgo.Record{Topic: "in", Partition: p, Value: []byte(value)}).FirstErr())
		}
		if err = cmp.Or(err, producer.EndTransaction(ctx, kgo.TransactionEndTry(commit))); err != nil {
			return err
		}
	}
}

// process copies each partition of its input to the same partition of a topic, exactly once.
func process(ctx context.Context, session *kgo.GroupTransactSession, to string) error {
	for {
		var records []*kgo.Record
		for _, r := range session.PollRecords(ctx, 5).Records() {
			records = append(records, &kgo.Record{Topic: to, Partition: r.Partition, Value: r.Value})
		}
		if err := cmp.Or(ctx.Err(), session.Begin(), session.ProduceSync(ctx, records...).FirstErr()); err != nil {
			return err
		}
		if _, err := session.End(ctx, kgo.TryCommit); err != nil {
			return err
		}
	}
}

// A pipeline of two stages, one with the protocol from before KIP-890, runs until its cluster stops.
func TestAFailoverUnderLoadKeepsExactlyOnce(t *testing.T) {
	t.Parallel()
	node := brokertest.Start(t, t.TempDir(), small()...)
	cluster := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, small()...)
	source, target := sideOf(t, node.Addr, kgo.TransactionalID("feeder")), sideOf(t, cluster.Nodes[0].Addr)
	stages := []struct{ from, to string }{{"in", "middle"}, {"middle", "out"}}
	for _, topic := range []string{"in", "middle", "out"} {
		source.create(topic, partitions)
	}
	target.mirror(node.Addr)

	ctx, stop := context.WithCancel(source.ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { t.Log(feed(ctx, source.kafka)) })
	for i, stage := range stages {
		opts := []kgo.Opt{
			kgo.SeedBrokers(node.Addr), kgo.TransactionalID(stage.to), kgo.ConsumerGroup(stage.to), kgo.ConsumeTopics(stage.from),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
			kgo.WithContext(ctx),
		}
		if i == 1 {
			opts = append(opts, kgo.MaxVersions(kversion.V3_8_0()))
		}
		session, err := kgo.NewGroupTransactSession(opts...)
		require.NoError(t, err)
		running.Go(func() {
			defer session.Close()
			t.Log(process(ctx, session, stage.to))
		})
	}
	target.awaitCheckpoint(cluster.Nodes[0], "out", 60)
	ends, err := source.ListEndOffsets(ctx, "in")
	require.NoError(t, err)
	target.awaitEnd("in", 0, ends["in"][0].Offset+1)
	node.Stop()
	stop()
	source.kafka.Close()

	t.Logf("%+v", target.mustFailover(mirrorjob.Failover{}))
	in := target.read("in")
	for p := range int32(partitions) {
		if got := valuesOf(in[p]); !slices.Equal(got, valuesOf(in[0])) || slices.Contains(got, "aborted") || len(got) == 0 {
			t.Errorf("in-%d has %q, and in-0 has %q", p, got, valuesOf(in[0]))
		}
	}
	for _, stage := range stages {
		input, output := target.read(stage.from), target.read(stage.to)
		for p := range int32(partitions) {
			offset := target.committed(stage.to, stage.from, p).At
			read := slices.DeleteFunc(input[p], func(r kgo.Record) bool { return r.Offset >= offset })
			if !slices.Equal(valuesOf(read), valuesOf(output[p])) {
				t.Errorf("%s-%d has %q below the offset %d, and %s has %q", stage.from, p, valuesOf(read), offset, stage.to, valuesOf(output[p]))
			}
		}
	}
	target.write("in", 0, "here")
}
