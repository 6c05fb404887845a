package service

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// producerIDs hands out producer ids from blocks that the controller allocates,
// so that most producers cost no change of metadata.
type producerIDs struct {
	allocate func(context.Context) (controller.ProducerIDs, error)
	// turn is a lock that can be waited for with a context: the holder may be
	// asking the controller.
	turn chan struct{}
	// The unused ids are [first, end). Guarded by turn.
	first, end model.ProducerID
}

func newProducerIDs(allocate func(context.Context) (controller.ProducerIDs, error)) *producerIDs {
	return &producerIDs{allocate: allocate, turn: make(chan struct{}, 1)}
}

// next returns an id that no producer has had. It gives up a block below least, which a restore or a mirror has raised.
func (p *producerIDs) next(ctx context.Context, least model.ProducerID) (model.ProducerID, error) {
	select {
	case p.turn <- struct{}{}:
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	defer func() { <-p.turn }()
	if p.first == p.end || p.first < least {
		block, err := p.allocate(ctx)
		if err != nil {
			return 0, fmt.Errorf("allocate producer ids: %w", err)
		}
		p.first, p.end = block.First, block.First+model.ProducerID(block.Count)
	}
	id := p.first
	p.first++
	return id, nil
}
