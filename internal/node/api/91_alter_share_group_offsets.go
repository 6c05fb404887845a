package api

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// AlterShareGroupOffsets (key 91), v0.
//
// Behaviour: sets the start offsets of an empty share group, and creates the group if there is none. Its
// acknowledgements and delivery counts in those partitions are deleted. With an offset of -1, share.auto.offset.reset
// applies again.
// Divergence: a start below -1 is INVALID_REQUEST.

func (h *Handler) alterShareGroupOffsets(ctx context.Context, c call, r *kmsg.AlterShareGroupOffsetsRequest) (kmsg.Response, error) {
	c = c.withImage(h.committedImage(ctx))
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	wanted := make(map[sharestate.Key]model.Offset)
	for _, t := range r.Topics {
		resp.Topics = append(resp.Topics, c.checkShareStarts(t, wanted))
	}
	var starts []sharestate.State
	for _, key := range slices.SortedFunc(maps.Keys(wanted), sharestate.Key.Compare) {
		starts = append(starts, sharestate.State{Key: key, Start: wanted[key]})
	}
	err := h.changeShareStates(ctx, r.GroupID, true, func(ctx context.Context, states []sharestate.Result) error {
		if len(starts) == 0 {
			return nil
		}
		if err := h.Groups.SaveShareStarts(ctx, c.author(), r.GroupID, undo.Set, replacedStarts(states, starts)); err != nil {
			return err
		}
		return h.ShareStates.Alter(ctx, r.GroupID, starts)
	})
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage, resp.Topics = coordinator.CodeOf(err).Code, errorMessage(err), nil
	}
	return resp, nil
}

// replacedStarts returns the current states whose start offset differs from the wanted one. states must be sorted.
func replacedStarts(states []sharestate.Result, wanted []sharestate.State) (replaced []sharestate.Result) {
	for _, next := range wanted {
		old := sharestate.Result{Key: next.Key, Start: sharestate.NoStart}
		if i, ok := slices.BinarySearchFunc(states, next.Key, sharestate.Result.Compare); ok {
			old = states[i]
		}
		if old.Start != next.Start {
			replaced = append(replaced, old)
		}
	}
	return replaced
}

// checkShareStarts returns a topic's response entry, and adds the start offsets that are valid to wanted.
func (c call) checkShareStarts(
	t kmsg.AlterShareGroupOffsetsRequestTopic, wanted map[sharestate.Key]model.Offset,
) kmsg.AlterShareGroupOffsetsResponseTopic {
	out := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
	topic, missing := c.topic(t.Topic)
	if missing == nil {
		out.TopicID = topic.ID
	}
	for _, p := range t.Partitions {
		var err error
		switch start := model.Offset(p.StartOffset); {
		case missing != nil && isTopicDenial(missing):
			err = missing
		case missing != nil || p.Partition < 0 || int(p.Partition) >= len(topic.Partitions):
			// The name is left out: it may be long, and would be repeated for every partition.
			err = wire.Errorf(kerr.UnknownTopicOrPartition, "there is no such topic or partition")
		case start < sharestate.NoStart:
			err = wire.Errorf(kerr.InvalidRequest, "a share group cannot start at offset %d", start)
		default:
			wanted[sharestate.Key{Topic: topic.ID, Partition: model.Partition(p.Partition)}] = start
		}
		out.Partitions = append(out.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{
			Partition: p.Partition, ErrorCode: wireCode(err), ErrorMessage: errorMessage(err),
		})
	}
	return out
}
