package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// Goal: an operator's marker ends only what it names, and neither splits a transaction nor keeps a
// producer or its coordinator out.
func TestOperatorsMarkersAreValidated(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t, "transaction.partition.verification.enable=false")
	mark := func(p *manualProducer, node int, topic string, change func(*kmsg.WriteTxnMarkersRequestMarker)) int16 {
		p.t.Helper()
		m := kmsg.WriteTxnMarkersRequestMarker{
			ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch), CoordinatorEpoch: 1<<31 - 1,
			Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}},
		}
		change(&m)
		r := &kmsg.WriteTxnMarkersRequest{Version: 2, Markers: []kmsg.WriteTxnMarkersRequestMarker{m}}
		return p.retry(func() int16 {
			return c.Nodes[node-1].Raw(p.t).Ask(r).(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode
		})
	}
	type marker = kmsg.WriteTxnMarkersRequestMarker
	withBothProtocols(t, c, "live", func(t *testing.T, p *manualProducer) {
		node, a, b := p.awaitState("Empty")%3+1, p.id+"-a", p.id+"-b"
		for _, topic := range []string{a, b} {
			p.create(topic, node)
			p.write(node, topic, "aborted")
		}
		p.expectCode(mark(p, node, a, func(m *marker) { m.ProducerID = -1 }), kerr.InvalidRecord)
		p.expectCode(mark(p, node, a, func(m *marker) { m.ProducerID++ }), nil) // nothing to end
		p.expectCode(mark(p, node, a, func(m *marker) { m.ProducerEpoch = -1 }), kerr.InvalidProducerEpoch)
		p.expectCode(mark(p, node, a, func(m *marker) { m.ProducerEpoch = 1<<15 - 1 }), kerr.InvalidProducerEpoch)
		p.expectCode(mark(p, node, a, func(m *marker) { m.TransactionVersion = 2 }), kerr.InvalidProducerEpoch)
		p.expectCode(mark(p, node, a, func(m *marker) { m.CoordinatorEpoch = -2 }), kerr.TransactionCoordinatorFenced)
		p.expectCode(mark(p, node, a, func(m *marker) { m.Committed = true }), kerr.InvalidTxnState)
		state := brokertest.LeaderOf(brokertest.Context(t), t, p.client.Admin, "__transaction_state", 0)
		p.expectCode(mark(p, state, "__transaction_state", func(*marker) {}), kerr.InvalidTopicException)
		p.awaitState("Ongoing")

		p.expectCode(mark(p, node, a, func(*marker) {}), nil)
		p.expectCode(p.end(true), kerr.InvalidTxnState, kerr.ProducerFenced)
		p.expectCommitted(node, b)
		p.awaitState("CompleteAbort")
		next := newManualProducer(t, c, p.id, p.kip890)
		next.write(node, a, "next")
		next.expectCode(next.end(true), nil)
		next.expectCommitted(node, a, "next")
	})
	t.Run("hanging", func(t *testing.T) {
		p := newManualProducer(t, c, "hangs", false)
		p.create(p.id, 1)
		p.expectCode(mark(p, 1, p.id, func(m *marker) { m.ProducerEpoch = 1<<15 - 1 }), nil) // it is not written, and fences nobody
		p.expectCode(p.retry(func() int16 { return p.produce(1, p.id, 0, "not added") }), nil)
		for range 2 {
			p.expectCode(mark(p, 1, p.id, func(*marker) {}), nil)
		}
		p.add(p.id)
		p.expectCode(p.produce(1, p.id, 1, "added"), nil)
		p.expectCode(p.end(true), nil)
		p.expectCommitted(1, p.id, "added")
	})
}
