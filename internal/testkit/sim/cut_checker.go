package sim

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// cutChecker checks that a cluster which is restored from a cut has whole transactions. It reads the committed logs up to
// each cut in turn, and ends the open transactions as the restored coordinator would.
type cutChecker struct {
	read []int // by partition: the number of batches
	// open has a transaction for each of its batches that has no marker yet.
	open map[producerIn][]*txn
	// committing has the producers whose last state in the transaction log is PrepareCommit.
	committing map[model.ProducerID]bool
	// marked counts, by partition, the batches with a commit marker of the transactions that have some and lack some.
	marked map[*txn][]int
}

func newCutChecker(partitions int) cutChecker {
	return cutChecker{
		read: make([]int, partitions), open: map[producerIn][]*txn{}, committing: map[model.ProducerID]bool{}, marked: map[*txn][]int{},
	}
}

func (c *cutChecker) check(k *checkers, marks []rules.Mark) {
	for i, m := range marks {
		l := &k.partitions[i].committed
		if m.Offset > l.end() || l.find(m.Offset) < c.read[i] {
			k.fail("ConsistentCut", "partition %d is cut at %d; %d is committed, and the last cut had %d batches", i, m.Offset, l.end(), c.read[i])
			return
		}
		for ; c.read[i] < l.find(m.Offset); c.read[i]++ {
			c.add(k, i, l.batches[c.read[i]])
		}
	}
	maps.DeleteFunc(c.marked, (*txn).isWhole)
	restored := map[*txn][]int{}
	for w, counts := range c.marked {
		restored[w] = slices.Clone(counts)
	}
	for in, open := range c.open {
		if c.committing[in.producer] {
			countIn(restored, open, in.partition)
		}
	}
	for _, w := range k.Transactions.all {
		if counts := restored[w]; counts != nil && !w.isWhole(counts) {
			k.fail("ConsistentCut", "a restore commits %v batches of transaction %d, which is %+v", counts, w.number, w.parts)
		}
	}
}

func (c *cutChecker) add(k *checkers, i int, b record.Batch) {
	in := producerIn{i, b.ProducerID()}
	switch {
	case i == k.c.txnLog:
		for _, r := range recordsOf(b) {
			if v := kmsg.NewTxnMetadataValue(); r.Value != nil && v.ReadFrom(r.Value) == nil {
				c.committing[model.ProducerID(v.ProducerID)] = v.State == kmsg.TransactionStatePrepareCommit
			}
		}
	case b.Attributes().Control():
		if isCommitMarker(b) {
			countIn(c.marked, c.open[in], i)
		}
		delete(c.open, in)
	case b.Attributes().Transactional():
		c.open[in] = append(c.open[in], k.Transactions.of(i, b))
	}
}

// countIn counts a batch in a partition for each of some transactions.
func countIn(counts map[*txn][]int, some []*txn, partition int) {
	for _, w := range some {
		if counts[w] == nil {
			counts[w] = make([]int, len(w.parts))
		}
		counts[w][partition]++
	}
}

// isWhole reports whether the transaction may commit with so many batches in each partition.
func (w *txn) isWhole(counts []int) bool {
	return w.commitRequested && slices.EqualFunc(w.parts, counts, func(part txnPart, count int) bool { return count >= part.sent })
}
