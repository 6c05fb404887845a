package api

import (
	"context"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/model"
)

// noteShareStarts tells a request's change where a share group has started before it.
func noteShareStarts(ctx context.Context, group string, states []sharestate.Result) {
	c, ok := ctx.Value(changeKey{}).(*change)
	if !ok {
		return
	}
	image, starts := c.h.Image(), make(offsets)
	for _, s := range states {
		if topic := image.Topics.ByID(s.Topic); topic != nil {
			starts[model.TopicPartition{Topic: topic.Name, Partition: s.Partition}] = s.Start
		}
	}
	c.offsets[group] = starts
}

// shareOffsetsSet also tells of a start that stays: the acknowledgements behind it are gone.
func (c *change) shareOffsetsSet(r *kmsg.AlterShareGroupOffsetsRequest, answer *kmsg.AlterShareGroupOffsetsResponse) {
	old, now := make(offsets), make(offsets)
	for i, t := range answer.Topics {
		for j, p := range t.Partitions {
			if p.ErrorCode != 0 {
				continue
			}
			name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
			now[name] = model.Offset(r.Topics[i].Partitions[j].StartOffset)
			if before, was := c.offsets[r.GroupID][name]; was {
				old[name] = before
			}
		}
	}
	if len(now) > 0 {
		c.add("Offsets reset", nil, fact{"group", r.GroupID}, fact{"old", old.text()}, fact{"new", now.text()})
	}
}

func (c *change) shareOffsetsDeleted(r *kmsg.DeleteShareGroupOffsetsRequest, answer *kmsg.DeleteShareGroupOffsetsResponse) {
	deleted := make(map[string]bool)
	for _, t := range answer.Topics {
		deleted[t.Topic] = t.ErrorCode == 0
	}
	gone := c.offsets[r.GroupID]
	maps.DeleteFunc(gone, func(name model.TopicPartition, _ model.Offset) bool { return !deleted[name.Topic] })
	if len(gone) > 0 {
		c.add("Offsets deleted", nil, fact{"group", r.GroupID}, fact{"offsets", gone.text()})
	}
}
