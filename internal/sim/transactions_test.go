package sim

import (
	"testing"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// judgedTransactions are the checkers of two partitions, and a transaction that has a batch in each.
type judgedTransactions struct {
	*checkers
	h *transactionsHold
	w *txn
}

func batchOf(sequence model.Sequence) record.Batch {
	b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: 7, Epoch: 3, BaseSequence: sequence}, Transactional: true})
	b.Append(1, nil, []byte("v"))
	return b.Build()
}

func (j judgedTransactions) commits(partition int, sequence model.Sequence) {
	j.h.committed(j.checkers, partition, batchOf(sequence))
}

func (j judgedTransactions) ends(partition int, kind record.ControlType) {
	j.h.committed(j.checkers, partition, record.ControlBatch(record.Marker{Type: kind, ProducerID: 7, ProducerEpoch: 3}))
}

func newJudgedTransactions() judgedTransactions {
	k := judged()
	k.c.topics = append(k.c.topics, "t1")
	j := judgedTransactions{checkers: k, h: &k.Transactions}
	j.w = j.begin(0)
	j.w.asked = true
	return j
}

// begin begins a transaction that sends a batch to each partition.
func (j judgedTransactions) begin(sequence model.Sequence) *txn {
	w := j.h.begin(&transactor{c: j.c, id: "A"})
	for partition := range w.shares {
		j.h.sends(w, partition, batchOf(sequence))
	}
	return w
}

// goesOnFrom has the transaction committed with a position, and its client go on from another.
func (j judgedTransactions) goesOnFrom(at int64) {
	j.c.offsets = 1
	j.w.shares[1].fate = committed
	j.c.transactions.clients = []*transactor{j.w.client}
	j.h.goesOnFrom(j.checkers, j.w.client, at)
}

// Goal: the checkers find every way in which a transaction is not whole. Method: both partitions
// have a transaction's batch; then something happens that is right, or wrong.
func TestCheckersOfTransactionsFire(t *testing.T) {
	const commit, abort = record.ControlCommit, record.ControlAbort
	for _, c := range []struct {
		name, want string
		do         func(j judgedTransactions)
	}{
		{"committed everywhere", "", func(j judgedTransactions) {
			j.ends(0, commit)
			j.h.told(j.checkers, j.w, true)
			j.ends(1, commit)
			j.h.ended(j.checkers)
		}},
		{"aborted everywhere", "", func(j judgedTransactions) {
			j.ends(0, abort)
			j.ends(1, abort)
			j.h.read(j.checkers, 0, 0, stableBatch{batchOf(0), true})
			j.h.ended(j.checkers)
		}},
		{"another outcome elsewhere", "NoTornTransaction", func(j judgedTransactions) {
			j.ends(0, commit)
			j.ends(1, abort)
		}},
		{"a batch behind the marker", "NoTornTransaction", func(j judgedTransactions) {
			j.ends(0, commit)
			j.commits(0, 0)
		}},
		{"two transactions with one marker", "NoTornTransaction", func(j judgedTransactions) {
			j.begin(1)
			j.commits(0, 1)
			j.ends(0, abort)
		}},
		{"a batch is missing", "NoTornTransaction", func(j judgedTransactions) {
			j.h.sends(j.w, 0, batchOf(1))
			j.ends(0, commit)
		}},
		{"nothing of it in a partition", "NoTornTransaction", func(j judgedTransactions) {
			w := j.begin(1)
			w.told = committed
			j.ends(0, commit)
			j.ends(1, commit)
			j.h.ended(j.checkers)
		}},
		{"nobody has asked for the commit", "OutcomesHold", func(j judgedTransactions) {
			j.w.asked = false
			j.ends(0, commit)
		}},
		{"told before that it is aborted", "OutcomesHold", func(j judgedTransactions) {
			j.h.told(j.checkers, j.w, false)
			j.ends(0, commit)
		}},
		{"told afterwards that it is committed", "OutcomesHold", func(j judgedTransactions) {
			j.ends(0, abort)
			j.h.told(j.checkers, j.w, true)
		}},
		{"no marker in a partition", "EveryTransactionEnds", func(j judgedTransactions) {
			j.ends(0, abort)
			j.h.ended(j.checkers)
		}},
		{"read before it has ended", "ReadsWholeTransactions", func(j judgedTransactions) {
			j.h.read(j.checkers, 0, 0, stableBatch{batchOf(0), false})
		}},
		{"read though it is aborted", "ReadsWholeTransactions", func(j judgedTransactions) {
			j.ends(0, abort)
			j.h.read(j.checkers, 0, 0, stableBatch{batchOf(0), false})
		}},
		{"left out though it is committed", "ReadsWholeTransactions", func(j judgedTransactions) {
			j.ends(0, commit)
			j.h.read(j.checkers, 0, 0, stableBatch{batchOf(0), true})
		}},
		{"goes on from its last position", "", func(j judgedTransactions) { j.goesOnFrom(1) }},
		{"goes on from an older position", "OffsetsInTransactions", func(j judgedTransactions) { j.goesOnFrom(-1) }},
		{"two clients with one epoch", "OneProducerAnEpoch", func(j judgedTransactions) {
			j.h.oneClient(j.checkers, &transactor{id: "A"}, transaction.Producer{ID: 7, Epoch: 3})
			j.h.oneClient(j.checkers, &transactor{id: "A"}, transaction.Producer{ID: 7, Epoch: 3})
		}},
	} {
		j := newJudgedTransactions()
		j.commits(0, 0)
		j.commits(1, 0)
		c.do(j)
		got := ""
		if j.violation != nil {
			got = j.violation.Checker
		}
		if got != c.want {
			t.Errorf("%s: %v, want %q", c.name, j.violation, c.want)
		}
	}
}

// Goal: a search that looks for a mistake in transactions runs the seeds that have some.
func TestOnlySomeSeedsHaveTransactions(t *testing.T) {
	for seed := uint64(1); seed <= 8; seed++ {
		r := Run(Options{Seed: seed, Calm: true})
		if some := r.Stats.Transactions > 0; some != Transactional(seed) {
			t.Errorf("seed %d: %d transactions, and Transactional says %t", seed, r.Stats.Transactions, Transactional(seed))
		}
	}
}
