package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

// gap is a range of offsets, [From, End), that replicas skip because it cannot be read.
type gap = tiering.Range

// passGaps aborts the open transactions at each gap that ends at or below an offset. The gap may have had their abort
// markers, and the producer's next commit would then make aborted records visible.
//
// The new markers take offsets of the gap. If it has too few, the remaining transactions are doomed.
func (r *replica) passGaps(offset model.Offset, at model.Timestamp) error {
	for ; len(r.gaps) > 0 && r.gaps[0].End <= offset; r.gaps = r.gaps[1:] {
		epoch, _ := r.log.LatestEpoch()
		r.doomed = r.log.OpenTransactions(nil)
		for next := max(r.gaps[0].From, r.log.EndOffset()); next < r.gaps[0].End && len(r.doomed) > 0; next++ {
			if _, err := r.log.AppendFollower(marker(record.ControlAbort, r.doomed[0], next, epoch, at)); err != nil {
				return err
			}
			r.noteAborted(0)
		}
	}
	return nil
}

// noteAborted records that a doomed transaction has got its abort marker.
func (r *replica) noteAborted(i int) {
	producer := r.doomed[i].Producer
	r.aborted = append(r.aborted, r.undecided[producer]...)
	delete(r.undecided, producer)
	r.doomed = slices.Delete(r.doomed, i, i+1)
}

// followTransactions keeps undecided up to date. It returns the batches with an abort marker in place of the marker of each
// doomed transaction.
func (r *replica) followTransactions(batches []byte) (changed []byte) {
	if len(r.doomed) == 0 && len(r.gaps) == 0 {
		return batches
	}
	for {
		b, rest, err := record.Split(batches)
		if err != nil {
			return append(changed, batches...)
		}
		i := slices.IndexFunc(r.doomed, func(t producers.OpenTxn) bool { return t.Producer == b.ProducerID() })
		switch producer := b.ProducerID(); {
		case i >= 0 && b.Attributes().Control():
			r.doomed[i].Epoch = b.ProducerEpoch()
			b = marker(record.ControlAbort, r.doomed[i], b.BaseOffset(), b.LeaderEpoch(), b.MaxTimestamp())
			r.noteAborted(i)
		case b.Attributes().Control():
			delete(r.undecided, producer)
		case b.Attributes().Transactional():
			r.undecided[producer] = appendRange(r.undecided[producer], gap{From: max(b.BaseOffset(), r.start), End: b.LastOffset() + 1})
		}
		changed = append(changed, b...)
		batches = rest
	}
}

// appendRange appends a range, or extends the last one if they are adjacent.
func appendRange(ranges []gap, next gap) []gap {
	if last := len(ranges) - 1; last >= 0 && ranges[last].End == next.From {
		ranges[last].End = next.End
		return ranges
	}
	return append(ranges, next)
}

func marker(outcome record.ControlType, t producers.OpenTxn, offset model.Offset, epoch model.LeaderEpoch, at model.Timestamp) record.Batch {
	return record.ControlBatch(record.Marker{
		Type: outcome, BaseOffset: offset, LeaderEpoch: epoch, Timestamp: at,
		ProducerID: t.Producer, ProducerEpoch: t.Epoch, CoordinatorEpoch: max(t.CoordinatorEpoch, 0),
	})
}

// What follows reports the intact records that passGaps aborts. They may have been committed, so they count as lost.

// abortedLog has the aborted records of one partition. Offsets counts all, even if Ranges is cut short.
type abortedLog struct {
	Name    model.TopicPartition `json:"name"`
	Offsets int64                `json:"offsets"`
	Ranges  []gap                `json:"ranges"`
}

// abortedLogs has an entry for each replica with aborted records.
type abortedLogs []abortedLog

// aborted returns up to lossesMax ranges.
func (f *logLoader) aborted() (all abortedLogs) {
	room := lossesMax
	for _, r := range f.replicas {
		if len(r.aborted) == 0 {
			continue
		}
		slices.SortFunc(r.aborted, func(a, b gap) int { return cmp.Compare(a.From, b.From) })
		l := abortedLog{Name: r.name}
		for _, g := range r.aborted {
			l.Offsets += int64(g.End - g.From)
			l.Ranges = appendRange(l.Ranges, g)
		}
		l.Ranges = l.Ranges[:min(len(l.Ranges), room)]
		room -= len(l.Ranges)
		all = append(all, l)
	}
	return all
}

// addTo adds the records to a result's losses.
func (all abortedLogs) addTo(r *bucketjob.Restored) {
	byTopic := make(map[string]int64)
	seen := make(map[model.TopicPartition]bool)
	var unlisted int64
	for _, l := range all {
		if seen[l.Name] {
			continue
		}
		seen[l.Name] = true
		byTopic[l.Name.Topic] += l.Offsets
		unlisted += l.Offsets
		for _, g := range l.Ranges[:min(len(l.Ranges), lossesMax-len(r.Lost))] {
			unlisted -= int64(g.End - g.From)
			lost := bucketjob.Loss{
				Topic: l.Name.Topic, Partition: int32(l.Name.Partition), From: int64(g.From), End: int64(g.End),
				Problem: "aborted, since a gap may have had their transaction's end; read_uncommitted consumers still get them",
			}
			r.Lost, r.Account = append(r.Lost, lost), append(r.Account, bucketjob.AccountOf(lost)...)
		}
	}
	slices.SortFunc(r.Lost, compareLosses)
	for i := range r.Topics {
		t := &r.Topics[i]
		t.Offsets -= byTopic[t.Name]
		t.LostOffsets += byTopic[t.Name]
	}
	if unlisted > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("%d offsets that were aborted at gaps are counted, but not listed.", unlisted))
	}
}

func compareLosses(a, b bucketjob.Loss) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.From, b.From))
}
