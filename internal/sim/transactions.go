package sim

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// fate is what became of a transaction, or of its share in a partition.
type fate uint8

const (
	open fate = iota
	committed
	aborted
)

func (f fate) String() string { return [...]string{"open", "committed", "aborted"}[f] }

func fateOf(commit bool) fate {
	if commit {
		return committed
	}
	return aborted
}

// txn is a transaction as its client has written it, and what became of it.
type txn struct {
	number int
	client *transactor
	asked  bool // for its commit
	told   fate // to the client
	shares []txnShare
}

// txnShare is what a partition has of a transaction.
type txnShare struct {
	sent, held int // batches
	fate       fate
	// late: there is more of it after its abort, which is to be aborted, too. An old client's request
	// that was delayed may begin a transaction, which only its timeout ends, for a delayed batch.
	late bool
}

// transactionsHold: what the ledgers have of transactions, and what clients are told and read, is
// whole transactions or nothing.
type transactionsHold struct {
	all     []*txn
	batches map[batchKey]*txn
	// open are the transactions with a share that has no marker yet.
	open map[producerIn][]*txn
	// clients are those who have been a producer in an epoch.
	clients map[transaction.Producer]*transactor
}

type batchKey struct {
	partition int
	sequenceKey
}

type producerIn struct {
	partition int
	producer  model.ProducerID
}

func newTransactionsHold() transactionsHold {
	return transactionsHold{
		batches: map[batchKey]*txn{}, open: map[producerIn][]*txn{}, clients: map[transaction.Producer]*transactor{},
	}
}

func (h *transactionsHold) begin(t *transactor) *txn {
	w := &txn{number: len(h.all) + 1, client: t, shares: make([]txnShare, len(t.c.topics))}
	h.all = append(h.all, w)
	return w
}

func (h *transactionsHold) sends(w *txn, partition int, b record.Batch) {
	w.shares[partition].sent++
	h.batches[batchKey{partition, keyOfSequence(b)}] = w
}

// commitsOffset: the client's position is to be part of the transaction. It is the transaction's
// number.
func (h *transactionsHold) commitsOffset(w *txn, partition int) { w.shares[partition].sent = 1 }

// of is the transaction that a batch is part of.
func (h *transactionsHold) of(partition int, b record.Batch) *txn {
	if w := h.batches[batchKey{partition, keyOfSequence(b)}]; w != nil {
		return w
	}
	v := kmsg.NewOffsetCommitValue()
	if err := v.ReadFrom(recordsOf(b)[0].Value); err != nil {
		panic(err)
	}
	return h.all[v.Offset-1]
}

// goesOnFrom: a client that has just initialised its id reads its position: that of the last
// transaction which was committed with one.
func (h *transactionsHold) goesOnFrom(k *checkers, t *transactor, at int64) {
	if t.c.transactions.clients[t.index] != t {
		return // another one may have gone on already
	}
	want := int64(-1)
	for _, w := range h.all {
		if w.client.id == t.id && w.shares[t.c.offsets].fate == committed {
			want = int64(w.number)
		}
	}
	if at != want {
		k.fail("OffsetsInTransactions", "client of %s goes on from %d, and the last transaction that was committed with a position is %d", t.id, at, want)
	}
}

// oneClient: no two clients are a producer in the same epoch.
func (h *transactionsHold) oneClient(k *checkers, t *transactor, p transaction.Producer) {
	if other := h.clients[p]; other != nil && other != t {
		k.fail("OneProducerAnEpoch", "two clients of %s are producer %d in epoch %d", t.id, p.ID, p.Epoch)
	}
	h.clients[p] = t
}

