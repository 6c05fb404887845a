package failover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fetch"
)

const (
	// progressWait is how long awaitCopy waits without any progress before it gives up. It looks every progressPoll.
	progressWait = 10 * time.Second
	progressPoll = time.Second
)

var errTopicDeleted = errors.New("a topic has been deleted")

// awaitCopy blocks until the local logs have committed all records of a candidate checkpoint, and then checks that they
// could be truncated to it. It waits for a lagging mirror as long as copying makes progress, because a newer candidate
// would be even further ahead.
func (c *checkpointer) awaitCopy(ctx context.Context, checkpoint *model.MirrorCheckpoint, d *detail) error {
	image := c.Image()
	goals := map[fetch.ID]fetch.Goal{}
	ends := map[fetch.ID]model.Offset{}
	for id, bounds := range checkpoint.Topics {
		topic := image.Topics.ByID(id)
		if topic == nil {
			return errTopicDeleted
		}
		for p, end := range bounds.Ends {
			if one := (fetch.ID{Topic: id, Partition: model.Partition(p)}); end != model.NoOffset {
				goals[one] = fetch.Goal{End: end, SourceEpoch: d.Topics[topic.Name].Epochs[p]}
				ends[one] = end
			}
		}
	}
	var before map[fetch.ID]fetch.State
	for progressed := time.Now(); ; {
		waiting, cancel := context.WithTimeout(ctx, progressPoll)
		err := c.Leaders.Await(waiting, goals)
		cancel()
		if err == nil {
			break
		}
		err = fmt.Errorf("the mirror has not yet copied the next checkpoint's records: %w", err)
		if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		states := c.Leaders.Report(ctx, c.Name)
		for id, end := range ends {
			if min(states[id].HighWatermark, end) > before[id].HighWatermark {
				progressed = time.Now()
			}
		}
		if c.findFinalGaps(ctx, ends, before, states) || time.Since(progressed) > progressWait {
			return err
		}
		before = states
		c.recordOutcome(ctx, time.Now(), err)
	}
	return c.checkCopy(ctx, goals, ends)
}

// checkCopy checks that truncating each log to its goal would restore the state that the source had there. An election
// at the source, or compaction, retention or tiering, may have made that impossible while the records were copied.
func (c *checkpointer) checkCopy(ctx context.Context, goals map[fetch.ID]fetch.Goal, ends map[fetch.ID]model.Offset) error {
	states := c.Leaders.Report(ctx, c.Name)
	image := c.Image()
	for id, goal := range goals {
		topic := image.Topics.ByID(id.Topic)
		state := states[id]
		switch {
		case topic == nil:
			return errTopicDeleted
		case !state.Verified:
			return fmt.Errorf("%s-%d is changing its leader", topic.Name, id.Partition)
		case divergedBelow(topic.MirroredOf(id.Partition), goal.End, goal.SourceEpoch):
			return fmt.Errorf("the source has lost records of %s-%d", topic.Name, id.Partition)
		case goal.End < state.TruncationFloor && !c.gaps.allows(topic.Name): // CheckTruncations finds the other causes
			return fmt.Errorf("%s-%d was compacted, deleted or tiered beyond the next checkpoint before it was copied",
				topic.Name, id.Partition)
		}
	}
	checking, cancel := context.WithTimeout(ctx, progressWait)
	defer cancel()
	for _, reason := range c.Leaders.CheckTruncations(checking, ends) {
		return errors.New(reason)
	}
	return nil
}
