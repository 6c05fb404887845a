package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// Goal: a producer's second batch is not taken while its first is missing, whatever has refused that.
func TestNoSecondBatchBeforeTheFirst(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t,
		"transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=1")
	inOrder := func(p *manualProducer, node int, topic string) {
		p.t.Helper()
		p.expectCode(p.retry(func() int16 { return p.produce(node, topic, 0, "first") }), nil)
		p.expectCode(p.produce(node, topic, 1, "second"), nil)
		if p.id != "" {
			p.expectCode(p.end(true), nil)
		}
		p.expectCommitted(node, topic, "first", "second")
	}
	t.Run("a new epoch begins at 0", func(t *testing.T) {
		p := newManualProducer(t, c, "new", true)
		p.create(p.id, 1)
		p.expectCode(p.retry(func() int16 { return p.produce(1, p.id, 1, "second") }), kerr.OutOfOrderSequenceNumber)
		inOrder(p, 1, p.id)
	})
	t.Run("the topic was not there yet", func(t *testing.T) {
		p := newManualProducer(t, c, "", false)
		p.expectCode(p.produce(1, "young", 0, "first"), kerr.UnknownTopicOrPartition)
		p.create("young", 1)
		for range 2 {
			p.expectCode(p.produce(1, "young", 1, "second"), kerr.NotEnoughReplicas)
		}
		inOrder(p, 1, "young")
	})
	withBothProtocols(t, c, "coordinator-away", func(_ *testing.T, p *manualProducer) {
		coordinator := p.awaitState("Empty")
		leader := coordinator%3 + 1
		p.create(p.id, leader)
		p.add(p.id)
		c.Stop(coordinator)
		p.expectCode(p.produce(leader, p.id, 0, "first"), kerr.NotEnoughReplicas)
		c.Start(coordinator)
		p.connect()
		p.create(p.id+"-other", leader)
		p.write(leader, p.id+"-other", "") // the leader reaches the coordinator again
		for range 2 {
			p.expectCode(p.produce(leader, p.id, 1, "second"), kerr.NotEnoughReplicas)
		}
		inOrder(p, leader, p.id)
	})
}
