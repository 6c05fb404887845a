package point

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// downloadsMax is the number of tail objects that are downloaded concurrently. A cluster writes thousands a day, mostly
// small ones.
const downloadsMax = 8

// ReadTails calls take with the pieces of the selected partitions' tails. A partition's pieces come in offset order,
// and cover [Partition.From, Partition.Cut) without gaps. Each required object is downloaded once, and verified.
func (p *Point) ReadTails(ctx context.Context, store objstore.Store, want Selection, take func(Piece) error) error {
	r := tailReader{point: p, take: take, next: make(map[partitionID]model.Offset)}
	for topic, partitions := range p.Partitions {
		for n, part := range partitions {
			if len(part.Runs) == 0 {
				continue
			}
			if want == nil || want(topic, model.Partition(n)) {
				r.next[partitionID{topic, model.Partition(n)}] = part.From
			}
		}
	}
	for chunk := range slices.Chunk(p.TailsOf(want), downloadsMax) {
		pieces := make([][]Piece, len(chunk))
		errs := make([]error, len(chunk))
		var downloads sync.WaitGroup
		for i := range chunk {
			downloads.Go(func() { pieces[i], errs[i] = readTail(ctx, store, &chunk[i]) })
		}
		downloads.Wait()
		for i := range chunk {
			if errs[i] != nil {
				return fmt.Errorf("read %s: %w", chunk[i].Key, errs[i])
			}
			if err := r.deliver(&chunk[i], pieces[i]); err != nil {
				return err
			}
		}
	}
	for id, next := range r.next {
		if cut := p.Partitions[id.topic][id.partition].Cut; next != cut {
			return fmt.Errorf("read %s: %w: the tail of %s ends at %d, and its cut is %d",
				p.Key, ErrCorrupt, r.name(id), next, cut)
		}
	}
	return nil
}

func readTail(ctx context.Context, store objstore.Store, t *Tail) ([]Piece, error) {
	data, err := store.GetAll(ctx, t.Key, t.Bytes)
	if err != nil {
		return nil, err
	}
	return DecodeTail(t.Key, data)
}

type partitionID struct {
	topic     model.TopicID
	partition model.Partition
}

// tailReader is the state of ReadTails.
type tailReader struct {
	point *Point
	take  func(Piece) error
	// next is the next offset to deliver, for each selected partition that has a tail.
	next map[partitionID]model.Offset
}

// deliver calls r.take with those pieces of one tail object that continue a selected partition's tail.
func (r *tailReader) deliver(t *Tail, pieces []Piece) error {
	for _, piece := range pieces {
		id := partitionID{piece.Topic, piece.Partition}
		next, wanted := r.next[id]
		if !wanted || piece.End <= next {
			continue
		}
		part := &r.point.Partitions[id.topic][id.partition]
		if !slices.ContainsFunc(part.Runs, func(run Run) bool { return run.includes(t) }) {
			continue // the piece belongs to an abandoned tail, as after an unclean election
		}
		if piece.From > next || piece.End > part.Cut {
			return fmt.Errorf("read %s: %w: it has [%d, %d) of %s, which does not continue at %d up to %d",
				t.Key, ErrCorrupt, piece.From, piece.End, r.name(id), next, part.Cut)
		}
		rest, err := piece.from(next)
		if err != nil {
			return fmt.Errorf("read %s from %s: %w", r.name(id), t.Key, err)
		}
		if err := r.take(rest); err != nil {
			return err
		}
		r.next[id] = piece.End
	}
	return nil
}

func (r *tailReader) name(id partitionID) model.TopicPartition {
	return model.TopicPartition{Topic: r.point.Image.Topics.ByID(id.topic).Name, Partition: id.partition}
}
