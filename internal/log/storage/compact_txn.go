package storage

import (
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// cleanTxns tells the cleaner, while it reads batches in order, which of them belong to aborted
// transactions, and which end markers are no longer needed. It is like Kafka's
// CleanedTransactionMetadata.
type cleanTxns struct {
	upcoming  []segment.TxnEntry                // by first offset, descending: the next is the last
	aborted   map[model.ProducerID]*abortedSeen // open at this point, to be aborted
	committed map[model.ProducerID]bool         // open, and batches of it have been seen
}

type abortedSeen struct {
	segment.TxnEntry
	seen bool // a batch of it has been read
}

// newCleanTxns gets the aborted transactions of the range that will be read.
func newCleanTxns(list []segment.TxnEntry) *cleanTxns {
	sort.Slice(list, func(i, j int) bool { return list[i].First > list[j].First })
	return &cleanTxns{upcoming: list, aborted: map[model.ProducerID]*abortedSeen{}, committed: map[model.ProducerID]bool{}}
}

func (t *cleanTxns) reach(offset model.Offset) {
	for n := len(t.upcoming); n > 0 && t.upcoming[n-1].First <= offset; n-- {
		a := t.upcoming[n-1]
		t.aborted[a.Producer] = &abortedSeen{TxnEntry: a}
		t.upcoming = t.upcoming[:n-1]
	}
}

// data records a data batch, and reports whether it was aborted.
func (t *cleanTxns) data(b record.Batch) bool {
	t.reach(b.LastOffset())
	if !b.Attributes().Transactional() {
		return false
	}
	if a, ok := t.aborted[b.ProducerID()]; ok {
		a.seen = true
		return true
	}
	t.committed[b.ProducerID()] = true
	return false
}

// marker records a control batch. void is set if none of its transaction's batches are left in the log. If it aborts
// a transaction that still has batches, ended is the entry for the cleaned segment's transaction index.
func (t *cleanTxns) marker(b record.Batch) (unneeded bool, ended *segment.TxnEntry) {
	t.reach(b.LastOffset())
	m, ok, err := b.Marker()
	switch {
	case err != nil:
		return false, nil
	case !ok:
		return b.Count() == 0, nil // other control records stay
	case m.Type == record.ControlAbort:
		a, open := t.aborted[b.ProducerID()]
		delete(t.aborted, b.ProducerID())
		if open && a.seen {
			return false, &a.TxnEntry
		}
		return true, nil
	}
	open := t.committed[b.ProducerID()]
	delete(t.committed, b.ProducerID())
	return !open, nil
}
