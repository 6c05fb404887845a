package producers

import (
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// Table has the state of all producers of one partition as of an offset, usually the log's end. It is not safe for
// concurrent use.
type Table struct {
	byID  map[model.ProducerID]*producer
	open  []openTxn  // by first offset
	ended []endedTxn // by last offset
	// expiredMarker is the greatest sameEpochMarker of producers that have expired.
	expiredMarker model.Offset
	// awaitedRetries has, for each unknown producer, the oldest batch that checkUnknownProducer has refused.
	awaitedRetries map[model.ProducerID]record.Producer
	awaitedLast    model.Timestamp // when one was last added

	// budget counts the states as those of partition tp. It is nil except in the table of an open log.
	budget *Budget
	tp     model.TopicPartition
	// peak is the most states that byID has had, and fewest the least since ExpireIfDoubled last looked at them.
	peak, fewest int
}

// NewTable returns the table of an empty log.
func NewTable() *Table {
	return &Table{expiredMarker: model.NoOffset}
}

// get returns a producer's state, which must not be changed.
func (t *Table) get(id model.ProducerID) (*producer, bool) {
	p, ok := t.byID[id]
	return p, ok
}

// Len returns how many producers the table knows.
func (t *Table) Len() int { return len(t.byID) }

func (t *Table) put(p *producer) {
	if t.byID == nil { // most partitions never see an idempotent producer
		t.byID = make(map[model.ProducerID]*producer)
	}
	t.byID[p.id] = p
	t.peak = max(t.peak, len(t.byID))
	t.budget.count(t.tp, p)
}

// remove forgets a producer that has no open transaction.
func (t *Table) remove(p *producer) {
	t.expiredMarker = max(t.expiredMarker, p.sameEpochMarker)
	delete(t.byID, p.id)
	t.budget.release(t.tp, p)
}

// getOrCreate returns a producer's state, and creates it if there is none.
func (t *Table) getOrCreate(id model.ProducerID) *producer {
	if p, ok := t.byID[id]; ok {
		return p
	}
	p := newProducer(id)
	t.put(p)
	return p
}

// Apply applies a batch in the log to the producers' state, after an append and again in recovery. It returns the
// transaction that the batch has aborted, if any. now is the broker's clock.
func (t *Table) Apply(b record.Batch, now model.Timestamp) (aborted segment.TxnEntry, ok bool) {
	switch {
	case b.ProducerID() == model.NoProducerID:
		return segment.TxnEntry{}, false
	case !b.Attributes().Control():
		t.addData(b, now)
		return segment.TxnEntry{}, false
	}
	m, isMarker, err := b.Marker()
	if err != nil || !isMarker { // the append has ruled out errors; older files may hold other control records
		return segment.TxnEntry{}, false
	}
	return t.addMarker(b, m, now)
}

// addData applies a data batch that is in the log. now is the broker's clock.
func (t *Table) addData(b record.Batch, now model.Timestamp) {
	if b.ProducerID() == model.NoProducerID {
		return
	}
	p := t.getOrCreate(b.ProducerID())
	p.seen = now
	if b.BaseSequence() == model.NoSequence { // a group coordinator's, in a client's transaction
		p.setEpoch(b.ProducerEpoch())
		p.lastTimestamp = b.MaxTimestamp()
	} else {
		p.remember(b.ProducerEpoch(), SentBatch{
			lastSequence: b.LastSequence(), offsetDelta: b.LastOffsetDelta(),
			lastOffset: b.LastOffset(), timestamp: b.MaxTimestamp(),
		})
	}
	if b.Attributes().Transactional() && p.txnFirst == model.NoOffset {
		t.begin(p, b.BaseOffset(), now)
	}
}

// State describes a producer (DescribeProducers).
type State struct {
	ProducerID       model.ProducerID
	ProducerEpoch    model.ProducerEpoch
	LastSequence     model.Sequence
	LastTimestamp    model.Timestamp
	CoordinatorEpoch int32        // of the last marker; -1: none
	TxnStartOffset   model.Offset // of its open transaction; NoOffset: none
}

// Describe lists the producers by id.
func (t *Table) Describe() []State {
	list := make([]State, 0, len(t.byID))
	for _, p := range t.byID {
		list = append(list, State{
			ProducerID: p.id, ProducerEpoch: p.epoch, LastSequence: p.lastSequence(),
			LastTimestamp: p.lastTimestamp, CoordinatorEpoch: p.coordinatorEpoch, TxnStartOffset: p.txnFirst,
		})
	}
	sort.Slice(list, func(i, j int) bool { return list[i].ProducerID < list[j].ProducerID })
	return list
}
