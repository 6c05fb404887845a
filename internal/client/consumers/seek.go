package consumers

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/model"
)

// Seek says where offsets are to go.
type Seek struct {
	To     *position.Position // nil: to the offsets of the source, plus By
	By     int64
	Chosen Selection // empty: all topics that the source has offsets of
}

// PlanSeek plans to move a group's offsets, within the log. The source is the group itself, or one to copy from.
func (c Client) PlanSeek(ctx context.Context, g, source *Summary, o Seek) (*Plan, error) {
	if len(o.Chosen) == 0 {
		o.Chosen = make(Selection)
		for topic := range source.Lag.Topics {
			o.Chosen[topic] = nil
		}
	}
	if len(o.Chosen) == 0 {
		return nil, fmt.Errorf("group %q %w", source.Group, ErrNoOffsets)
	}
	known, err := c.Cluster.ListTopicsWithInternal(ctx, o.Chosen.Topics()...)
	if err != nil {
		return nil, fmt.Errorf("look the topics up: %w", err)
	}
	moves, err := o.Chosen.blankMoves(known)
	if err != nil {
		return nil, err
	}
	logs := c.extents(ctx, o.Chosen.Topics())
	if moves, err = c.aim(ctx, moves, o, source, logs); err != nil {
		return nil, err
	}
	return newPlan(g, moves, logs), nil
}

// aim gives moves their targets. It drops those that have no offset to go by.
func (c Client) aim(ctx context.Context, moves []Move, o Seek, source *Summary, logs map[model.TopicPartition]extent) (aimed []Move, err error) {
	var resolved kadm.Offsets
	if o.To != nil {
		if resolved, err = o.To.Resolve(ctx, c.Cluster.Client, o.Chosen.Topics()...); err != nil {
			return nil, err
		}
	}
	for _, m := range moves {
		log, answered := logs[model.TopicPartition{Topic: m.Topic, Partition: m.Partition}]
		from := source.offsetOf(m.Topic, m.Partition)
		switch at, ok := resolved.Lookup(m.Topic, int32(m.Partition)); {
		case ok:
			m.To = new(model.Offset(at.At))
		case o.To != nil || !answered:
			return nil, refusef("the leader of partition %d of topic %q does not answer", m.Partition, m.Topic)
		case from == nil:
			continue
		default:
			m.To = new(log.clamp(log.clamp(*from) + min(model.Offset(o.By), log.end)))
		}
		aimed = append(aimed, m)
	}
	if len(aimed) == 0 {
		return nil, fmt.Errorf("group %q %w", source.Group, ErrNothingToShift)
	}
	return aimed, nil
}
