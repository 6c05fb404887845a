package nodetest_test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// sharingSides returns two clusters that give the same producer ids. The source has the topic "t".
func sharingSides(t *testing.T) (ctx context.Context, source, target *brokertest.Broker) {
	t.Parallel()
	small := []string{"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}
	source, target = brokertest.Start(t, t.TempDir(), small...), brokertest.Start(t, t.TempDir(), small...)
	source.Client().CreateTopic("t", 1, 1)
	return brokertest.Context(t), source, target
}

// failOverAt mirrors the source until the copy has end records, and fails over.
func failOverAt(ctx context.Context, t *testing.T, source, target *brokertest.Broker, end model.Offset) {
	t.Helper()
	mirrors := target.Mirror("m", source, model.MirrorSpec{})
	require.Until(t, "the records are copied", func() bool {
		s, err := mirrors.Status(ctx, "m")
		return err == nil && len(s.Topics) == 1 && len(s.Topics[0].Partitions) == 1 && s.Topics[0].Partitions[0].HighWatermark == end
	})
	_, err := mirrors.Run(ctx, mirrorjob.Request{
		Mirror: "m", Failover: &mirrorjob.Failover{KeepAll: true, Accept: loss.Consent{loss.AcceptAll}},
	})
	require.NoError(t, err)
}

func TestOneProducersBatchIsNoRetryOfAnothersWithTheSameID(t *testing.T) {
	ctx, source, target := sharingSides(t)
	send := func(to *brokertest.Broker, sequence model.Sequence, value string, want *kerr.Error) {
		t.Helper()
		batch := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{BaseSequence: sequence}})
		batch.Append(1000, nil, []byte(value))
		got := to.Raw(t).Ask(&kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}},
		}}).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if kerr.TypedErrorForCode(got.ErrorCode) != want {
			t.Fatalf("%s: %+v", value, got)
		}
	}
	_, _, err := target.Client().ProducerID(ctx)
	require.NoError(t, err)
	send(source, 0, "moving 0", nil)
	failOverAt(ctx, t, source, target, 1)
	send(target, 0, "local 0", nil)
	send(target, 1, "local 1", nil)
	send(target, 1, "moving 1", kerr.OutOfOrderSequenceNumber)
	send(target, 1, "local 1", nil)
}

func TestAFailoversMarkerFencesNoLocalProducerWithTheSameID(t *testing.T) {
	ctx, source, target := sharingSides(t)
	start := func(b *brokertest.Broker) (*testclient.Client, int64) {
		c := b.Client(kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"))
		id, _, err := c.ProducerID(ctx)
		require.NoError(t, err)
		return c, id
	}
	write := func(c *testclient.Client) {
		t.Helper()
		require.NoError(t, c.BeginTransaction())
		c.Send(kgo.StringRecord("v"))
	}
	local, localID := start(target)
	start(source) // for a higher epoch
	remote, remoteID := start(source)
	if localID != remoteID {
		t.Fatalf("the ids are %d and %d", localID, remoteID)
	}
	write(remote)
	failOverAt(ctx, t, source, target, 1)
	for range 2 { // the second transaction waits for the marker of the first
		write(local)
		require.NoError(t, local.EndTransaction(ctx, kgo.TryCommit))
	}
}
