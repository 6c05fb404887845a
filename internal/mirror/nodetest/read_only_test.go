package nodetest_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAMirroredTopicRefusesWritersAndLetsReadersWait(t *testing.T) {
	t.Parallel()
	source, target, ctx := brokertest.Start(t, t.TempDir()), brokertest.Start(t, t.TempDir()), brokertest.Context(t)
	writer, client := source.Client(kgo.DefaultProduceTopic("t"), kgo.ProducerLinger(0)), target.Client()
	writer.CreateTopic("t", 1, 1)
	_, _, err := client.ProducerID(ctx) // the node has a block of ids from now on
	require.NoError(t, err)
	target.Mirror("m", source, model.MirrorSpec{})

	// The consumer has read two records at the source, in its epoch 0.
	reader := target.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(2).WithEpoch(0)}}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxWait(20*time.Millisecond), kgo.MetadataMinAge(10*time.Millisecond))
	for _, v := range []string{"a", "b", "c"} {
		writer.Send(kgo.StringRecord(v))
	}
	fetches := reader.PollFetches(ctx)
	if got := fetches.Records(); fetches.Err() != nil || len(got) != 1 || got[0].Offset != 2 {
		t.Fatalf("the consumer gets %v, %v", got, fetches.Err())
	}

	batch := record.NewBuilder(record.BuildOptions{})
	batch.Append(1, nil, nil)
	produce := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}},
	}}
	raw := target.Raw(t)
	if got := raw.Ask(produce).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; got.ErrorCode != kerr.PolicyViolation.Code ||
		!strings.Contains(*got.ErrorMessage, "chronik mirror promote m") {
		t.Errorf("Produce: %+v", got)
	}
	add := &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: "x", Topics: []kmsg.AddPartitionsToTxnRequestTopic{
		{Topic: "t", Partitions: []int32{0}},
	}}
	if got := raw.Ask(add).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0]; got.ErrorCode != kerr.TopicAuthorizationFailed.Code {
		t.Errorf("AddPartitionsToTxn: %+v", got)
	}
	var before kadm.Offsets
	before.AddOffset("t", 0, 1, -1)
	if deleted, err := client.Admin.DeleteRecords(ctx, before); err != nil || !errors.Is(deleted.Error(), kerr.PolicyViolation) {
		t.Errorf("DeleteRecords: %v, %v", deleted, err)
	}
	if id, _, err := target.Client().ProducerID(ctx); err != nil || model.ProducerID(id) < target.Image().Mirrors.Producers().First {
		t.Errorf("a new producer gets the id %d, %v", id, err)
	}
}
