package share

import (
	"context"
	"iter"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
)

// Log is the part of a *partition.Partition that a share partition needs.
type Log interface {
	Name() model.TopicPartition
	State() *partition.State
	CheckLeader(known model.LeaderEpoch) error
	Visible(known model.LeaderEpoch) (partition.Offsets, error)
	EpochEnd(known, asked model.LeaderEpoch) (storage.EpochEnd, error)
	OffsetForTimestamp(context.Context, model.LeaderEpoch, model.Timestamp, partition.Isolation) (storage.TimestampOffset, bool, error)
	Extent(first, end model.Offset, bytesMax int) (int, error)
	Read(partition.Read) (partition.ReadResult, error)
}

// PartitionLog is the Log of a partition.
type PartitionLog struct{ *partition.Partition }

// EpochEnd implements Log.
func (l PartitionLog) EpochEnd(known, asked model.LeaderEpoch) (storage.EpochEnd, error) {
	return l.Lookup().EpochEnd(known, asked)
}

// OffsetForTimestamp implements Log.
func (l PartitionLog) OffsetForTimestamp(
	ctx context.Context, known model.LeaderEpoch, ts model.Timestamp, i partition.Isolation,
) (storage.TimestampOffset, bool, error) {
	return l.Lookup().OffsetForTimestamp(ctx, known, ts, i)
}

// epochEndsMax is how many earlier leader epochs are sent with a read of the state.
const epochEndsMax = 16

// epochEnds returns the end offsets of earlier epochs in the log, newest first. After an unclean election, the
// offsets beyond them belong to other records than those that were acknowledged.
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

// initialOffset returns a group's first start offset, by share.auto.offset.reset.
func initialOffset(ctx context.Context, log Log, epoch model.LeaderEpoch, reset settings.OffsetReset) (model.Offset, error) {
	offsets, err := log.Visible(epoch)
	if err != nil || reset.Earliest {
		return offsets.Start, err
	}
	if reset.ByDuration {
		since := model.Timestamp(max(time.Now().Add(-reset.Duration).UnixMilli(), 0))
		if found, ok, err := log.OffsetForTimestamp(ctx, epoch, since, partition.ReadUncommitted); ok || err != nil {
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

// listBatches lists the batches of a read, and marks those to skip. Share consumers are not told of aborted
// transactions, so the broker has to skip their batches.
func listBatches(read *partition.ReadResult) (batches []inflight.Batch) {
	committed := record.NewCommittedFilter(read.Aborted)
	for b := range batchesOf(read.Batches) {
		batches = append(batches, inflight.Batch{
			First: b.BaseOffset(), Last: b.LastOffset(), Skip: !committed.Admits(b) || b.Count() == 0, Timestamp: b.MaxTimestamp(),
		})
	}
	return batches
}

// appendAcquired appends the runs of batches that overlap the ranges. It copies no records.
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
