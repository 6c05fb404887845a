package restore

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// downloadsMax is the number of remote logs that are downloaded concurrently. Each download holds one object in memory.
const downloadsMax = 4

type partitionID struct {
	topic     model.TopicID
	partition model.Partition
}

// partitionsOf yields each partition of some topics, with its topic.
func partitionsOf(topics []*meta.Topic) iter.Seq2[partitionID, *meta.Topic] {
	return func(yield func(partitionID, *meta.Topic) bool) {
		for _, t := range topics {
			for n := range model.Partition(len(t.Partitions)) {
				if !yield(partitionID{t.ID, n}, t) {
					return
				}
			}
		}
	}
}

// replica is a log that is being built. Its content depends only on the point, the gaps and the amendment,
// so all replicas are equal.
type replica struct {
	logPlan
	name  model.TopicPartition
	epoch model.LeaderEpoch // the partition's leader epoch in the restore point
	log   *storage.Log
	tail  point.TailPosition
	// manifestLost is set if the remote log's manifest has to be rebuilt.
	manifestLost bool
	// gaps lists the lost offsets that the log has not passed yet.
	gaps []gap
	// doomed has the transactions whose next marker has to abort them; see passGaps.
	doomed []producers.OpenTxn
	// undecided has the offsets of each open transaction, for as long as a gap may abort it.
	undecided map[model.ProducerID][]gap
	// aborted has the offsets of the transactions that gaps have aborted.
	aborted []gap
	// amendment is nil if the point covers all partitions.
	amendment *amendment
}

// logLoader downloads a restore point's records into the new logs.
type logLoader struct {
	point     *point.Point
	storeOf   func(key string) objstore.Store
	progress  *jobs.Tracker
	replicas  map[partitionID]*replica
	lostTails []string
}

// load appends the required remote logs and then the tails, and makes each log end at its offset in the consistent cut.
// It goes on where each log ends. tails has the positions at which the last load stopped, and gets those of this one.
func (f *logLoader) load(ctx context.Context, tails map[partitionID]point.TailPosition) error {
	for id, r := range f.replicas {
		end := r.log.EndOffset()
		r.tail = f.point.Partitions[id.topic][id.partition].PositionAt(end, tails[id])
		f.progress.Add(int64(min(end, r.end) - r.localStart))
	}
	if err := f.copyRemoteLogs(ctx); err != nil {
		return err
	}
	err := f.copyTails(ctx)
	for id, r := range f.replicas {
		tails[id] = r.tail
	}
	if err != nil {
		return err
	}
	for _, r := range f.replicas {
		if err := f.finish(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// finish completes a log that has its records.
func (f *logLoader) finish(ctx context.Context, r *replica) error {
	err := r.passGaps(r.end, f.point.Time)
	if err == nil {
		err = r.endTransactions(f.point.Time)
	}
	if err == nil {
		err = r.passGaps(r.cut, f.point.Time)
	}
	if err == nil && r.log.EndOffset() < r.cut {
		// The last records were compacted away, never uploaded, or lost. An empty batch at cut-1 moves the log end to
		// the cut, so that their offsets are not assigned again.
		err = f.append(ctx, r, storage.EmptyBatch(r.cut-1, r.cut, r.epoch), false)
	}
	if err != nil {
		return err
	}
	// Drop the state of all producers without an open transaction. A producer that connected to this cluster before
	// the restore may have the id of an old producer, and its batches would be mistaken for duplicates.
	r.log.ExpireProducers(math.MaxInt64 / 2)
	return r.lowerOffsets(f.point.Time)
}

// copyRemoteLogs downloads the remote logs that replicas must have on disk, which are the compacted ones.
func (f *logLoader) copyRemoteLogs(ctx context.Context) error {
	reader := logReader(f.storeOf)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(downloadsMax)
	for _, r := range f.replicas {
		if !r.downloads() || r.log.EndOffset() >= r.remote.End {
			continue
		}
		group.Go(func() error {
			if err := f.copyRemoteLog(ctx, reader, r); err != nil {
				return fmt.Errorf("%s: %w", r.name, err)
			}
			return nil
		})
	}
	return group.Wait()
}

func (f *logLoader) copyRemoteLog(ctx context.Context, reader *tier.Bucket, r *replica) (err error) {
	if r.manifestLost {
		if reader, err = reader.Rebuilt(ctx, r.remote, f.point.Image.Bucket.Folders()); err != nil {
			return err
		}
	}
	from := max(r.localStart, r.log.EndOffset())
	for _, next := range append(slices.Clone(r.gaps), gap{From: r.remote.End}) {
		for batches, err := range reader.BatchesBetween(ctx, r.remote, from, min(next.From, r.remote.End)) {
			if err == nil {
				err = f.append(ctx, r, batches, true)
			}
			if err != nil {
				return err
			}
		}
		from = next.End
	}
	return nil
}

func (f *logLoader) copyTails(ctx context.Context) error {
	reader := point.TailReader{
		Download: func(t *point.Tail) ([]point.Piece, error) {
			if _, lost := slices.BinarySearch(f.lostTails, t.Key); lost {
				return nil, point.ErrSkip
			}
			return t.Read(ctx, f.storeOf(t.Key))
		},
		Take: func(piece point.Piece) error {
			return f.append(ctx, f.replicas[partitionID{piece.Topic, piece.Partition}], piece.Batches, false)
		},
	}
	return reader.Read(f.point, func(topic model.TopicID, n model.Partition) *point.TailPosition {
		if r := f.replicas[partitionID{topic, n}]; r != nil {
			return &r.tail
		}
		return nil
	})
}

// append appends verified batches, which have no gap between them.
func (f *logLoader) append(ctx context.Context, r *replica, batches []byte, inRemoteLog bool) error {
	if err := ctx.Err(); err != nil || len(batches) == 0 {
		return err
	}
	if err := r.log.Full(); err != nil {
		return err
	}
	before := r.log.EndOffset()
	first := record.Batch(batches).BaseOffset()
	if err := r.passGaps(first, f.point.Time); err != nil {
		return err
	}
	if inRemoteLog {
		batches = storage.MarkRemoteEpochs(r.remote, r.log.EndOffset(), batches)
	}
	batches, err := r.amendment.abortIn(batches)
	if err != nil {
		return err
	}
	end, err := r.log.AppendFollower(r.followTransactions(batches))
	if err == nil {
		f.progress.Add(int64(min(end, r.end) - min(before, r.end)))
	}
	return err
}