// committed: a batch is in the ledger.
func (h *transactionsHold) committed(k *checkers, partition int, b record.Batch) {
	if !b.Attributes().Transactional() {
		return
	}
	in := producerIn{partition, b.ProducerID()}
	if b.Attributes().Control() {
		if len(h.open[in]) > 1 {
			k.fail("NoTornTransaction", "partition %d: one marker ends transactions %d and %d", partition, h.open[in][0].number, h.open[in][1].number)
			return
		}
		for _, w := range h.open[in] {
			h.ends(k, w, partition, fateOf(commits(b)))
		}
		delete(h.open, in)
		return
	}
	w := h.of(partition, b)
	s := &w.shares[partition]
	if s.fate == committed {
		k.fail("NoTornTransaction", "partition %d: %s is of transaction %d, which is %s there", partition, describe(b), w.number, s.fate)
		return
	}
	s.late = s.fate == aborted
	if partition != k.c.offsets || s.held == 0 { // a position may be committed again
		s.held++
	}
	if !slices.Contains(h.open[in], w) {
		h.open[in] = append(h.open[in], w)
	}
}

// ends: a partition has a marker for its share.
func (h *transactionsHold) ends(k *checkers, w *txn, partition int, f fate) {
	s := &w.shares[partition]
	late := s.late
	s.fate, s.late = f, false
	switch {
	case late && f == committed:
		k.fail("NoTornTransaction", "partition %d: transaction %d is aborted, and then committed", partition, w.number)
	case f == committed && !w.asked:
		k.fail("OutcomesHold", "partition %d: transaction %d is committed, and nobody has asked for that", partition, w.number)
	case w.told != open && w.told != f:
		k.fail("OutcomesHold", "partition %d: transaction %d is %s, and its client was told that it is %s", partition, w.number, f, w.told)
	case f == committed && s.held != s.sent:
		k.fail("NoTornTransaction", "partition %d: transaction %d is committed with %d batches of %d", partition, w.number, s.held, s.sent)
	}
	for other := range w.shares {
		if o := w.shares[other].fate; o != open && o != f {
			k.fail("NoTornTransaction", "transaction %d is %s in partition %d and %s in partition %d", w.number, f, partition, o, other)
		}
	}
}

// told: the client hears what became of its transaction.
func (h *transactionsHold) told(k *checkers, w *txn, commit bool) {
	w.told = fateOf(commit)
	for partition, s := range w.shares {
		if s.fate != open && s.fate != w.told {
			k.fail("OutcomesHold", "client of %s is told that transaction %d is %s, and it is %s in partition %d", w.client.id, w.number, w.told, s.fate, partition)
		}
	}
	if commit {
		k.c.stats.Committed++
	} else {
		k.c.stats.Aborted++
	}
}

// read: a consumer with read_committed was given a batch, or has left it out as aborted.
func (h *transactionsHold) read(k *checkers, node, partition int, b stableBatch) {
	if !b.Attributes().Transactional() || b.Attributes().Control() {
		return
	}
	w := h.of(partition, b.Batch)
	if f := w.shares[partition].fate; f != fateOf(!b.aborted) {
		k.fail("ReadsWholeTransactions", "node %d gives %s of partition %d as %s, and transaction %d is %s there", node, describe(b.Batch), partition, fateOf(!b.aborted), w.number, f)
	}
}

// ended: once faults are over and timeouts have passed, every transaction has ended everywhere.
func (h *transactionsHold) ended(k *checkers) {
	for _, w := range h.all {
		whole := w.told == committed
		for _, s := range w.shares {
			whole = whole || s.fate == committed
		}
		for partition, s := range w.shares {
			switch {
			case s.held > 0 && s.fate == open, s.late:
				k.fail("EveryTransactionEnds", "transaction %d of %s is open in partition %d", w.number, w.client.id, partition)
			case whole && s.sent > 0 && s.fate != committed:
				k.fail("NoTornTransaction", "transaction %d is committed, and partition %d has nothing of it", w.number, partition)
			}
		}
	}
	for _, t := range k.c.transactions.clients {
		if !t.idle {
			k.fail("EveryTransactionEnds", "the client of %s waits still: %s", t.id, t)
		}
	}
	for _, r := range k.c.transactions.readers {
		if end := k.partitions[r.partition].ledger.end(); r.offset < end {
			k.fail("EveryTransactionEnds", "a consumer with read_committed has read partition %d to %d of %d", r.partition, r.offset, end)
		}
	}
}
