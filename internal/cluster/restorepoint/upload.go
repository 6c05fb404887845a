package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	// objectBytes is the size at which a tail object is written. A node has two in memory, and a copy of the one that it sends.
	objectBytes = 4 << 20
	// pieceBytes is how much of a log is read at a time, and smallBytes the size below which a round's part of a tail is small.
	pieceBytes = 1 << 20
	smallBytes = 64 << 10
	// uploadTimeout bounds a node's uploads in one round. The next round goes on from there.
	uploadTimeout = 2 * time.Minute
)

// The two ways in which compaction spoils a tail. A later cut ends the first, and the copier the second.
var (
	errCleanedPastCut = errors.New("compaction may have removed records because of later ones than the cut")
	errTombstonesGone = errors.New("compaction has removed tombstones that the store has not got, so the log has to be copied anew first")
)

// uploader writes the tail objects of one node and round. All pieces of a partition go into objects of one kind, which are
// written in order. So whatever fails, the objects that were written continue each tail without a hole.
type uploader struct {
	*Service
	name         point.Name
	small, large openObject
	buffer       []byte
	written      []upload
}

// openObject is a tail object that is being filled.
type openObject struct {
	writer   point.TailWriter
	advances []advance
}

// uploadTails uploads [from, to) of each task. It goes on after a partition that fails, but not after the store has.
func (s *Service) uploadTails(ctx context.Context, r *request) (a answer) {
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	u := uploader{Service: s, name: r.name, buffer: make([]byte, pieceBytes)}
	_, err := s.Folder(ctx)
	for i := 0; i < len(r.tasks) && err == nil; i++ {
		for t, first := r.tasks[i], true; t.from < t.to && err == nil; first = false {
			piece, epoch, readErr := u.read(ctx, &t)
			if readErr != nil {
				a.fail(readErr)
				break
			}
			object := &u.large
			if first && piece.End == t.to && len(piece.Batches) < smallBytes {
				object = &u.small
			}
			object.add(piece, advance{task: i, end: piece.End, epoch: epoch})
			t.from, err = piece.End, u.flush(ctx, object, objectBytes)
		}
	}
	for _, object := range []*openObject{&u.large, &u.small} {
		if err == nil {
			err = u.flush(ctx, object, 1)
		}
	}
	a.fail(err)
	a.uploads = u.written
	return a
}

func (o *openObject) add(piece point.Piece, to advance) {
	o.writer.Add(piece)
	if n := len(o.advances); n > 0 && o.advances[n-1].task == to.task {
		o.advances = o.advances[:n-1]
	}
	o.advances = append(o.advances, to)
}

// flush writes an object if it has at least the given size.
func (u *uploader) flush(ctx context.Context, o *openObject, bytes int) error {
	if o.writer.Size() < bytes {
		return nil
	}
	key := u.name.NewTailKey()
	data := o.writer.Finish(key)
	if err := u.Store(u.name.Folder).Put(ctx, key, data); err != nil {
		return fmt.Errorf("upload the newest records: %w", err)
	}
	u.written = append(u.written, upload{key: key, bytes: int64(len(data)), small: o == &u.small, advances: o.advances})
	o.advances = nil
	return nil
}

// read returns the next piece of a task, and the leader epoch of its last offset. Records that have left the disk since the
// round's image come from the store.
func (u *uploader) read(ctx context.Context, t *task) (piece point.Piece, epoch model.LeaderEpoch, err error) {
	err = u.onPartition(t, func(p *partition.Partition) error {
		result, err := p.ReadWait(ctx, partition.Read{
			From: t.from, MaxBytes: pieceBytes, MinOneBatch: true, Epoch: t.leaderEpoch, LastEpoch: model.NoLeaderEpoch, Buffer: u.buffer,
		})
		if err == nil {
			err = p.CheckLeader(t.leaderEpoch) // still: a follower's log may get other records
		}
		if err != nil {
			return err
		}
		var whole bool
		if piece, epoch, whole, err = pieceOf(t, result.Batches); err != nil || whole {
			return err
		}
		switch {
		case p.SealedEnd() > t.to:
			return errCleanedPastCut
		case p.LacksTombstonesFrom(t.from):
			return errTombstonesGone
		}
		epoch = max(p.LocalEpochAt(piece.End-1), epoch, 0) // the last batch may be gone
		return nil
	})
	return piece, epoch, err
}

// pieceOf returns the batches below a task's cut, and the epoch of the last. whole is set if no offset lacks its record.
func pieceOf(t *task, batches []byte) (piece point.Piece, epoch model.LeaderEpoch, whole bool, err error) {
	piece, whole = point.Piece{Topic: t.topic, Partition: t.partition, From: t.from, End: t.from}, true
	for rest := batches; len(rest) > 0 && piece.End < t.to; {
		b, after, err := record.Split(rest)
		if err == nil {
			err = b.CheckCRC()
		}
		switch {
		case err != nil:
			return piece, epoch, false, err
		case b.BaseOffset() >= t.to:
			piece.End, whole = t.to, false
		case b.NextOffset() > t.to:
			return piece, epoch, false, fmt.Errorf("the cut %d lies within a batch", t.to)
		default:
			whole = whole && b.BaseOffset() <= piece.End && b.Count() > b.LastOffsetDelta()
			piece.End, piece.Batches, epoch, rest = b.NextOffset(), batches[:len(batches)-len(after)], b.LeaderEpoch(), after
		}
	}
	if len(batches) == 0 {
		piece.End, whole = t.to, false
	}
	return piece, epoch, whole, nil
}
