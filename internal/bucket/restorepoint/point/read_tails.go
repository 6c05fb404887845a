package point

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// downloadsMax is the number of tail objects that are downloaded concurrently. A cluster writes thousands a day, mostly
// small ones.
const downloadsMax = 8

// ReadTails calls take with the pieces of the selected partitions' tails. A partition's pieces come in offset order,
// and cover [Partition.From, Partition.Uploaded()) without gaps. Each required object is downloaded once, and verified.
func (p *Point) ReadTails(ctx context.Context, store objstore.Store, want Selection, take func(Piece) error) error {
	r := TailReader{Take: take, Download: func(t *Tail) ([]Piece, error) { return t.Read(ctx, store) }}
	return r.Read(p, func(topic model.TopicID, n model.Partition) *TailPosition {
		if want != nil && !want(topic, n) {
			return nil
		}
		return new(TailPosition)
	})
}

// ErrSkip is returned by TailReader.Download to go on without an object.
var ErrSkip = errors.New("the object is skipped")

// TailReader is ReadTails with two additions: it can continue after a failure, and go on without some objects.
type TailReader struct {
	// Download is called concurrently, at most once for each object.
	Download func(*Tail) ([]Piece, error)
	Take     func(Piece) error
	// Lose, if set, is called with the offsets that a skipped object had, as a piece without batches.
	Lose func(p Piece, key string)

	point     *Point
	positions map[partitionID]*TailPosition // of the selected partitions that have a tail
	skipped   []Tail
}

// TailPosition is how far a partition's tail has been read. The zero value is its beginning.
type TailPosition struct {
	next model.Offset
	// sequence is that of the first object that may have the offset next.
	sequence int64
}

// PositionAt returns the position of a log that ends at an offset. last is where an earlier read of this tail has stopped,
// or zero. If it is at that offset, fewer objects are downloaded again.
func (p *Partition) PositionAt(end model.Offset, last TailPosition) TailPosition {
	at := TailPosition{next: min(max(end, p.From), p.Uploaded())}
	if i := slices.IndexFunc(p.Runs, func(r Run) bool { return r.End > at.next }); i >= 0 {
		at.sequence = p.Runs[i].First
	}
	if last.next == at.next {
		at.sequence = max(at.sequence, last.sequence)
	}
	return at
}

// Read reads the tails of the partitions for which position is not nil, and advances their positions.
func (r *TailReader) Read(p *Point, position func(model.TopicID, model.Partition) *TailPosition) error {
	r.point = p
	r.positions = make(map[partitionID]*TailPosition)
	first := int64(math.MaxInt64)
	needed := p.TailsOf(func(topic model.TopicID, n model.Partition) bool {
		part := &p.Partitions[topic][n]
		at := position(topic, n)
		if at == nil || len(part.Runs) == 0 || at.next == part.Uploaded() {
			return false
		}
		at.next = max(at.next, part.From)
		r.positions[partitionID{topic, n}] = at
		first = min(first, at.sequence)
		return true
	})
	for chunk := range slices.Chunk(slices.DeleteFunc(needed, func(t Tail) bool { return t.Sequence < first }), downloadsMax) {
		pieces := make([][]Piece, len(chunk))
		errs := make([]error, len(chunk))
		var downloads sync.WaitGroup
		for i := range chunk {
			downloads.Go(func() { pieces[i], errs[i] = r.Download(&chunk[i]) })
		}
		downloads.Wait()
		for i := range chunk {
			t := &chunk[i]
			var err error
			switch {
			case errors.Is(errs[i], ErrSkip):
				r.skipped = append(r.skipped, *t)
			case errs[i] != nil:
				err = fmt.Errorf("read %s: %w", t.Key, errs[i])
			default:
				err = r.deliver(t, pieces[i])
			}
			if err != nil {
				r.stopAt(t)
				return err
			}
		}
	}
	for id, at := range r.positions {
		if end := p.Partitions[id.topic][id.partition].Uploaded(); !r.skipTo(id, end) {
			return fmt.Errorf("read %s: %w: the tail of %s ends at %d instead of %d",
				p.Key, ErrCorrupt, r.name(id), at.next, end)
		}
	}
	return nil
}

// stopAt records that the objects before t need not be downloaded again. A position stays at a skipped object, which
// may be the reason for a gap that is found later.
func (r *TailReader) stopAt(t *Tail) {
	for id, at := range r.positions {
		if skipped := r.skippedOf(id); skipped != nil {
			at.sequence = skipped.Sequence
		} else {
			at.sequence = max(at.sequence, t.Sequence)
		}
	}
}

// skippedOf returns the first skipped object that may have a partition's next offset, or nil.
func (r *TailReader) skippedOf(id partitionID) *Tail {
	for i := range r.skipped {
		if t := &r.skipped[i]; t.Sequence >= r.positions[id].sequence && r.point.Partitions[id.topic][id.partition].Uses(t) {
			return t
		}
	}
	return nil
}

// skipTo reports whether a partition has been read up to an offset, apart from what skipped objects had.
func (r *TailReader) skipTo(id partitionID, offset model.Offset) bool {
	at := r.positions[id]
	if at.next >= offset {
		return true
	}
	t := r.skippedOf(id)
	if t == nil {
		return false
	}
	if r.Lose != nil {
		r.Lose(Piece{Topic: id.topic, Partition: id.partition, From: at.next, End: offset}, t.Key)
	}
	at.next = offset
	return true
}

// Uses reports whether a tail object may have a piece of the partition.
func (p *Partition) Uses(t *Tail) bool {
	return slices.ContainsFunc(p.Runs, func(run Run) bool { return run.Includes(t) })
}

// Read downloads and verifies a tail object, repeatedly if it seems lost.
func (t *Tail) Read(ctx context.Context, store objstore.Store) (pieces []Piece, err error) {
	err = Reread(store, func(from objstore.Store) error {
		data, err := from.GetAll(objstore.For(ctx, objstore.ForTail), t.Key, t.Bytes)
		if err == nil {
			pieces, err = DecodeTail(t.Key, data)
		}
		return err
	})
	return pieces, err
}

type partitionID struct {
	topic     model.TopicID
	partition model.Partition
}

// deliver calls r.Take with those pieces of one tail object that continue a selected partition's tail.
func (r *TailReader) deliver(t *Tail, pieces []Piece) error {
	for _, piece := range pieces {
		id := partitionID{piece.Topic, piece.Partition}
		at := r.positions[id]
		if at == nil || piece.End <= at.next {
			continue
		}
		part := &r.point.Partitions[id.topic][id.partition]
		if !part.Uses(t) {
			continue // the piece belongs to an abandoned tail, as after an unclean election
		}
		if piece.End > part.Uploaded() || !r.skipTo(id, piece.From) {
			return fmt.Errorf("read %s: %w: it has [%d, %d) of %s, which does not continue at %d up to %d",
				t.Key, ErrCorrupt, piece.From, piece.End, r.name(id), at.next, part.Uploaded())
		}
		rest, err := piece.from(at.next)
		if err != nil {
			return fmt.Errorf("read %s from %s: %w", r.name(id), t.Key, err)
		}
		if err := r.Take(rest); err != nil {
			return err
		}
		at.next = piece.End
		at.sequence = t.Sequence
	}
	return nil
}

func (r *TailReader) name(id partitionID) model.TopicPartition {
	return model.TopicPartition{Topic: r.point.Image.Topics.ByID(id.topic).Name, Partition: id.partition}
}
