package txnrecovery

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Partition describes the replica from which a partition continues after the adoption.
type Partition struct {
	Name      model.TopicPartition
	LastEpoch model.LeaderEpoch // the leader epoch of the last batch
	Open      []OpenTransaction
}

// Decision lists the markers to append to a partition. An open transaction without a marker here is left to its
// coordinator, or else has a warning.
type Decision struct {
	Markers []Marker
	// Warnings tell the operator about each uncertain decision, and its remedy. They do not name the partition.
	Warnings []string
}

// Index maps a producer id to that producer's recent transactions.
type Index map[model.ProducerID]History

// NewIndex indexes the history of __transaction_state. states has one entry for each available partition of that topic.
func NewIndex(states []States) Index {
	x := make(Index)
	for _, s := range states {
		for _, h := range s.IDs {
			for _, t := range h.Transactions {
				x[t.Producer] = History{h.ID, append(x[t.Producer].Transactions, t)}
			}
		}
	}
	return x
}

// Decide returns the markers that are missing in a partition. It is pure.
func (x Index) Decide(p Partition) (d Decision) {
	for _, o := range p.Open {
		h := x[o.Producer]
		var candidates []Transaction
		for _, t := range h.Transactions {
			if t.mayHaveFenced(&o) {
				t.Epoch = o.Epoch
			}
			if t.Epoch <= o.Epoch && t.mayInclude(p.Name) {
				candidates = append(candidates, t)
			}
		}
		t, warning := chooseOutcome(&o, candidates, p.LastEpoch)
		outcome := "will be committed or aborted with the ongoing transaction"
		switch {
		case t == nil:
			outcome = "stay open, which stops consumers with read_committed, until the producer's next transaction here ends them. " +
				"If the producer is gone, run: " + printable.Command("chronik txn abort --topic %s --partition %d --start-offset %d",
				p.Name.Topic, p.Name.Partition, o.Offset)
		case t.complete():
			m := Marker{
				ID: h.ID, Offset: o.Offset, Commit: t.State.Committed(), Producer: o.Producer, Epoch: max(t.MarkerEpoch, o.Epoch),
				CoordinatorEpoch: max(t.CompletedIn, o.CoordinatorEpoch, 0), Time: t.Completed,
			}
			d.Markers = append(d.Markers, m)
			outcome = "are " + m.Outcome()
		}
		if warning == "" {
			continue
		}
		if t != nil {
			outcome += ". Compare them with what the application has committed, and produce again what is missing"
		}
		d.Warnings = append(d.Warnings, fmt.Sprintf("%s: %s. Its records from offset %d on %s",
			describeProducer(h.ID, &o), warning, o.Offset, outcome))
	}
	return d
}

func describeProducer(id string, o *OpenTransaction) string {
	if id == "" {
		return fmt.Sprintf("producer %d, epoch %d", o.Producer, o.Epoch)
	}
	return fmt.Sprintf("transactional id %q (producer %d, epoch %d)", id, o.Producer, o.Epoch)
}

