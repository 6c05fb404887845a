package producers

import (
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// windowBatches is how many of a producer's latest batches are remembered, to answer a retry with the original
// offset. Clients have at most five in flight (KIP-98).
const windowBatches = 5

// SentBatch is a batch that a producer has in the log.
type SentBatch struct {
	lastSequence model.Sequence
	offsetDelta  int32 // records less one
	lastOffset   model.Offset
	timestamp    model.Timestamp
}

func (s SentBatch) baseOffset() model.Offset { return s.lastOffset - model.Offset(s.offsetDelta) }

// baseSequence counts back from the last sequence number, which may have wrapped around to 0.
func (s SentBatch) baseSequence() model.Sequence {
	n := int64(s.lastSequence) - int64(s.offsetDelta)
	if n < 0 {
		n += math.MaxInt32 + 1
	}
	return model.Sequence(n)
}

// producer is what the log knows about an idempotent or transactional producer.
type producer struct {
	id               model.ProducerID
	epoch            model.ProducerEpoch
	coordinatorEpoch int32           // of the last end marker; -1: none
	lastTimestamp    model.Timestamp // of the last batch or marker
	seen             model.Timestamp // by this node's clock: when it last got a batch of the producer, or loaded its state
	txnFirst         model.Offset    // of its open transaction; NoOffset: none
	// marker is the offset of the last transaction marker, and sameEpochMarker that of the last one whose epoch was not
	// bumped. Both are only in memory, and NoOffset if there is none.
	marker, sameEpochMarker model.Offset
	window                  [windowBatches]SentBatch
	windowLen               int // entries of window in use, oldest first
	// contiguous is how many records, counted back from the last one, are known to be in the log with consecutive
	// sequence numbers; at most contiguousMax.
	contiguous int64
	owner      *userAccount // who it counts for in the budget; nil: unknown
}

// contiguousMax is half of all sequence numbers, so that old ones differ from future ones.
const contiguousMax = 1 << 30

// AtOrBefore reports whether sequence number a is b or an earlier one. They wrap around, so 2,147,483,647 is before 0.
func AtOrBefore(a, b model.Sequence) bool { return (b-a)&math.MaxInt32 < contiguousMax }

func newProducer(id model.ProducerID) *producer {
	return &producer{id: id, epoch: model.NoProducerEpoch, coordinatorEpoch: -1,
		lastTimestamp: model.NoTimestamp, txnFirst: model.NoOffset, marker: model.NoOffset, sameEpochMarker: model.NoOffset}
}

func (p *producer) lastSequence() model.Sequence {
	if p.windowLen == 0 {
		return model.NoSequence
	}
	return p.window[p.windowLen-1].lastSequence
}

// duplicate finds the batch among the last five.
func (p *producer) duplicate(b record.Batch) (SentBatch, bool) {
	if b.ProducerEpoch() != p.epoch {
		return SentBatch{}, false
	}
	for _, s := range p.window[:p.windowLen] {
		if s.lastSequence == b.LastSequence() && s.baseSequence() == b.BaseSequence() {
			return s, true
		}
	}
	return SentBatch{}, false
}

// repeated reports whether the producer has used all sequence numbers of a batch, possibly before the window, where
// offsets are no longer known.
func (p *producer) repeated(b record.Batch) bool {
	if b.ProducerEpoch() != p.epoch || p.windowLen == 0 {
		return false
	}
	ago := (int64(p.lastSequence()) - int64(b.LastSequence())) & math.MaxInt32
	return ago+int64(b.LastOffsetDelta())+1 <= p.contiguous
}

// reusesSequence reports whether a transactional batch begins with a sequence number of a transaction that has ended. Such a batch
// is no retry that a client still waits for, and must not be acknowledged as a duplicate.
//
// When librdkafka aborts, it drops the batches that wait for a retry, and gives their sequence numbers to the next transaction. If
// the first attempt had reached the log, that transaction would commit without its records. The reuse is not recognized once the
// open transaction has more batches than the window holds.
func (p *producer) reusesSequence(b record.Batch) bool {
	if !b.Attributes().Transactional() || !p.repeated(b) {
		return false
	}
	for _, s := range p.window[:p.windowLen] {
		if s.baseOffset() == p.txnFirst {
			earlierBy := (int64(s.baseSequence()) - int64(b.BaseSequence())) & math.MaxInt32
			return earlierBy > 0 && earlierBy <= contiguousMax
		}
	}
	return p.txnFirst == model.NoOffset
}

// check checks a client's batch against the producer's epoch and sequence, by Kafka's rules. A
// producer that is unknown, or whose records are all gone, may go on with any sequence number
// (KIP-360). A new epoch begins with 0.
func (p *producer) check(b record.Batch) error {
	epoch, first := b.ProducerEpoch(), b.BaseSequence()
	if err := p.checkEpoch(b); err != nil {
		return err
	}
	switch {
	case p.epoch == model.NoProducerEpoch:
		return nil
	case epoch > p.epoch:
		if first != 0 {
			return fmt.Errorf("producer %d starts epoch %d at sequence %d: %w", p.id, epoch, first, ErrOutOfOrderSequence)
		}
		return nil
	}
	last := p.lastSequence()
	if first == nextSequence(last) {
		return nil
	}
	return fmt.Errorf("producer %d sent sequence %d after %d: %w", p.id, first, last, ErrOutOfOrderSequence)
}

// nextSequence returns the sequence number after s, which wraps around to 0.
func nextSequence(s model.Sequence) model.Sequence {
	if s == math.MaxInt32 {
		return 0
	}
	return s + 1
}

func (p *producer) checkEpoch(b record.Batch) error {
	if b.ProducerEpoch() < p.epoch {
		return fmt.Errorf("producer %d has epoch %d and sent with %d: %w", p.id, p.epoch, b.ProducerEpoch(), ErrProducerFenced)
	}
	return nil
}

// setEpoch begins a new epoch. Its sequence numbers start again, so the old window is void.
func (p *producer) setEpoch(epoch model.ProducerEpoch) {
	if epoch != p.epoch {
		p.epoch, p.windowLen, p.contiguous = epoch, 0, 0
	}
}

// remember adds a batch to the window.
func (p *producer) remember(epoch model.ProducerEpoch, s SentBatch) {
	p.setEpoch(epoch)
	if p.windowLen == 0 || s.baseSequence() != nextSequence(p.lastSequence()) {
		p.contiguous = 0
	}
	p.contiguous = min(p.contiguous+int64(s.offsetDelta)+1, contiguousMax)
	if p.windowLen == windowBatches {
		copy(p.window[:], p.window[1:])
		p.windowLen--
	}
	p.window[p.windowLen] = s
	p.windowLen++
	p.lastTimestamp = s.timestamp
}
