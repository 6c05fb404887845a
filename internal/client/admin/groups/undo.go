package groups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Undo is the plan that reverts an offset change.
type Undo struct {
	Plan   *Plan
	Change *insight.OffsetChange
	// LeftOut has a sentence for each topic whose offsets cannot be restored.
	LeftOut []string
}

// PlanUndo plans to revert the change with the given number, or the last one for 0. On error it returns what it has found so far.
func (c Client) PlanUndo(ctx context.Context, id string, number int64) (u Undo, _ error) {
	past, err := c.Past(ctx, id)
	if err != nil {
		return u, err
	}
	saved, err := choose(past, number)
	if err != nil {
		return u, fmt.Errorf("group %q: %w", id, err)
	}
	g, err := c.Find(ctx, id)
	switch {
	case errors.Is(err, ErrNoGroup) && saved.Share:
		g = &Summary{Group: id, Type: Share}
	case errors.Is(err, ErrNoGroup):
		g = &Summary{Group: id, Type: Classic}
	case err != nil:
		return u, err
	case saved.Share != (g.Type == Share):
		return u, refusef("change %d is of an earlier group; %q is a %s group now, which you would have to delete first",
			saved.Number, id, g.Type)
	}
	u.Change = saved
	topics, leftOut, err := c.sameTopics(ctx, saved.Before)
	u.LeftOut = leftOut
	if err != nil {
		return u, err
	}
	var moves []Move
	for _, o := range saved.Before {
		if topicID, ok := topics[o.Topic]; ok && topicID.String() == o.TopicID {
			m := Move{Topic: o.Topic, Partition: o.Partition, topicID: topicID, leaderEpoch: o.LeaderEpoch, metadata: string(o.Metadata)}
			if o.Offset >= 0 {
				m.To = &o.Offset
			}
			moves = append(moves, m)
		}
	}
	if len(moves) == 0 {
		return u, ErrTopicsGone
	}
	u.Plan = newPlan(g, moves, c.logRanges(ctx, slices.Collect(maps.Keys(topics))))
	return u, nil
}

// choose finds a change by its number, or with 0 the last.
func choose(past insight.Past, number int64) (*insight.OffsetChange, error) {
	for i, saved := range past.OffsetChanges {
		if number == 0 || saved.Number == number {
			return &past.OffsetChanges[i], nil
		}
	}
	if number != 0 {
		return nil, fmt.Errorf("change %d %w", number, ErrNoSuchChange)
	}
	return nil, Refusal("no reset or deletion is kept, so there is nothing to undo")
}

// sameTopics returns the topics that still have the id under which the offsets were saved, and a sentence for each of the others.
func (c Client) sameTopics(ctx context.Context, offsets []insight.Offset) (same map[string]model.TopicID, leftOut []string, _ error) {
	were := make(map[string]string)
	for _, o := range offsets {
		were[o.Topic] = o.TopicID
	}
	known, err := c.Cluster.ListTopicsWithInternal(ctx, slices.Collect(maps.Keys(were))...)
	if err != nil {
		return nil, nil, fmt.Errorf("look the topics up: %w", err)
	}
	same = make(map[string]model.TopicID)
	for _, t := range known.Sorted() {
		switch id := model.TopicID(t.ID); {
		case errors.Is(t.Err, kerr.UnknownTopicOrPartition):
			leftOut = append(leftOut, fmt.Sprintf("Topic %q is left out: it is deleted.", t.Topic))
		case t.Err != nil:
			return nil, nil, fmt.Errorf("topic %q: %w", t.Topic, t.Err)
		case id.String() != were[t.Topic]:
			leftOut = append(leftOut, fmt.Sprintf("Topic %q is left out: another topic has its name now.", t.Topic))
		default:
			same[t.Topic] = id
		}
	}
	return same, leftOut, nil
}
