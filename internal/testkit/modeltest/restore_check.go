package modeltest

import (
	"cmp"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// This file compares a restore point, and what a restore says of it, with what clients were told. Only then does the model
// go back to that point.

// roundsRepeatedMax is how long rounds may fail in a cluster without faults, as when compaction or retention passes their cuts.
const roundsRepeatedMax = 2 * time.Second

// promised returns a time such that a restore has to bring back all that was acknowledged before: that of the newest point which
// the cluster has shown, or the lag ago if there has been no fault since before that point.
func (w *world) promised() time.Time {
	shown := w.image().Bucket.Newest.Time.Time()
	lagged := time.Now().Add(-w.cluster.duration("bucket-lag-ms") - roundsRepeatedMax)
	if w.calm && shown.After(w.checkedAt) && w.store.healthySince(shown) && lagged.After(shown) {
		return lagged
	}
	return shown
}

// faultlessSince returns the time from which no point may hold a partition back, or zero if there may have been a fault since.
func (w *world) faultlessSince() time.Time {
	if !w.calm || !w.store.healthySince(w.checkedAt) {
		return time.Time{}
	}
	return w.checkedAt.Add(w.cluster.duration("bucket-lag-ms"))
}

// heldBackIn returns a partition's index in a point's HeldBack, or -1.
func heldBackIn(from *point.Point, p *partition) int {
	return slices.IndexFunc(from.HeldBack, func(h point.HeldBack) bool { return h.Topic == p.topic.id && h.Partition == model.Partition(p.number) })
}

// checkHeldBack checks a point of a time without faults. Only a compacted log, whose copy is being rewritten, may be held back then.
func (w *world) checkHeldBack(from *point.Point) {
	for _, t := range w.created {
		for _, p := range t.partitions {
			if i := heldBackIn(from, p); i >= 0 && !p.compacted() {
				w.report(kindRestore, "%s holds %s back without a fault: %s", from.Key, p, from.HeldBack[i].Reason)
			}
		}
	}
}

// checkPoint checks that a point has the topics and records of which clients knew before a time, and that the report of its
// restore counts those that it need not have.
func (w *world) checkPoint(from *point.Point, before time.Time, calm bool, report *bucketjob.Restored) {
	for _, t := range w.created {
		restored, lost := from.Image.Topics.ByID(t.id), int64(0)
		for _, p := range t.partitions {
			switch {
			case restored != nil && int(p.number) < len(restored.Partitions):
				lost += w.checkPartitionOf(from, p, before, calm)
			case !t.deleted && p.since.Before(before):
				w.fail(kindRestore, "%s lacks %s", from.Key, p)
			}
		}
		for _, told := range report.Topics {
			if told.Name == t.name && (told.LostOffsets < lost || lost > 0 && told.Records == bucketjob.AllRecords) {
				w.report(kindRestore, "the restore reports %+v, and has lost %d records", told, lost)
			}
		}
	}
}

// checkPartitionOf returns how many records below its cut a point rightly lacks, since they were not to be copied yet.
func (w *world) checkPartitionOf(from *point.Point, p *partition, before time.Time, calm bool) (lost int64) {
	t, number, has := from.Image.Topics.ByID(p.topic.id), model.Partition(p.number), &from.Partitions[p.topic.id][p.number]
	// The copy of a compacted log may have to be rewritten before a point can cover it, which a calm leaves time for.
	rewritten := p.compacted() && has.Coverage == point.FirstCopy && !calm
	// After a fault, a point may hold a partition back. It then promises only the records up to an earlier time.
	held := heldBackIn(from, p)
	copied := !rewritten && held < 0 && p.since.Before(before) && !p.topic.had(before, func(s *settings) bool { return !s.copiesAtOnce() })
	copied = copied || calm && p.topic.settings[len(p.topic.settings)-1].copiesAtOnce()
	if copied && has.Coverage != point.Covered {
		w.fail(kindRestore, "%s has %s as %+v, which is copied without delay", from.Key, p, has)
	}
	start, end := restoredRange(int64(t.StartOf(number)), has, t.RemoteOf(number).Exists())
	for _, e := range p.entries() {
		switch {
		case !e.committed() || start <= e.offset && e.offset < end:
		case e.offset < int64(t.StartOf(number)):
			if e.offset >= p.start && !p.deletable(e, p.end) && !p.compactable(e, p.end) {
				w.report(kindStartAhead, "%s has %s from %d, and nothing has deleted %s", from.Key, p, t.StartOf(number), e)
			}
		case has.Coverage == point.Covered && e.batch.located.Before(before),
			held >= 0 && e.batch.located.Before(before) && e.batch.located.Before(from.HeldBack[held].Since.Time()):
			w.fail(kindRestore, "%s has %s as %+v, and %s was committed before %d", from.Key, p, has, e, before.UnixMilli())
		case !e.stored.IsZero() && e.stored.Before(before) && !p.compacted() && !p.topic.had(e.stored, (*settings).discards):
			w.fail(kindRestore, "%s has %s as %+v, and %s was in the store before %d", from.Key, p, has, e, before.UnixMilli())
		case e.offset < int64(has.Cut):
			lost++
		}
	}
	return lost
}

// restoredRange returns the offsets whose records a restore brings back, of a log with a start.
func restoredRange(start int64, has *point.Partition, hasRemoteLog bool) (from, to int64) {
	switch {
	case has.Coverage == point.Covered:
		return start, int64(has.Cut)
	case hasRemoteLog, len(has.Runs) > 0:
		return start, int64(has.Uploaded())
	default:
		return int64(has.Cut), int64(has.Cut)
	}
}

// noteReplaced marks the records that compaction may have removed for the sake of others, which may be about to be lost.
func (p *partition) noteReplaced(mayBeLost func(*entry) bool) {
	if !p.compacted() {
		return
	}
	all := p.entries()
	for _, e := range all {
		e.replaced = e.replaced || slices.ContainsFunc(all, func(lost *entry) bool {
			return lost != e && lost.key == e.key && mayBeLost(lost) && (lost.committed() || lost.doubtful())
		})
	}
}

// doubtLastTransactions makes the outcome of each producer's last transaction in a kept tail uncertain, in this partition
// only. Its marker may lie beyond the tail, and a restore then aborts it.
func (p *partition) doubtLastTransactions(from int64) {
	last, doubted := make(map[*producer]*transaction), make(map[*transaction]*transaction)
	for _, b := range p.batches {
		if b.txn != nil && b.entries[len(b.entries)-1].offset >= from {
			last[b.txn.producer] = b.txn
		}
	}
	for _, t := range last {
		if t.outcome == committed || t.outcome == undecided {
			doubted[t] = new(*t)
			doubted[t].outcome = undecided
		}
	}
	for _, b := range p.batches {
		b.txn = cmp.Or(doubted[b.txn], b.txn)
	}
}
