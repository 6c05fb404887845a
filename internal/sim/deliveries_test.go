package sim

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/share/inflight"
)

// judgedQueue is the checker of a share partition with one record, which member a holds.
type judgedQueue struct {
	*checkers
	s *sharePartition
}

func newJudgedQueue() judgedQueue {
	k := judged()
	k.Deliveries = newDeliveriesHold()
	k.c.plan = &plan{partitions: 1, group: &groupPlan{rules: inflight.Rules{LockDuration: time.Minute, DeliveryLimit: 2, DeadLetters: true}}}
	k.partitions[0].ledger.batches = []record.Batch{batchOf(0)}
	j := judgedQueue{k, &sharePartition{p: &process{c: k.c, w: k.c.w, node: new(node)}}}
	j.deliver("a", time.Second)
	return j
}

func (j judgedQueue) deliver(member string, after time.Duration) {
	j.c.w.now += after
	j.Deliveries.delivered(j.checkers, j.s, &inflight.Claim{Member: member, Ranges: []inflight.Range{{}}}, j.c.w.now)
}

func (j judgedQueue) acknowledge(member string, kind int8) {
	acks := []inflight.Ack{{Types: []int8{kind}}}
	j.Deliveries.taken(j.s, member, acks)
	j.Deliveries.answered(j.checkers, j.s, acks)
}

func (j judgedQueue) post() { j.Deliveries.posted(j.checkers, 0, []inflight.Letter{{}}) }

func TestCheckersOfDeliveriesFire(t *testing.T) {
	f := func(want string, story func(j judgedQueue)) {
		t.Helper()
		j := newJudgedQueue()
		story(j)
		j.Deliveries.ended(j.checkers)
		if checkerOf(j.checkers) != want {
			t.Errorf("%v, want %q", j.violation, want)
		}
	}
	f("", func(j judgedQueue) { j.acknowledge("a", inflight.Accept) })
	f("", func(j judgedQueue) { j.acknowledge("a", inflight.Reject); j.post() })
	f("", func(j judgedQueue) { j.deliver("b", time.Minute); j.post() })
	f("AcknowledgedStays", func(j judgedQueue) { j.acknowledge("a", inflight.Accept); j.deliver("b", time.Hour) })
	f("AcknowledgedStays", func(j judgedQueue) { j.acknowledge("a", inflight.Reject); j.deliver("b", time.Hour) })
	f("OneLock", func(j judgedQueue) { j.deliver("b", time.Second) })
	f("OneLock", func(j judgedQueue) { j.acknowledge("b", inflight.Release); j.deliver("b", time.Second) })
	f("NoRecordLost", func(j judgedQueue) { j.acknowledge("a", inflight.Release); j.post() })
	f("NoRecordLost", func(j judgedQueue) { j.acknowledge("a", inflight.Reject) })
}
