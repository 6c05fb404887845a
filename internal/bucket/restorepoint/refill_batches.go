package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/retry"
)

// add takes the store's next batches, up to an offset. It passes over those that the log has, and truncates the log
// where it differs.
func (f *logRefill) add(batches []byte, limit model.Offset) error {
	var run []byte
	for len(batches) > 0 {
		b, rest, err := record.Split(batches)
		if err != nil {
			return err
		}
		batches = rest
		switch {
		case b.NextOffset() <= f.agreed || b.NextOffset() > limit:
			continue
		case len(run) > 0:
		case replica.HasRecord(f.Log(), b.LastOffset(), b.LeaderEpoch()):
			f.agreed, f.unreadable = b.NextOffset(), ""
			continue
		default:
			if err := f.continueAt(b.BaseOffset(), b.LeaderEpoch()); err != nil {
				return err
			}
		}
		if f.gapped {
			b.SetLeaderEpoch(f.Epoch)
		}
		run = append(run, b...)
	}
	if len(run) == 0 {
		return nil
	}
	if limit <= f.remote.End && !f.gapped {
		run = storage.MarkRemoteEpochs(f.remote, f.agreed, run)
	}
	err := f.Append(run)
	f.agreed = f.Log().EndOffset()
	return err
}

// endAt ends a sequence of calls to add. end is the offset after the last record, whose epoch is given if it is known.
func (f *logRefill) endAt(end model.Offset, epoch model.LeaderEpoch) error {
	nothingToReplace := f.unreadable != "" && f.overdue && f.Log().EndOffset() >= end
	if f.agreed >= end || nothingToReplace {
		f.unreadable = ""
		return nil
	}
	if err := f.continueAt(end, epoch); err != nil {
		return err
	}
	return f.pad(end, epoch) // compaction has removed the last records
}

// continueAt makes the log ready for the store's records from an offset on, which have the given epoch.
func (f *logRefill) continueAt(offset model.Offset, epoch model.LeaderEpoch) error {
	key, end := f.unreadable, f.Log().EndOffset()
	lost := key != "" && !replica.HasRecord(f.Log(), offset-1, epoch)
	if lost && (!f.overdue || f.Partition.State().ReadOnly()) { // a mirror gives up here, and fetches the rest again
		return fmt.Errorf("%w: %s, with offsets %d to %d, is missing or damaged", errUnreadable, key, f.agreed, offset-1)
	}
	keep := f.agreed
	if key != "" {
		keep = max(keep, min(end, offset))
	}
	if err := f.cutTo(keep); err != nil {
		return err
	}
	f.unreadable = ""
	if !lost {
		return nil
	}
	return f.passGap(offset, key)
}

// cutTo truncates the log, if it is longer than an offset, and moves agreed to its end.
func (f *logRefill) cutTo(offset model.Offset) error {
	if f.Log().EndOffset() > offset {
		if err := f.Cut(replica.StartPlan{Start: offset}, offset); err != nil {
			return err
		}
	}
	f.agreed = f.Log().EndOffset()
	return nil
}

// passGap gives up the offsets from the log's end to another. The transactions that are open are aborted, since their
// markers may be among those. From here on all batches get the new leader's epoch, so that a replica which returns with
// the lost records sets them aside.
func (f *logRefill) passGap(to model.Offset, key string) error {
	f.gapped = true
	if err := f.ReadRepaired(func(b record.Batch) error {
		if b.NextOffset() > to {
			return nil
		}
		return f.addRepaired(b)
	}); err != nil {
		return err
	}
	if from := f.Log().EndOffset(); from < to {
		f.service.Logger.Error("Records are lost: neither the leader nor the object store has them",
			"partition", f.Partition.Name(), "first", from, "last", to-1, "object", key)
	}
	for _, t := range f.Log().OpenTransactions(nil) {
		if f.Log().EndOffset() < to {
			if err := f.appendMarker(t, record.ControlAbort); err != nil {
				return err
			}
		}
	}
	return f.pad(to, f.Epoch)
}

// pad moves the end of the log up to an offset with empty batches, so that no offset is used twice.
func (f *logRefill) pad(to model.Offset, epoch model.LeaderEpoch) error {
	for f.agreed = f.Log().EndOffset(); f.agreed < to; f.agreed = f.Log().EndOffset() {
		if err := f.Append(storage.EmptyBatch(f.agreed, min(to, f.agreed+math.MaxInt32), max(epoch, f.lastEpoch()))); err != nil {
			return err
		}
	}
	return nil
}

func (f *logRefill) lastEpoch() model.LeaderEpoch {
	epoch, _ := f.Log().EpochAt(f.Log().EndOffset() - 1)
	return max(epoch, 0)
}

// addRepaired appends a batch of the repaired log, unless the store had its offsets.
func (f *logRefill) addRepaired(b record.Batch) error {
	end := f.Log().EndOffset()
	switch {
	case b.NextOffset() <= end:
		return nil
	case b.BaseOffset() >= end || end == f.Log().StartOffset():
	default:
		var err error
		if b, err = restOfHole(b, end); err != nil {
			return err
		}
	}
	b.SetLeaderEpoch(max(b.LeaderEpoch(), f.lastEpoch()))
	return f.Append(b)
}

// restOfHole shortens a batch that fills a hole, so that it begins at an offset. It keeps the batch's record, if there is
// one, which tells the transaction coordinator of the loss.
func restOfHole(b record.Batch, from model.Offset) (record.Batch, error) {
	records, err := b.Records(record.Limits{})
	if err != nil {
		return nil, err
	}
	defer records.Close()
	rest := record.NewBuilder(record.BuildOptions{BaseOffset: from, LeaderEpoch: b.LeaderEpoch()})
	r, ok, err := records.Next()
	if ok && b.Count() == 1 {
		rest.Append(b.MaxTimestamp(), r.Key, r.Value)
	}
	rest.SetLastOffset(b.LastOffset())
	return rest.Build(), err
}

// endStoredTransactions writes the lost markers of transactions that have records in the remote log, which knows their
// outcomes. Later transactions are left to their coordinators.
func (f *logRefill) endStoredTransactions(ctx context.Context) error {
	for _, t := range f.Log().OpenTransactions(nil) {
		first := max(t.First, f.remote.Start)
		if first >= f.remote.End || f.Partition.State().ReadOnly() {
			break
		}
		read := tier.Read{From: first, To: f.remote.End, MinOneBatch: true, Committed: true, Single: true}
		result, err := f.service.Bucket.Read(f.remote, read)
		for errors.Is(err, tier.ErrPending) && retry.Sleep(ctx, intervalMin) == nil {
			result, err = f.service.Bucket.Read(f.remote, read)
		}
		if err != nil {
			return fmt.Errorf("read the outcome of the transaction at offset %d: %w", t.First, err)
		}
		outcome := record.ControlCommit
		for _, a := range result.Aborted {
			if a.ProducerID == t.Producer {
				outcome = record.ControlAbort
			}
		}
		if err := f.appendMarker(t, outcome); err != nil {
			return err
		}
	}
	return nil
}

func (f *logRefill) appendMarker(t producers.OpenTxn, outcome record.ControlType) error {
	return f.Append(record.ControlBatch(record.Marker{
		Type: outcome, BaseOffset: f.Log().EndOffset(), LeaderEpoch: f.Epoch, Timestamp: model.TimestampOf(time.Now()),
		ProducerID: t.Producer, ProducerEpoch: t.Epoch, CoordinatorEpoch: max(t.CoordinatorEpoch, 0),
	}))
}
