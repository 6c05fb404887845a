package share

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/settings"
	"github.com/chronik/chronik/internal/share/inflight"
	"github.com/chronik/chronik/internal/storage"
)

// Log is a *partition.Partition, as far as a queue needs it.
type Log interface {
	Name() model.TopicPartition
	State() *partition.State
	CheckLeader(known model.LeaderEpoch) error
	Visible(known model.LeaderEpoch) (partition.Offsets, error)
	EpochEnd(known, asked model.LeaderEpoch) (storage.EpochEnd, error)
	OffsetForTimestamp(model.LeaderEpoch, model.Timestamp, partition.Isolation) (storage.TimestampOffset, bool, error)
	Extent(first, end model.Offset, bytesMax int) (int, error)
	Read(partition.Read) (partition.ReadResult, error)
}

// epochEndsMax is how many earlier leader epochs a read of the state names.
const epochEndsMax = 16

// epochEnds lists where earlier epochs end in the log, newest first. After an unclean election the
// offsets beyond belong to other records than those that were acknowledged.
func epochEnds(log Log, epoch model.LeaderEpoch) (ends []sharestate.EpochEnd, err error) {
	for asked := epoch - 1; asked >= 0 && len(ends) < epochEndsMax; {
		end, err := log.EpochEnd(epoch, asked)
		if err != nil || end.Epoch == model.NoLeaderEpoch {
			return ends, err
		}
		ends = append(ends, sharestate.EpochEnd{Epoch: end.Epoch, End: end.EndOffset})
		asked = end.Epoch - 1
	}
	return ends, nil
}

// initialOffset is where a group begins, by share.auto.offset.reset.
func initialOffset(log Log, epoch model.LeaderEpoch, reset settings.OffsetReset) (model.Offset, error) {
	offsets, err := log.Visible(epoch)
	if err != nil || reset.Earliest {
		return offsets.Start, err
	}
	if reset.ByDuration {
		since := model.Timestamp(max(time.Now().Add(-reset.Duration).UnixMilli(), 0))
		if found, ok, err := log.OffsetForTimestamp(epoch, since, partition.ReadUncommitted); ok || err != nil {
			return found.Offset, err
		}
	}
	return offsets.HighWatermark, nil
}

// batchesOf yields the batches of a read. The log has checked that they are whole.
func batchesOf(read []byte) iter.Seq[record.Batch] {
	return func(yield func(record.Batch) bool) {
		for len(read) > 0 {
			b, rest, err := record.Split(read)
			if err != nil || !yield(b) {
				return
			}
			read = rest
		}
	}
}

// describe lists the batches of a read. Share consumers are not told of aborted transactions, so
// their batches are marked here.
func describe(read *partition.ReadResult) (batches []inflight.Batch) {
	coming := read.Aborted
	slices.SortFunc(coming, func(a, b storage.Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	aborting := make(map[model.ProducerID]bool)
	for b := range batchesOf(read.Batches) {
		for ; len(coming) > 0 && coming[0].FirstOffset <= b.LastOffset(); coming = coming[1:] {
			aborting[coming[0].ProducerID] = true
		}
		control := b.Attributes().Control()
		if control {
			delete(aborting, b.ProducerID())
		}
		aborted := b.Attributes().Transactional() && aborting[b.ProducerID()]
		batches = append(batches, inflight.Batch{First: b.BaseOffset(), Last: b.LastOffset(), Skip: control || aborted || b.Count() == 0})
	}
	return batches
}

// appendAcquired appends the runs of batches that have offsets of the ranges. It copies nothing.
func appendAcquired(runs [][]byte, batches []byte, ranges []inflight.Range) [][]byte {
	at, joins := 0, false
	for b := range batchesOf(batches) {
		for len(ranges) > 0 && ranges[0].Last < b.BaseOffset() {
			ranges = ranges[1:]
		}
		wanted := len(ranges) > 0 && ranges[0].First <= b.LastOffset()
		if last := len(runs) - 1; wanted && joins {
			runs[last] = batches[at-len(runs[last]) : at+len(b)]
		} else if wanted {
			runs = append(runs, b)
		}
		at, joins = at+len(b), wanted
	}
	return runs
}
