package sim

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// The backoff and timeout of transaction/service.Coordinator, scaled to a run.
const (
	markerBackoffMin = 10 * time.Millisecond
	markerBackoffMax = 500 * time.Millisecond
	markerTimeout    = time.Second
)

// markerDelivery sends a transaction's markers as transaction/service.Coordinator does: until all partitions have theirs, or
// another coordinator has taken over.
type markerDelivery struct {
	s       *shard[*transaction.Transactions]
	markers transaction.Markers
	left    []int // partitions without a marker yet
	pause   time.Duration
}

func deliverMarkers(s *shard[*transaction.Transactions], m transaction.Markers) {
	d := &markerDelivery{s: s, markers: m, pause: markerBackoffMin}
	for _, name := range m.Partitions {
		d.left = append(d.left, s.p.c.partitionOf(name.Topic))
	}
	s.p.w.note(s.p.node.index, outcomeWord(m.Commit)+" of "+m.ID+" is decided: producer %d, epoch %d",
		int64(m.Producer.ID), int64(m.Producer.Epoch))
	s.p.c.ambush(onDecided, s.p.node, s.p.c.txnLog)
	d.send()
}

func outcomeWord(commit bool) string {
	if commit {
		return "commit"
	}
	return "abort"
}

// send sends the remaining markers to the partitions' leaders.
func (d *markerDelivery) send() {
	p := d.s.p
	byLeader := make([][]markerTarget, len(p.c.nodes))
	waits := 0
	for _, i := range d.left {
		part := &p.image.Topics.ByName(p.c.topics[i]).Partitions[0]
		if part.Leader == model.NoNode {
			continue
		}
		if len(byLeader[part.Leader]) == 0 {
			waits++
		}
		byLeader[part.Leader] = append(byLeader[part.Leader], markerTarget{i, part.LeaderEpoch})
	}
	if waits == 0 {
		d.retryOrFinish()
		return
	}
	for leader, partitions := range byLeader {
		if len(partitions) == 0 {
			continue
		}
		request(p, leader, markerTimeout, func(dst *process, answer func([]int)) {
			dst.writeMarkers(d.markers, partitions, answer)
		}, func(written []int, _ bool) {
			d.left = slices.DeleteFunc(d.left, func(i int) bool { return slices.Contains(written, i) })
			waits--
			if waits == 0 {
				d.retryOrFinish()
			}
		})
	}
}

// retryOrFinish sends the remaining markers after a backoff, or tells the state machine that all are written.
func (d *markerDelivery) retryOrFinish() {
	s := d.s
	if len(d.left) == 0 {
		s.notify(func(m *transaction.Transactions, now time.Time) coordinator.Outcome {
			return m.MarkersWritten(now, d.markers)
		})
		return
	}
	if s.p.image.Topics.ByName(s.p.c.topics[s.p.c.txnLog]).Partitions[0].LeaderEpoch > s.epoch {
		return
	}
	s.p.w.schedule(d.pause, s.p, d.send)
	d.pause = min(2*d.pause, markerBackoffMax)
}

// markerTarget is a partition and the leader epoch in which its marker must be written.
type markerTarget struct {
	partition int
	epoch     model.LeaderEpoch
}

// writeMarkers writes markers to partitions that this node leads, and answers with those whose marker is committed.
func (p *process) writeMarkers(m transaction.Markers, to []markerTarget, answer func(written []int)) {
	var written []int
	left := len(to)
	for _, led := range to {
		p.writeMarker(m, led, func(ok bool) {
			if ok {
				written = append(written, led.partition)
			}
			left--
			if left == 0 {
				answer(written)
			}
		})
		if p.dead {
			return
		}
	}
}

func (p *process) writeMarker(m transaction.Markers, to markerTarget, done func(written bool)) {
	if to.partition == p.c.offsets {
		p.groups.endTransaction(m, to, done)
		return
	}
	p.appendMarker(m, to, done)
}

// appendMarker appends a marker unless it is stale or refused. done is told whether the partition has it committed.
func (p *process) appendMarker(m transaction.Markers, to markerTarget, done func(written bool)) (end model.Offset, written bool) {
	h := p.replicas[to.partition]
	epoch, accepts := p.accepts(h)
	if !accepts || epoch != to.epoch || lacksReplicas(h.machine.View()) {
		done(false)
		return 0, false
	}
	kind := record.ControlAbort
	if m.Commit {
		kind = record.ControlCommit
	}
	b := record.ControlBatch(record.Marker{
		Type: kind, Timestamp: model.TimestampOf(p.clock()), ProducerID: m.Producer.ID, ProducerEpoch: m.Producer.Epoch,
		CoordinatorEpoch: m.Txn.CoordinatorEpoch,
	})
	as := storage.Append{LeaderEpoch: epoch, Origin: producers.FromCoordinator, Marker: producers.MarkerInfo{Txn: m.Txn, Raised: m.Raised}}
	before, err := h.log.producers.Check(b, &as, h.log.EndOffset())
	switch {
	case err != nil:
		done(false)
	case before != nil: // stale: the transaction has already ended
		p.await(h, before.End, done)
	default:
		p.w.note(p.node.index, "partition %d: "+outcomeWord(m.Commit)+" of producer %d, epoch %d, at %d",
			int64(to.partition), int64(m.Producer.ID), int64(m.Producer.Epoch), int64(h.log.EndOffset()))
		end, written = p.write(to.partition, h, b, as, done)
		p.c.ambush(onMarker, p.node, to.partition)
	}
	return end, written
}
