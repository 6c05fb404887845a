package point

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// downloadsMax is how many tail objects are read at a time. A day has thousands, and most are small.
const downloadsMax = 8

// ReadTails passes the tails of some partitions to take, each in the order of its offsets and without holes, from
// Partition.From to Partition.Cut. It reads every object that they need once, whole, and checks it.
func (p *Point) ReadTails(ctx context.Context, store objstore.Store, want Selection, take func(Piece) error) error {
	r := tailReader{point: p, take: take, next: make(map[partitionID]model.Offset)}
	for topic, partitions := range p.Partitions {
		for n, part := range partitions {
			if len(part.Runs) > 0 && (want == nil || want(topic, model.Partition(n))) {
				r.next[partitionID{topic, model.Partition(n)}] = part.From
			}
		}
	}
	for some := range slices.Chunk(p.TailsOf(want), downloadsMax) {
		pieces, errs := make([][]Piece, len(some)), make([]error, len(some))
		var downloads sync.WaitGroup
		for i := range some {
			downloads.Go(func() { pieces[i], errs[i] = readTail(ctx, store, &some[i]) })
		}
		downloads.Wait()
		for i := range some {
			if errs[i] != nil {
				return fmt.Errorf("read %s: %w", some[i].Key, errs[i])
			}
			if err := r.pass(&some[i], pieces[i]); err != nil {
				return err
			}
		}
	}
	for id, next := range r.next {
		if cut := p.Partitions[id.topic][id.partition].Cut; next != cut {
			return fmt.Errorf("read %s: %w: the tail of %s ends at %d, and its cut is %d", p.Key, ErrCorrupt, r.name(id), next, cut)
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
	// next has how far each wanted tail has been passed on.
	next map[partitionID]model.Offset
}

// pass passes on the pieces of one object that belong to the wanted tails.
func (r *tailReader) pass(t *Tail, pieces []Piece) error {
	for _, piece := range pieces {
		id := partitionID{piece.Topic, piece.Partition}
		next, wanted := r.next[id]
		if !wanted || piece.End <= next {
			continue
		}
		part := &r.point.Partitions[id.topic][id.partition]
		if !slices.ContainsFunc(part.Runs, func(run Run) bool { return run.has(t) }) {
			continue // of a tail that was given up, as after an unclean election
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
