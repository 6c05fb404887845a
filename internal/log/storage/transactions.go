package storage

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

// unstableTxns has the transactions that hold back the last stable offset. Its list is shared with the producerTable,
// which appends to it and drops entries from its front, but never changes an entry.
type unstableTxns struct {
	open  model.Offset // where the oldest open transaction begins; NoOffset: none is open
	ended []endedTxn   // by last offset
}

// lastStable returns the offset below which every transaction has ended, with its marker below the
// high watermark.
func (u *unstableTxns) lastStable(highWatermark model.Offset) model.Offset {
	lastStable := highWatermark
	if u.open != model.NoOffset {
		lastStable = min(lastStable, u.open)
	}
	for i := len(u.ended) - 1; i >= 0 && u.ended[i].last >= highWatermark; i-- {
		lastStable = min(lastStable, u.ended[i].first)
	}
	return lastStable
}

func (t *producerTable) unstable() unstableTxns {
	first, _ := t.firstUnstable()
	return unstableTxns{first, t.ended}
}

// begin adds an open transaction.
func (t *producerTable) begin(p *producer, first model.Offset, now model.Timestamp) {
	p.txnFirst = first
	t.open = append(t.open, openTxn{first: first, producer: p.id, since: now})
}

// endOpen moves the transaction that begins at first to the ended ones.
func (t *producerTable) endOpen(first, last model.Offset) {
	t.open = slices.DeleteFunc(t.open, func(o openTxn) bool { return o.first == first })
	t.ended = append(t.ended, endedTxn{first, last})
}

// idOfOpen returns the coordinator's id for a producer's open transaction, or the zero TxnID.
func (t *producerTable) idOfOpen(p *producer) TxnID {
	for _, o := range t.open {
		if o.producer == p.id {
			return o.id
		}
	}
	return TxnID{}
}

// firstUnstable returns where the oldest open transaction begins.
func (t *producerTable) firstUnstable() (model.Offset, bool) {
	if len(t.open) == 0 {
		return model.NoOffset, false
	}
	return t.open[0].first, true
}

// dropEndedBelow removes transactions whose end marker is below a high watermark.
func (t *producerTable) dropEndedBelow(highWatermark model.Offset) {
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

// OpenTransactions appends the open transactions to to, the oldest first. Without any it costs
// nothing.
func (l *Log) OpenTransactions(to []OpenTxn) []OpenTxn {
	if !l.transactional.Load() {
		return to
	}
	l.write.Lock()
	defer l.write.Unlock()
	t := l.write.producers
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

// LastStableOffset returns how far a read_committed consumer may read: up to the high watermark,
// or to the start of the oldest transaction that is open or whose end marker is not below the
// high watermark.
func (l *Log) LastStableOffset(highWatermark model.Offset) model.Offset {
	if !l.transactional.Load() {
		return highWatermark
	}
	l.mu.RLock()
	u := l.unstable
	l.mu.RUnlock()
	if int64(highWatermark) > l.committedTo.Load() {
		l.committedTo.Store(int64(highWatermark))
	}
	return u.lastStable(highWatermark)
}

// takeProducers takes over the producer state of the log that this one is a copy of, including what is only in
// memory. The caller holds the old log's locks.
func (l *Log) takeProducers(from *Log) {
	l.write.Lock()
	defer l.write.Unlock()
	l.write.producers.releaseAll()
	taken := *from.write.producers
	l.write.producers, from.write.producers.budget = &taken, nil
	l.committedTo.Store(from.committedTo.Load())
	l.noteTransactions()
}

// noteTransactions publishes a change of the open and ended transactions to readers. It takes no lock if the log has
// none. The caller holds write.
func (l *Log) noteTransactions() {
	t := l.write.producers
	t.dropEndedBelow(model.Offset(l.committedTo.Load()))
	some := len(t.open)+len(t.ended) > 0
	if !some && !l.transactional.Load() {
		return
	}
	l.mu.Lock()
	l.unstable = t.unstable()
	l.mu.Unlock()
	l.transactional.Store(some)
}
