package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/objstore"
)

const (
	// objectBytes is the size at which a tail object is uploaded. A node holds two open objects in memory, and a copy
	// of the object that it is uploading.
	objectBytes = 4 << 20
	// pieceBytes is the size of one read from a log.
	pieceBytes = 1 << 20
	// smallBytes is the size below which a partition's new records go into an object for small pieces; see point.Tail.
	smallBytes = 64 << 10
	// uploadTimeout limits a node's uploads in one round. The next round resumes after the last uploaded object.
	uploadTimeout = 2 * time.Minute
)

// Compaction can make a tail unusable in two ways.
var (
	// errCleanedPastCut: with the cut at 520, the cleaner may have removed offset 510 because offset 525 has the same
	// key. A restore would then have neither value. A later round, with a later cut, succeeds.
	errCleanedPastCut = errors.New("compaction may have removed records that were superseded after the restore point's cut")
	// errTombstonesGone: a restore would bring deleted keys back. Rounds fail until the copier has rewritten the remote
	// log.
	errTombstonesGone = errors.New("compaction has removed tombstones before they were uploaded, so the log must first be copied again")
)

// uploader writes one node's tail objects in one round. A partition's pieces go either all into small-piece objects or
// all into large-piece objects, and the objects of each kind are written in order. So after any failure, the written
// objects extend each tail without a gap.
type uploader struct {
	*Service
	name         point.Name
	small, large openObject
	buffer       []byte
	written      []upload
	took         time.Duration // the time of the last object
}

// openObject is a tail object that is being filled.
type openObject struct {
	writer     point.TailWriter
	extensions []tailExtension
}

// uploadTails uploads [from, to) of each task. It skips a partition that cannot be read, and stops at the first error
// of the store.
func (s *Service) uploadTails(ctx context.Context, r *request) (resp response) {
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	u := uploader{Service: s, name: r.name, buffer: make([]byte, pieceBytes)}
	_, err := s.Owner.ID(ctx)
	for i := 0; i < len(r.tasks) && err == nil; i++ {
		for t, first := r.tasks[i], true; t.from < t.to && err == nil; first = false {
			piece, epoch, readErr := u.read(ctx, &t)
			if readErr != nil {
				resp.fail(readErr)
				break
			}
			object := &u.large
			if first && piece.End == t.to && len(piece.Batches) < smallBytes {
				object = &u.small
			}
			object.add(piece, tailExtension{task: i, end: piece.End, epoch: epoch})
			t.from = piece.End
			err = u.flush(ctx, object, objectBytes)
		}
	}
	for _, object := range []*openObject{&u.large, &u.small} {
		if err == nil {
			err = u.flush(ctx, object, 1)
		}
	}
	if err == nil && len(u.written) > 0 {
		if err = s.Owner.CheckMarker(ctx); err != nil {
			u.written = nil // they may have gone into an empty mount point
		}
	}
	resp.fail(err)
	resp.uploads = u.written
	return resp
}

func (o *openObject) add(piece point.Piece, to tailExtension) {
	o.writer.Add(piece)
	if n := len(o.extensions); n > 0 && o.extensions[n-1].task == to.task {
		o.extensions = o.extensions[:n-1]
	}
	o.extensions = append(o.extensions, to)
}

// flush uploads an open object if it has at least the given size. It does not begin a full one that would be broken off.
func (u *uploader) flush(ctx context.Context, o *openObject, bytes int) error {
	if o.writer.Size() < bytes {
		return nil
	}
	began := time.Now()
	if deadline, ok := ctx.Deadline(); ok && o.writer.Size() >= objectBytes && time.Until(deadline) < u.took {
		return errors.New("upload the newest records: the link to the object store, or its rate limit, is too slow for one round")
	}
	defer func() { u.took = time.Since(began) }()
	key := u.name.NewTailKey()
	data := o.writer.Finish(key)
	if err := u.Store(u.name.Folder).Put(objstore.For(ctx, objstore.ForTail), key, data); err != nil {
		return fmt.Errorf("upload the newest records: %w", err)
	}
	u.written = append(u.written, upload{key: key, bytes: int64(len(data)), small: o == &u.small, extensions: o.extensions})
	o.extensions = nil
	return nil
}

// read returns a task's next piece, and the leader epoch of the piece's last offset. Records that local retention has
// deleted since the round began are read from the remote log.
func (u *uploader) read(ctx context.Context, t *task) (piece point.Piece, epoch model.LeaderEpoch, err error) {
	err = u.onPartition(t, func(p *partition.Partition) error {
		result, err := p.ReadWait(ctx, partition.Read{
			From: t.from, MaxBytes: pieceBytes, MinOneBatch: true, Epoch: t.leaderEpoch, LastEpoch: model.NoLeaderEpoch, Buffer: u.buffer,
		})
		if err == nil {
			err = p.CheckLeader(t.leaderEpoch) // check again: a follower's log may have been truncated during the read
		}
		if err != nil {
			return err
		}
		var whole bool
		if piece, epoch, whole, err = pieceOf(t, result.Batches); err != nil || whole {
			return err
		}
		// Compaction has left gaps in the piece. Check that the removed records are not needed.
		switch {
		case t.kept: // its end never moves, so it loses them as the remote log does
		case p.Source().SealedEnd() > t.to:
			return errCleanedPastCut
		case p.Source().LacksTombstonesFrom(t.from):
			return errTombstonesGone
		}
		epoch = max(p.Source().LocalEpochAt(piece.End-1), epoch, 0) // compaction may have removed the last batch
		return nil
	})
	return piece, epoch, err
}

// pieceOf returns a piece with the batches below t.to, and the leader epoch of the last of those batches. whole is
// false if compaction has removed any record in the piece's range.
func pieceOf(t *task, batches []byte) (piece point.Piece, epoch model.LeaderEpoch, whole bool, err error) {
	piece = point.Piece{Topic: t.topic, Partition: t.partition, From: t.from, End: t.from}
	whole = true
	for rest := batches; len(rest) > 0 && piece.End < t.to; {
		b, after, err := record.Split(rest)
		if err == nil {
			err = b.CheckCRC()
		}
		switch {
		case err != nil:
			return piece, epoch, false, err
		case b.BaseOffset() >= t.to, t.kept && b.NextOffset() > t.to: // a repair may have put a hole across its end
			piece.End = t.to
			whole = false
		case b.NextOffset() > t.to:
			return piece, epoch, false, fmt.Errorf("the cut %d lies within a batch", t.to)
		default:
			whole = whole && b.BaseOffset() <= piece.End && b.Count() > b.LastOffsetDelta()
			piece.End = b.NextOffset()
			piece.Batches = batches[:len(batches)-len(after)]
			epoch = b.LeaderEpoch()
			rest = after
		}
	}
	if len(batches) == 0 {
		piece.End = t.to
		whole = false
	}
	return piece, epoch, whole, nil
}