// chooseOutcome returns the transaction whose outcome applies to the open records, or nil if the records must stay
// open. If the choice is uncertain, warning says why. candidates are the producer's transactions that may include the
// partition, oldest first, up to the producer epoch of the records. lastEpoch is the leader epoch of the partition's
// last batch.
func chooseOutcome(o *OpenTransaction, candidates []Transaction, lastEpoch model.LeaderEpoch) (t *Transaction, warning string) {
	first := slices.IndexFunc(candidates, func(t Transaction) bool { return t.Epoch >= o.FirstEpoch })
	if first < 0 {
		return nil, "no transaction in __transaction_state matches these records; " +
			"the id has expired, or the transaction was hanging in Kafka"
	}
	// If all candidates since the first open record's epoch have the same state, the exact owner does not matter.
	at := len(candidates) - 1
	certain := true
	if slices.ContainsFunc(candidates[first:at], candidates[at].differsFrom) {
		at, certain = findOwner(o, candidates)
		at = max(at, first)
	}
	t = &candidates[at]
	later := candidates[at+1:]
	switch {
	case !certain:
		return t, "the times of its markers do not show which of its transactions is the open one"
	case !t.complete():
		return t, ""
	case ownerMayBeForgotten(o, candidates, at):
		t = &candidates[len(candidates)-1]
		if t.complete() {
			t = nil
		}
		return t, "__transaction_state has lost the history that shows which of its transactions is the open one"
	case len(later) == 0 && t.State.Committed() && newestHasMarker(o, candidates):
		return nil, "its last transaction here has its marker, so these records came after their transaction's end"
	case !slices.ContainsFunc(later, t.differsFrom):
		if len(later) > 0 {
			t = &later[len(later)-1] // the marker needs the highest producer epoch
		}
		return t, ""
	case wroteAllOpenRecords(o, t, lastEpoch):
		return t, ""
	}
	// The open records may stem from transactions with different outcomes, but a single marker ends them all. A commit
	// is preferred, because records that were acknowledged as committed must not be lost.
	const mixed = "Kafka has skipped a marker, and later transactions may have added their records to the open ones"
	i := slices.IndexFunc(candidates[at:], func(t Transaction) bool { return t.State.Committed() })
	if i < 0 {
		i = len(later)
	}
	return &candidates[at+i], mixed
}

// ownerMayBeForgotten reports whether the open records may belong to a transaction that is no longer in the history,
// and not to candidates[at], which is complete.
func ownerMayBeForgotten(o *OpenTransaction, candidates []Transaction, at int) bool {
	t := &candidates[at]
	if t.First || t.spans(o.FirstTime) {
		return false // there was no earlier transaction, or the first record's timestamp confirms t
	}
	if t.Partitions == nil {
		return true // t may not have written to this partition at all
	}
	// Older transactions may be missing before the oldest candidate. A sole, committed candidate decides regardless.
	soleCommit := len(candidates) == 1 && t.State.Committed()
	return at == 0 && !soleCommit
}

// differsFrom reports whether the result may depend on whether t or other owns the open records: their states differ,
// or t's partitions are unknown.
func (t *Transaction) differsFrom(other Transaction) bool {
	return t.State != other.State || t.Partitions == nil
}

// wroteAllOpenRecords reports whether t wrote both the first and the last open record, although later transactions
// include the partition too.
//
// Kafka skips a marker only while the partition has no leader. So batches before and after a skipped marker have
// different leader epochs. If the open records begin at offset 43 in leader epoch 7, and the log ends in epoch 7 too,
// no marker was skipped between them, and they belong to one transaction.
func wroteAllOpenRecords(o *OpenTransaction, t *Transaction, lastEpoch model.LeaderEpoch) bool {
	// An aborted transaction may have written nothing, so it needs more evidence than a committed one.
	sameLeaderAsLastMarker := len(o.Before) > 0 && o.Before[0].LeaderEpoch == o.LeaderEpoch
	wroteFirst := t.State.Committed() || t.spans(o.FirstTime) || sameLeaderAsLastMarker
	lastBeforeDecision := o.LastTime < t.Decided && t.spans(o.LastTime)
	wroteLast := o.LeaderEpoch == lastEpoch || lastBeforeDecision
	return o.FirstEpoch == o.Epoch && wroteFirst && wroteLast
}

// mayHaveFenced reports whether t may be the abort that fenced the producer of the open records. Such an abort bumps
// the producer epoch in every transaction version. Only t's Ongoing state records have the original epoch, so after
// their compaction t appears with epoch 6 although it wrote its data in epoch 5.
func (t *Transaction) mayHaveFenced(o *OpenTransaction) bool {
	return t.Compacted && !t.First && !t.State.Committed() && t.Epoch-1 == o.Epoch
}
