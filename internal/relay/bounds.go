package relay

import (
	"context"
	"fmt"
	"sync"

	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
)

// Bounds are where a log starts, and its high watermark. Both are model.NoOffset if not known.
type Bounds struct{ Start, End model.Offset }

func unknownBounds() Bounds { return Bounds{Start: model.NoOffset, End: model.NoOffset} }

// Bounds asks each leader once for the bounds of its partitions, all leaders at the same time.
//
//	request  int16 0 | partitions
//	answer   int16 0 | for each: int64 start | int64 end
func (r *Relay) Bounds(ctx context.Context, targets []Target) []Bounds {
	bounds := make([]Bounds, len(targets))
	elsewhere := make(map[model.NodeID][]int)
	for i, to := range targets {
		if to.Leader == r.Node {
			bounds[i] = r.boundsHere(to)
		} else {
			elsewhere[to.Leader] = append(elsewhere[to.Leader], i)
		}
	}
	var asking sync.WaitGroup
	for _, places := range elsewhere {
		asking.Go(func() {
			request := codec.AppendArray(codec.Value(), places, func(w codec.Writer, i int) codec.Writer { return appendTarget(w, targets[i]) })
			answer, err := r.Ask(ctx, targets[places[0]], membership.KindBounds, request)
			fields := codec.ReadValue(answer)
			for _, i := range places {
				bounds[i] = Bounds{Start: model.Offset(fields.Int64()), End: model.Offset(fields.Int64())}
				if err != nil || fields.Err() != nil {
					bounds[i] = unknownBounds()
				}
			}
		})
	}
	asking.Wait()
	return bounds
}

// HandleBounds is the other side of Bounds.
func (r *Relay) HandleBounds(body []byte) ([]byte, error) {
	fields := codec.ReadValue(body)
	targets := codec.ReadArray(fields, readTarget)
	if err := fields.Err(); err != nil {
		return nil, fmt.Errorf("read a request for offsets: %w", err)
	}
	answer := codec.Value()
	for _, to := range targets {
		b := r.boundsHere(to)
		answer = answer.Int64(int64(b.Start)).Int64(int64(b.End))
	}
	return answer, nil
}

func (r *Relay) boundsHere(to Target) Bounds {
	p := r.Partitions.Find(to.Topic, to.Partition)
	if p == nil {
		return unknownBounds()
	}
	latest, err := p.LatestOffset(model.NoLeaderEpoch, partition.ReadUncommitted)
	if err != nil {
		return unknownBounds()
	}
	return Bounds{Start: p.Offsets().Start, End: latest.Offset}
}
