package record

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Aborted is an aborted transaction as a Fetch response lists it.
type Aborted struct {
	ProducerID  model.ProducerID
	FirstOffset model.Offset
}

// CommittedFilter picks the batches of one read that a consumer receives under read_committed. An aborted transaction
// lasts from its first offset to its producer's next control batch, which need not be read for that. The filter allocates
// nothing. The zero value knows no aborted transactions.
type CommittedFilter struct {
	aborted []Aborted // by producer, then by first offset
}

// endedTransaction replaces the first offset of a transaction whose marker has passed. That keeps the list in order.
const endedTransaction model.Offset = math.MinInt64

// NewCommittedFilter returns the filter for a read with these aborted transactions, in any order. It overwrites the list.
func NewCommittedFilter(aborted []Aborted) CommittedFilter {
	slices.SortFunc(aborted, compareAborted)
	return CommittedFilter{aborted}
}

func compareAborted(a, b Aborted) int {
	return cmp.Or(cmp.Compare(a.ProducerID, b.ProducerID), cmp.Compare(a.FirstOffset, b.FirstOffset))
}

// Admits reports whether a batch is neither a control batch nor part of an aborted transaction. It has to be called
// for every batch of the read, in order.
func (f *CommittedFilter) Admits(b Batch) bool {
	here := Aborted{b.ProducerID(), b.LastOffset()}
	// last is the producer's last transaction that has begun by now, if it has any.
	last := sort.Search(len(f.aborted), func(i int) bool { return compareAborted(f.aborted[i], here) > 0 }) - 1
	isOpen := func(i int) bool {
		return i >= 0 && f.aborted[i].ProducerID == here.ProducerID && f.aborted[i].FirstOffset != endedTransaction
	}
	if !b.Attributes().Control() {
		return !b.Attributes().Transactional() || !isOpen(last)
	}
	for i := last; isOpen(i); i-- {
		f.aborted[i].FirstOffset = endedTransaction
	}
	return false
}

// Transaction is what a producer has written to a log since its last marker: so many Records within the offsets [First, End).
type Transaction struct {
	First, End model.Offset
	Records    int64
}

// OpenTransactions follows the transactions in a log's batches, by their markers alone.
type OpenTransactions map[model.ProducerID]Transaction

// Add takes the next batch. If that is a marker, it returns the transaction that has ended, which may be empty.
func (o OpenTransactions) Add(b Batch) (ended Transaction) {
	t, open := o[b.ProducerID()]
	if b.Attributes().Control() {
		delete(o, b.ProducerID())
		return t
	}
	if !open {
		t.First = b.BaseOffset()
	}
	if b.Attributes().Transactional() {
		o[b.ProducerID()] = Transaction{t.First, b.NextOffset(), t.Records + int64(b.Count())}
	}
	return Transaction{}
}

// Has reports whether a batch that was added belongs to one of the transactions.
func (o OpenTransactions) Has(b Batch) bool {
	t, open := o[b.ProducerID()]
	return open && b.BaseOffset() >= t.First
}
