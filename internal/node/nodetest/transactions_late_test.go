package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: offsets of an older client that were delayed on the network do not become part of its next
// transaction. They would set the group back, and records would be processed twice.
// Method: the client has asked again by a second connection, and the first one delivers at last.
func TestDelayedOffsetsTouchNoLaterTransaction(t *testing.T) {
	t.Parallel()
	const id, group, topic = "job", "readers", "in"
	b, ctx := brokertest.Start(t, t.TempDir()), brokertest.Context(t)
	client := b.Client()
	admin := client.Admin
	client.CreateTopic(topic, 1, 1)
	if _, err := admin.FetchOffsets(ctx, group); err != nil { // waits for the group's coordinator
		t.Fatal(err)
	}
	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.TransactionalID, begin.TransactionTimeoutMillis = kmsg.StringPtr(id), 60_000
	p, err := begin.RequestWith(ctx, client)
	if err != nil || p.ErrorCode != 0 {
		t.Fatalf("%+v, %v", p, err)
	}
	position := func(offset int64) *kmsg.TxnOffsetCommitRequest {
		return &kmsg.TxnOffsetCommitRequest{
			Version: 3, TransactionalID: id, Group: group, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic,
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}}},
		}
	}
	first := b.Raw(t)
	first.Ask(kmsg.NewPtrApiVersionsRequest()) // the node has accepted it before the second
	second := b.Raw(t)
	transact := func(offset int64, beforeItsEnd func()) {
		t.Helper()
		add := &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: id, Group: group, ProducerID: p.ProducerID,
			ProducerEpoch: p.ProducerEpoch}
		if added, err := add.RequestWith(ctx, client); err != nil || added.ErrorCode != 0 {
			t.Fatalf("%+v, %v", added, err)
		}
		if code := second.Ask(position(offset)).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
			t.Fatalf("offset %d: error %d", offset, code)
		}
		beforeItsEnd()
		end := &kmsg.EndTxnRequest{Version: 3, TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: true}
		if code := b.Raw(t).Ask(end).(*kmsg.EndTxnResponse).ErrorCode; code != 0 {
			t.Fatalf("commit: error %d", code)
		}
		for state := ""; state != "CompleteCommit"; { // until it has its markers
			described, err := admin.DescribeTransactions(ctx, id)
			require.NoError(t, err)
			state = described[id].State
		}
	}
	transact(10, func() {})
	transact(20, func() {
		first.Send(brokertest.Frame(position(10), 2))
		if _, err := first.Receive(); err == nil {
			t.Error("the delayed request is answered")
		}
	})
	offsets, err := admin.FetchOffsets(ctx, group)
	if got := offsets[topic][0].At; err != nil || got != 20 {
		t.Errorf("the group is at %d, not 20: %v", got, err)
	}
}
