package producers

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// MarkerInfo is what the sender of a transaction marker knows beyond the marker's batch.
type MarkerInfo struct {
	Txn TxnID // the transaction that ends; may be unknown
	// Raised is set if the producer epoch was bumped for this marker, and so is greater than that of the transaction
	// (KIP-890).
	Raised bool
	// Seen is 0 for a coordinator's marker. Any other sender sets it to the log end offset at which it inspected the
	// log. The marker then applies only to the transaction that was open at that point, and only if no batch was
	// added to it since.
	Seen model.Offset
	// OfSource is set if the marker ends a transaction of a mirror's source. It is not fenced by that cluster's coordinator
	// epochs.
	OfSource bool
}

// isOutdated reports whether the producer's transaction has ended or grown since the sender inspected it.
func (e MarkerInfo) isOutdated(p *producer) bool {
	return e.Seen > 0 && (p.txnFirst == model.NoOffset || p.txnFirst >= e.Seen ||
		p.windowLen > 0 && p.window[p.windowLen-1].lastOffset >= e.Seen)
}

// checkMarker checks a control batch of a known producer. It returns a result without a base offset if the marker is
// late: its transaction has already ended, and it must not end the one that is open now. A marker is late if
//
//   - its producer epoch is older than the producer's, or the same although it was raised for this
//     marker: then the marker is in the log already, or a later transaction is
//   - the coordinator's id of the open transaction is later than the marker's
//   - it is not from a coordinator, and the transaction has changed since the sender inspected it
func (t *Table) checkMarker(p *producer, b record.Batch, ending MarkerInfo, end model.Offset) (*Original, error) {
	m, isMarker, err := b.Marker()
	if err != nil || !isMarker {
		return nil, err
	}
	if m.CoordinatorEpoch < p.coordinatorEpoch && !ending.OfSource {
		return nil, fmt.Errorf("marker of coordinator epoch %d after %d: %w", m.CoordinatorEpoch, p.coordinatorEpoch, ErrCoordinatorFenced)
	}
	epoch := b.ProducerEpoch()
	current := epoch > p.epoch || epoch == p.epoch && !ending.Raised && !ending.Txn.Before(t.idOfOpen(p))
	if current && !ending.isOutdated(p) {
		return nil, nil
	}
	if p.marker != model.NoOffset {
		end = p.marker + 1
	}
	return &Original{model.NoOffset, end, model.NoTimestamp}, nil
}

// LostMarker returns an abort marker if a valid batch begins a transaction while the producer's previous one is still
// open here; otherwise nil. A coordinator lets a producer begin a transaction only after all partitions have the
// previous marker. So this partition had that marker and lost it, and nobody will send it again.
func (t *Table) LostMarker(b record.Batch, a *Append) record.Batch {
	if b.Attributes().Control() || !b.Attributes().Transactional() {
		return nil
	}
	p, known := t.get(b.ProducerID())
	if !known || p.txnFirst == model.NoOffset || p.continues(b) {
		return nil
	}
	return record.ControlBatch(record.Marker{
		Type: record.ControlAbort, Timestamp: a.Now, ProducerID: p.id, ProducerEpoch: p.epoch, CoordinatorEpoch: max(p.coordinatorEpoch, 0),
	})
}

// addMarker applies an end-transaction marker that is in the log. It returns the transaction if
// that was aborted.
func (t *Table) addMarker(b record.Batch, m record.Marker, now model.Timestamp) (aborted segment.TxnEntry, ok bool) {
	p := t.getOrCreate(b.ProducerID())
	p.setEpoch(b.ProducerEpoch())
	p.coordinatorEpoch, p.lastTimestamp, p.seen, p.marker = m.CoordinatorEpoch, b.MaxTimestamp(), now, b.LastOffset()
	first := p.txnFirst
	if first == model.NoOffset {
		return segment.TxnEntry{}, false
	}
	p.txnFirst = model.NoOffset
	t.endOpen(first, b.LastOffset())
	lastStable := b.NextOffset()
	if len(t.open) > 0 {
		lastStable = t.open[0].first
	}
	return segment.TxnEntry{Producer: p.id, First: first, Last: b.LastOffset(), LastStable: lastStable}, m.Type == record.ControlAbort
}
