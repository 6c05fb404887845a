package service

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
)

// allocateWait is how long a producer waits for the controller. It then gets a retriable error, and may ask another broker.
const allocateWait = 5 * time.Second

// producerIDs hands out producer ids from blocks that the controller allocates,
// so that most producers cost no change of metadata.
type producerIDs struct {
	allocate func(context.Context) (controller.ProducerIDs, error)
	// spare offers the block that keepSpareIDs has got in advance.
	spare chan controller.ProducerIDs
	// turn is a lock that can be waited for with a context: the holder may be
	// asking the controller.
	turn chan struct{}
	// The unused ids are [first, end). Guarded by turn.
	first, end model.ProducerID
}

func newProducerIDs(allocate func(context.Context) (controller.ProducerIDs, error)) *producerIDs {
	return &producerIDs{allocate: allocate, spare: make(chan controller.ProducerIDs), turn: make(chan struct{}, 1)}
}

// next returns an id that no producer has had. It gives up a block below least, which a restore or a mirror has raised.
func (p *producerIDs) next(ctx context.Context, least model.ProducerID) (model.ProducerID, error) {
	ctx, cancel := context.WithTimeout(ctx, allocateWait)
	defer cancel()
	select {
	case p.turn <- struct{}{}:
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	defer func() { <-p.turn }()
	for p.first == p.end || p.first < least {
		block, err := p.nextBlock(ctx)
		if err != nil {
			return 0, fmt.Errorf("allocate producer ids: %w", err)
		}
		p.first, p.end = block.First, block.First+model.ProducerID(block.Count)
	}
	id := p.first
	p.first++
	return id, nil
}

func (p *producerIDs) nextBlock(ctx context.Context) (controller.ProducerIDs, error) {
	select {
	case block := <-p.spare:
		return block, nil
	default:
		return p.allocate(ctx)
	}
}

// keepSpareIDs has one block ready until ctx ends, so that producers can start while the controllers are away.
func (c *Coordinator) keepSpareIDs(ctx context.Context) {
	for c.relay.Network != nil {
		if _, err := c.relay.AwaitImage(ctx, c.wantsSpareIDs); err != nil {
			return
		}
		block, err := c.ids.allocate(ctx)
		if err != nil {
			if retry.Sleep(ctx, time.Second) != nil {
				return
			}
			continue
		}
		select {
		case c.ids.spare <- block:
		case <-ctx.Done():
			return
		}
	}
}

// wantsSpareIDs reports whether this node is a broker of a cluster whose producers use ids. A mirror has to doubt the retries of every
// producer whose id both clusters may have given out, so a cluster with mirrors takes no id that it does not need.
func (c *Coordinator) wantsSpareIDs(image *meta.Image) bool {
	self := image.Brokers.ByID(c.relay.Node)
	return self != nil && !self.Fenced && !self.ControllerOnly() && image.NextProducerID > 0 && image.Mirrors.Len() == 0 && !image.Bucket.Restoring()
}
