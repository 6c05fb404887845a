package sim

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// stableBatch is a batch below the last stable offset. Consumers skip it if it is aborted.
type stableBatch struct {
	record.Batch
	aborted bool
}

// fetchStable reads for a consumer with read_committed, from a leader or a follower.
func (p *process) fetchStable(i int, from model.Offset) (batches []stableBatch, ok bool) {
	all, ok := p.fetch(i, from)
	if !ok {
		return nil, false
	}
	h := p.replicas[i]
	stable := h.log.producers.Unstable().LastStable(h.machine.HighWatermark())
	for _, b := range all {
		if b.NextOffset() > stable {
			break
		}
		batches = append(batches, stableBatch{b, h.log.aborted(b)})
	}
	return batches, true
}

// aborted reports whether a batch belongs to an aborted transaction, by its producer's next marker. The transaction
// index of package storage is not simulated.
func (l *partitionLog) aborted(b record.Batch) bool {
	if !b.Attributes().Transactional() || b.Attributes().Control() {
		return false
	}
	marker := markerOf(l.batches[l.at(b.NextOffset()):], b)
	return marker != nil && !isCommitMarker(marker)
}

// markerOf returns the first marker of b's producer among some batches, or nil.
func markerOf(batches []record.Batch, b record.Batch) record.Batch {
	for _, next := range batches {
		if next.Attributes().Control() && next.ProducerID() == b.ProducerID() {
			return next
		}
	}
	return nil
}

// isCommitMarker reports whether a control batch commits its transaction.
func isCommitMarker(marker record.Batch) bool {
	kind, _, err := record.ParseControl(recordsOf(marker)[0])
	return err == nil && kind == record.ControlCommit
}

// committedConsumer is a consumer with read_committed.
type committedConsumer struct {
	c         *cluster
	partition int
	offset    model.Offset
	from      int
	behind    bool // there may be more
}

func (r *committedConsumer) poll() {
	c, w := r.c, r.c.w
	if w.now >= c.plan.faultsEnd+recoveryMax {
		return
	}
	pause := w.between(20*time.Millisecond, 200*time.Millisecond)
	if r.behind {
		pause = 5 * time.Millisecond
	}
	w.after(pause, r.poll)
	w.after(c.net.latency(), func() {
		c.nodes[r.from].deliver(func(p *process) {
			batches, ok := p.fetchStable(r.partition, r.offset)
			if !ok || w.chance(0.1) {
				r.from = c.leaderKnownTo(w.rng.IntN(len(c.nodes)), r.partition)
			}
			if ok {
				r.offset = max(r.offset, p.replicas[r.partition].log.start)
			}
			r.behind = len(batches) > 0
			for _, b := range batches {
				c.checkers.Transactions.read(c.checkers, p.node.index, r.partition, b)
				r.offset = b.NextOffset()
			}
		})
	})
}
