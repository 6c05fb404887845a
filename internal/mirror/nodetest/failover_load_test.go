package nodetest_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

const partitions = 3

// feed writes the number of each transaction to all partitions of "in", and aborts some.
func feed(ctx context.Context, producer *testclient.Client) error {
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

func TestAFailoverUnderLoadKeepsExactlyOnce(t *testing.T) { failOverUnderLoad(t, true) }

func TestWithoutTheOffsetsTopicAFailoverUnderLoadSkipsNoRecord(t *testing.T) {
	if !require.Long() {
		t.Skip("a checkpoint may take 10 s; set CHRONIK_LONG=1")
	}
	failOverUnderLoad(t, false)
}

// failOverUnderLoad runs a pipeline of two stages, one with the protocol from before KIP-890, until its cluster stops.
func failOverUnderLoad(t *testing.T, readsOffsets bool) {
	t.Parallel()
	node := brokertest.Start(t, t.TempDir(), small(
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true")...)
	cluster := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, small()...)
	source, target := sideOf(t, at(node.Addr), kgo.TransactionalID("feeder")), sideOf(t, at(cluster.Nodes[0].Addr))
	stages := []struct{ from, to string }{{"in", "middle"}, {"middle", "out"}}
	for _, topic := range []string{"in", "middle", "out"} {
		source.kafka.CreateTopic(topic, partitions, 1)
	}
	if !readsOffsets {
		_, err := source.CreateACLs(source.ctx, kadm.NewACLs().Topics("__consumer_offsets").ResourcePatternType(kadm.ACLPatternLiteral).
			Allow("User:ANONYMOUS").Operations(kadm.OpDescribe))
		require.NoError(t, err)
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
		running.Go(func() { t.Log(process(ctx, session, stage.to)) })
		running.Go(func() {
			<-ctx.Done()
			session.Close() // records that are in flight ignore the context
		})
	}
	target.awaitCheckpoint(cluster.Nodes[0], "out", 60)
	ends, err := source.ListEndOffsets(ctx, "in")
	require.NoError(t, err)
	target.awaitEnd("in", 0, ends["in"][0].Offset+1)
	node.Stop()
	stop()
	source.kafka.Close()

	var request mirrorjob.Failover
	if !readsOffsets {
		request.Accept = loss.Consent{"group:middle", "group:out"} // they may process a few records again
	}
	behind := target.mustFailover(request).BehindGroups
	t.Log("groups that are behind:", behind)
	if readsOffsets && len(behind) > 0 {
		t.Error("all offsets should be exact")
	}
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
			if slices.Contains(behind, stage.to) {
				output[p] = output[p][:min(len(output[p]), len(read))]
			}
			if !slices.Equal(valuesOf(read), valuesOf(output[p])) {
				t.Errorf("%s-%d has %q below the offset %d, and %s has %q", stage.from, p, valuesOf(read), offset, stage.to, valuesOf(output[p]))
			}
		}
	}
	target.kafka.Write("in", "here")
}
