package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: a transaction shows in all its topics and offsets or in none, whenever one of the topics is
// deleted, undeleted or created again.
func TestDeletionSplitsNoTransaction(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t, "transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1")
	// begin writes to a topic that stays and to one that will go, which is not at the coordinator.
	begin := func(p *manualProducer) (stays, goes, id string, node int) {
		p.t.Helper()
		coordinator := p.awaitState("Empty")
		stays, goes, node = p.id+"-stays", p.id+"-goes", coordinator%3+1
		p.create(stays, coordinator)
		id = p.create(goes, node)
		p.write(coordinator, stays, "v")
		p.write(node, goes, "v")
		return stays, goes, id, node
	}
	coordinatorOf := func(node int) int { return (node+1)%3 + 1 }

	withBothProtocols(t, c, "commit-after-undelete", func(t *testing.T, p *manualProducer) {
		stays, goes, id, node := begin(p)
		mustDelete(t, p.client, goes)
		expectUndelete(t, p.client, goes, id, "")
		p.expectCommitted(node, goes) // nobody waits for the producer
		if p.kip890 {
			p.expectCode(p.end(true), kerr.InvalidTxnState)
		} else {
			p.expectCode(p.end(true), kerr.ProducerFenced)
		}
		p.expectCommitted(coordinatorOf(node), stays)
	})
	withBothProtocols(t, c, "re-created", func(t *testing.T, p *manualProducer) {
		stays, goes, id, node := begin(p)
		mustDelete(t, p.client, goes)
		awaitTopic(t, c, goes, false)
		p.create(goes, node)
		p.expectCode(p.end(true), kerr.InvalidTxnState)
		p.expectCode(p.end(false), nil)
		p.expectCommitted(coordinatorOf(node), stays)
		p.write(node, goes, "next")
		p.expectCode(p.end(true), nil)
		p.expectCommitted(node, goes, "next")
		mustDelete(t, p.client, goes)
		awaitTopic(t, c, goes, false) // or its leader could still serve the second topic of this name
		expectUndelete(t, p.client, goes, id, "")
		p.expectCommitted(node, goes)
	})
	withBothProtocols(t, c, "input", func(t *testing.T, p *manualProducer) {
		admin := p.client.Admin
		id := p.create(p.id, 1)
		if !p.kip890 {
			add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.id, ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch), Group: p.id}
			p.expectCode(p.ask(add).(*kmsg.AddOffsetsToTxnResponse).ErrorCode, nil)
		}
		p.expectCode(p.retry(func() int16 {
			asked := kmsg.TxnOffsetCommitRequestTopic{Topic: p.id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 2}}}
			asked.TopicID, _ = model.ParseUUID(id) // create has formatted it
			return p.ask(&kmsg.TxnOffsetCommitRequest{
				TransactionalID: p.id, Group: p.id, ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch), Generation: -1,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{asked},
			}).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
		}), nil)
		p.expectCode(p.ask(&kmsg.DeleteGroupsRequest{Groups: []string{p.id}}).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode,
			kerr.NonEmptyGroup)
		mustDelete(t, p.client, p.id)
		p.expectCode(p.end(true), nil)
		p.awaitState("CompleteCommit")
		expectUndelete(t, p.client, p.id, id, "")
		require.Until(t, "the offset is back", func() bool {
			offsets, _ := admin.FetchOffsets(brokertest.Context(t), p.id)
			return offsets[p.id][0].At == 2
		})
	})
	withBothProtocols(t, c, "marker-on-its-way", func(t *testing.T, p *manualProducer) {
		stays, goes, id, node := begin(p)
		c.Stop(node)
		p.expectCode(p.end(true), nil)
		mustDelete(t, p.client, goes)
		coordinator := p.awaitState("CompleteCommit")
		c.Start(node)
		c.Stop(coordinator)
		c.Start(coordinator)
		p.connect()
		expectUndelete(t, p.client, goes, id, "")
		p.expectCommitted(node, goes, "v")
		p.expectCommitted(coordinatorOf(node), stays, "v")
	})
}

// Goal: a transaction that no coordinator knows, as earlier releases leave them, holds up nobody after
// an undelete.
func TestUndeleteAbortsWhatNoCoordinatorKnows(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t, "transaction.partition.verification.enable=false")
	p := newManualProducer(t, c, "t", false)
	id := p.create("t", 1)
	p.expectCode(p.retry(func() int16 { return p.produce(1, "t", 0, "not added") }), nil)
	mustDelete(t, p.client, "t")
	expectUndelete(t, p.client, "t", id, "")
	p.expectCommitted(1, "t")
}
