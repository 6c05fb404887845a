package consumers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/model"
)

// Undo is the plan that takes a change back.
type Undo struct {
	Plan *Plan
	Kept *insight.Kept
	// LeftOut has a sentence for each topic that cannot have its offsets back.
	LeftOut []string
}

// PlanUndo plans to take back the change with a number, or with 0 the last. With an error it
// returns what it has found until then.
func (c Client) PlanUndo(ctx context.Context, id string, number int64) (u Undo, _ error) {
	past, err := c.Past(ctx, id)
	if err != nil {
		return u, err
	}
	kept, err := choose(past, number)
	if err != nil {
		return u, fmt.Errorf("group %q: %w", id, err)
	}
	g, err := c.Find(ctx, id)
	switch {
	case errors.Is(err, ErrNoGroup) && kept.Share:
		g = &Summary{Group: id, Type: Share}
	case errors.Is(err, ErrNoGroup):
		g = &Summary{Group: id, Type: Classic}
	case err != nil:
		return u, err
	case kept.Share != (g.Type == Share):
		return u, refusef("change %d is of an earlier group; %q is a %s group now, which you would have to delete first", kept.Number, id, g.Type)
	}
	u.Kept = kept
	topics, leftOut, err := c.sameTopics(ctx, kept.Before)
	if u.LeftOut = leftOut; err != nil {
		return u, err
	}
	var moves []Move
	for _, o := range kept.Before {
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
	u.Plan = newPlan(g, moves, c.extents(ctx, slices.Collect(maps.Keys(topics))))
	return u, nil
}

// choose finds a change by its number, or with 0 the last.
func choose(past insight.Past, number int64) (*insight.Kept, error) {
	for i, kept := range past.Kept {
		if number == 0 || kept.Number == number {
			return &past.Kept[i], nil
		}
	}
	switch {
	case !past.Keeps:
		return nil, Refusal("the cluster keeps old offsets only from metadata.version 31 on")
	case number != 0:
		return nil, fmt.Errorf("change %d %w", number, ErrNotKept)
	}
	return nil, Refusal("no reset or deletion is kept, so there is nothing to undo")
}

// sameTopics returns the topics that are still those of the offsets, and tells of the others.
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
