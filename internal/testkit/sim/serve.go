package sim

import (
	"errors"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// produceError is the error code of a produce response.
type produceError uint8

const (
	errNone produceError = iota
	errNotLeader
	errNotEnoughReplicas
	errOutOfOrder
	errFenced
	// errUnverified means that the batch would begin a transaction, which the coordinator has to verify first.
	errUnverified
	// errNotInTransaction means that the coordinator does not have the partition in the producer's transaction.
	errNotInTransaction
)

type produceAnswer struct {
	base model.Offset
	err  produceError
	// leader is the current leader as far as the broker knows (KIP-951), or NoNode.
	leader model.NodeID
	token  producers.Token // with errUnverified
}

// leaseGrace is how long after its lease has expired a broker still accepts batches. It acknowledges them if the lease
// is renewed.
const leaseGrace = 950 * time.Millisecond

// produce handles a client's batch, and answers once it is committed or has failed. v is set on the second attempt of a
// batch that begins a transaction.
func (p *process) produce(i int, b record.Batch, v producers.Verified, answer func(produceAnswer)) {
	h := p.replicas[i]
	epoch, leads := p.accepts(h)
	if !leads {
		hint := model.NoNode
		if topic := p.image.Topics.ByName(p.c.topics[i]); topic != nil {
			hint = topic.Partitions[0].Leader
		}
		answer(produceAnswer{err: errNotLeader, leader: hint})
		return
	}
	acknowledge := func(base model.Offset) func(bool) {
		return func(committed bool) {
			if committed {
				answer(produceAnswer{base: base})
			} else {
				answer(produceAnswer{err: errNotLeader, leader: model.NoNode})
			}
		}
	}
	as := storage.Append{LeaderEpoch: epoch, Verified: v}
	sent, err := h.log.producers.Check(b, &as, h.log.EndOffset())
	switch {
	case err != nil:
		answer(refusalOf(err))
		return
	case sent != nil:
		p.await(h, sent.End, acknowledge(sent.Base))
		return
	case lacksReplicas(h.machine.View()):
		answer(produceAnswer{err: errNotEnoughReplicas})
		return
	}
	p.write(i, h, b, as, acknowledge(h.log.EndOffset()))
}

// lacksReplicas reports whether a leader refuses acks=all.
func lacksReplicas(v *replica.View) bool { return len(v.ISR()) < v.MinInsync || v.LacksSecondRack() }

// refusalOf maps an error of the producer state to a produce response.
func refusalOf(err error) produceAnswer {
	unverified, ok := errors.AsType[*producers.UnverifiedError](err)
	switch {
	case ok:
		return produceAnswer{err: errUnverified, token: unverified.Token}
	case errors.Is(err, producers.ErrProducerFenced):
		return produceAnswer{err: errFenced}
	}
	return produceAnswer{err: errOutOfOrder}
}

// accepts reports whether this node takes batches for a replica, and in which epoch.
func (p *process) accepts(h *hostedReplica) (model.LeaderEpoch, bool) {
	if h == nil {
		return model.NoLeaderEpoch, false
	}
	epoch, leads := h.machine.Leads()
	return epoch, leads && p.lease.Lapsed(p.clock(), p.backedUntil(h)) < leaseGrace
}

// write appends a batch as the leader, and tells done whether it was committed. ok is false if the process has died.
func (p *process) write(i int, h *hostedReplica, b record.Batch, as storage.Append, done func(committed bool)) (end model.Offset, ok bool) {
	if p.node.disk.full {
		p.failDisk("disk full")
		return 0, false
	}
	p.crashPoint()
	if p.dead {
		return 0, false
	}
	end = h.log.appendLeader(b, as).NextOffset()
	p.await(h, end, done)
	p.c.ambush(onAppend, p.node, i)
	p.appended(i, h)
	p.performEffects(i)
	return end, !p.dead
}

// fetch reads for a consumer, from a leader or a follower (KIP-392).
func (p *process) fetch(i int, from model.Offset) (batches []record.Batch, ok bool) {
	h := p.replicas[i]
	if h == nil || !p.mayServe(h, "serves a read") {
		return nil, false
	}
	hw := h.machine.HighWatermark()
	for _, b := range h.log.from(from, 10) {
		if b.NextOffset() > hw {
			break
		}
		if b.CheckCRC() != nil {
			p.corruptionFound()
			return nil, false
		}
		batches = append(batches, b)
	}
	return batches, true
}
