package failover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fetch"
)

// progressWait is how long a cut is awaited while the copy gets no nearer to it.
const progressWait = 10 * time.Second

var errTopicDeleted = errors.New("a topic has been deleted")

// awaitCopy returns once the logs have committed a checkpoint, and can be cut back to it. A mirror that lags is awaited for
// as long as it makes progress: a newer cut would be further away.
func (t *taker) awaitCopy(ctx context.Context, c *model.MirrorCheckpoint, d *detail) error {
	image, goals, ends := t.Image(), map[fetch.ID]fetch.Goal{}, map[fetch.ID]model.Offset{}
	for id, bounds := range c.Topics {
		topic := image.Topics.ByID(id)
		if topic == nil {
			return errTopicDeleted
		}
		for p, end := range bounds.Ends {
			if one := (fetch.ID{Topic: id, Partition: model.Partition(p)}); end != model.NoOffset {
				goals[one], ends[one] = fetch.Goal{End: end, SourceEpoch: d.Topics[topic.Name].Epochs[p]}, end
			}
		}
	}
	for before := model.NoOffset; ; {
		waiting, cancel := context.WithTimeout(ctx, progressWait)
		err := t.Leaders.Await(waiting, goals)
		cancel()
		if err == nil {
			break
		}
		err = fmt.Errorf("the copy has not reached it: %w", err)
		if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		var copied model.Offset
		for id, state := range t.Leaders.Report(ctx, t.Name) {
			copied += max(0, min(state.HighWatermark, ends[id]))
		}
		if copied <= before {
			return err
		}
		before = copied
		t.review(ctx, time.Now(), err)
	}
	return t.checkCopy(ctx, goals, ends)
}

// checkCopy fails if a log that has reached its goal lacks records that the source had then.
func (t *taker) checkCopy(ctx context.Context, goals map[fetch.ID]fetch.Goal, ends map[fetch.ID]model.Offset) error {
	states, image := t.Leaders.Report(ctx, t.Name), t.Image()
	for id, goal := range goals {
		switch topic, state := image.Topics.ByID(id.Topic), states[id]; {
		case topic == nil:
			return errTopicDeleted
		case !state.Settled:
			return fmt.Errorf("%s-%d is changing its leader", topic.Name, id.Partition)
		case replaced(topic.MirroredOf(id.Partition), goal.End, goal.SourceEpoch):
			return fmt.Errorf("the source has lost records of %s-%d", topic.Name, id.Partition)
		case goal.End < state.CutMin:
			return fmt.Errorf("%s-%d was compacted, deleted or tiered beyond the cut before that was copied", topic.Name, id.Partition)
		}
	}
	checking, cancel := context.WithTimeout(ctx, progressWait)
	defer cancel()
	for _, reason := range t.Leaders.CheckCuts(checking, ends) {
		return errors.New(reason)
	}
	return nil
}
