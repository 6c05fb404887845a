package storage

import (
	"fmt"
	"math"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// windowBatches is how many of a producer's latest batches are remembered, to answer a retry with the original
// offset. Clients have at most five in flight (KIP-98).
const windowBatches = 5

// sentBatch is a batch that a producer has in the log.
type sentBatch struct {
	lastSequence model.Sequence
	offsetDelta  int32 // records less one
	lastOffset   model.Offset
	timestamp    model.Timestamp
}

func (s sentBatch) baseOffset() model.Offset { return s.lastOffset - model.Offset(s.offsetDelta) }

// baseSequence counts back from the last sequence number, which may have wrapped around to 0.
func (s sentBatch) baseSequence() model.Sequence {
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
	window                  [windowBatches]sentBatch
	windowLen               int // entries of window in use, oldest first
	// contiguous is how many records, counted back from the last one, are known to be in the log with consecutive
	// sequence numbers; at most contiguousMax.
	contiguous int64
	owner      *userAccount // who it counts for in the budget; nil: unknown
}

// contiguousMax is half of all sequence numbers, so that old ones differ from future ones.
const contiguousMax = 1 << 30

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
func (p *producer) duplicate(b record.Batch) (sentBatch, bool) {
	if b.ProducerEpoch() != p.epoch {
		return sentBatch{}, false
	}
	for _, s := range p.window[:p.windowLen] {
		if s.lastSequence == b.LastSequence() && s.baseSequence() == b.BaseSequence() {
			return s, true
		}
	}
	return sentBatch{}, false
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
func (p *producer) remember(epoch model.ProducerEpoch, s sentBatch) {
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

// producerTable has the state of all producers as of the log's end. It is pure: it uses no file
// and no clock. Log.write guards it.
type producerTable struct {
	byID  map[model.ProducerID]*producer
	open  []openTxn  // by first offset
	ended []endedTxn // by last offset
	// expiredMarker is the greatest sameEpochMarker of producers that have expired.
	expiredMarker model.Offset
	// awaitedRetries has, for each unknown producer, the oldest batch that checkUnknownProducer has refused.
	awaitedRetries map[model.ProducerID]record.Producer
	awaitedLast    model.Timestamp // when one was last added

	// budget counts the states as those of partition tp. It is nil except in the table of an open log.
	budget *ProducerBudget
	tp     model.TopicPartition
	// peak is the most states that byID has had, and fewest the least since expireIfDoubled last looked at them.
	peak, fewest int
}

func newProducerTable() *producerTable {
	return &producerTable{expiredMarker: model.NoOffset}
}

// get returns a producer's state, which must not be changed.
func (t *producerTable) get(id model.ProducerID) (*producer, bool) {
	p, ok := t.byID[id]
	return p, ok
}

func (t *producerTable) put(p *producer) {
	if t.byID == nil { // most partitions never see an idempotent producer
		t.byID = make(map[model.ProducerID]*producer)
	}
	t.byID[p.id] = p
	t.peak = max(t.peak, len(t.byID))
	t.budget.count(t.tp, p)
}

// remove forgets a producer that has no open transaction.
func (t *producerTable) remove(p *producer) {
	t.expiredMarker = max(t.expiredMarker, p.sameEpochMarker)
	delete(t.byID, p.id)
	t.budget.release(t.tp, p)
}

// getOrCreate returns a producer's state, and creates it if there is none.
func (t *producerTable) getOrCreate(id model.ProducerID) *producer {
	if p, ok := t.byID[id]; ok {
		return p
	}
	p := newProducer(id)
	t.put(p)
	return p
}

// addData applies a data batch that is in the log. now is the broker's clock.
func (t *producerTable) addData(b record.Batch, now model.Timestamp) {
	if b.ProducerID() == model.NoProducerID {
		return
	}
	p := t.getOrCreate(b.ProducerID())
	p.seen = now
	if b.BaseSequence() == model.NoSequence { // a group coordinator's, in a client's transaction
		p.setEpoch(b.ProducerEpoch())
		p.lastTimestamp = b.MaxTimestamp()
	} else {
		p.remember(b.ProducerEpoch(), sentBatch{
			lastSequence: b.LastSequence(), offsetDelta: b.LastOffsetDelta(),
			lastOffset: b.LastOffset(), timestamp: b.MaxTimestamp(),
		})
	}
	if b.Attributes().Transactional() && p.txnFirst == model.NoOffset {
		t.begin(p, b.BaseOffset(), now)
	}
}

// describe lists the producers by id.
func (t *producerTable) describe() []ProducerState {
	list := make([]ProducerState, 0, len(t.byID))
	for _, p := range t.byID {
		list = append(list, ProducerState{
			ProducerID: p.id, ProducerEpoch: p.epoch, LastSequence: p.lastSequence(),
			LastTimestamp: p.lastTimestamp, CoordinatorEpoch: p.coordinatorEpoch, TxnStartOffset: p.txnFirst,
		})
	}
	sort.Slice(list, func(i, j int) bool { return list[i].ProducerID < list[j].ProducerID })
	return list
}
