package producers

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// openTxn is a transaction without an end marker.
type openTxn struct {
	first    model.Offset
	producer model.ProducerID
	id       TxnID           // the coordinator's id for this transaction; in memory only
	since    model.Timestamp // when this log got its first batch, or was opened
}

// endedTxn is a transaction whose marker is in the log, but may still be above the high watermark.
type endedTxn struct{ first, last model.Offset }

// Unstable has the transactions that hold back the last stable offset. Its list is shared with the Table,
// which appends to it and drops entries from its front, but never changes an entry.
type Unstable struct {
	open  model.Offset // where the oldest open transaction begins; NoOffset: none is open
	ended []endedTxn   // by last offset
}

// LastStable returns the offset below which every transaction has ended, with its marker below the
// high watermark.
func (u Unstable) LastStable(highWatermark model.Offset) model.Offset {
	lastStable := highWatermark
	if u.open != model.NoOffset {
		lastStable = min(lastStable, u.open)
	}
	for i := len(u.ended) - 1; i >= 0 && u.ended[i].last >= highWatermark; i-- {
		lastStable = min(lastStable, u.ended[i].first)
	}
	return lastStable
}

// Any reports whether a transaction may hold back the last stable offset.
func (u Unstable) Any() bool { return u.open != model.NoOffset || len(u.ended) > 0 }

// Unstable returns the transactions that hold back the last stable offset. The result may be read while the table changes.
func (t *Table) Unstable() Unstable {
	first, _ := t.FirstUnstable()
	return Unstable{first, t.ended}
}

// begin adds an open transaction.
func (t *Table) begin(p *producer, first model.Offset, now model.Timestamp) {
	p.txnFirst = first
	t.open = append(t.open, openTxn{first: first, producer: p.id, since: now})
}

// endOpen moves the transaction that begins at first to the ended ones.
func (t *Table) endOpen(first, last model.Offset) {
	t.open = slices.DeleteFunc(t.open, func(o openTxn) bool { return o.first == first })
	t.ended = append(t.ended, endedTxn{first, last})
}

// idOfOpen returns the coordinator's id for a producer's open transaction, or the zero TxnID.
func (t *Table) idOfOpen(p *producer) TxnID {
	for _, o := range t.open {
		if o.producer == p.id {
			return o.id
		}
	}
	return TxnID{}
}

// FirstUnstable returns where the oldest open transaction begins.
func (t *Table) FirstUnstable() (model.Offset, bool) {
	if len(t.open) == 0 {
		return model.NoOffset, false
	}
	return t.open[0].first, true
}

// DropEndedBelow removes transactions whose end marker is below a high watermark.
func (t *Table) DropEndedBelow(highWatermark model.Offset) {
	done := 0
	for done < len(t.ended) && t.ended[done].last < highWatermark {
		done++
	}
	t.ended = t.ended[done:]
	if len(t.ended) == 0 {
		t.ended = nil
	}
}

// OpenTxn is an open transaction.
type OpenTxn struct {
	Producer model.ProducerID
	Epoch    model.ProducerEpoch
	First    model.Offset // of its records here; may be below the log's start
	Last     model.Offset // of its records so far
	// Since is when this node got the transaction's first record, or opened the log.
	Since model.Timestamp
	// CoordinatorEpoch is that of the producer's last marker, or -1.
	CoordinatorEpoch int32
}

// OpenTransactions appends the open transactions to to, the oldest first.
func (t *Table) OpenTransactions(to []OpenTxn) []OpenTxn {
	for _, o := range t.open {
		p := t.byID[o.producer]
		last := o.first
		if p.windowLen > 0 {
			last = max(last, p.window[p.windowLen-1].lastOffset)
		}
		to = append(to, OpenTxn{
			Producer: p.id, Epoch: p.epoch, First: o.first, Last: last, Since: o.since, CoordinatorEpoch: p.coordinatorEpoch,
		})
	}
	return to
}
