package site

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// consumedHere reports whether a member has fetched from a share partition since its start offset was last set. Only
// the partition's leader stores a leader epoch, when it loads the state for a fetch.
func consumedHere(s sharestate.Result) bool { return s.LeaderEpoch != model.NoLeaderEpoch }

// writeShareStarts sets a share group's start offsets in the topics that it does not use in this cluster.
func (g *Groups) writeShareStarts(ctx context.Context, image *meta.Image, id string, w group.MirrorWrite) (kept group.KeptTopics, err error) {
	var topics []string
	for _, c := range w.Copies {
		topics = append(topics, c.Topic)
	}
	slices.Sort(topics)
	topics = slices.Compact(topics)
	var changes []sharestate.State
	decide := func(ctx context.Context) error {
		inUse, err := g.coordinator.TopicsInUse(ctx, id, topics)
		if err != nil {
			return err
		}
		states, err := g.shares.Describe(ctx, id)
		changes, kept = changedStarts(image, states, inUse, w)
		return err
	}
	// Members cannot join while the group is locked, so it is locked only for a change.
	if err = decide(ctx); err != nil || len(changes) == 0 {
		return kept, err
	}
	err = g.coordinator.WhileShareGroupEmpty(ctx, id, true, func(ctx context.Context) error {
		if err := decide(ctx); err != nil {
			return err
		}
		return g.alterShareStarts(ctx, id, changes)
	})
	if errors.Is(err, kerr.NonEmptyGroup) {
		// Its members consume other topics. One that subscribes right now may get a record twice, as a share group always
		// may. It skips only what the group has finished at the source.
		err = g.alterShareStarts(ctx, id, changes)
	}
	return kept, err
}

// alterShareStarts stores start offsets, and deletes the states whose start is model.NoOffset.
func (g *Groups) alterShareStarts(ctx context.Context, id string, changes []sharestate.State) (err error) {
	var deleted []sharestate.Key
	var starts []sharestate.State
	for _, s := range changes {
		if s.Start == model.NoOffset {
			deleted = append(deleted, s.Key)
		} else {
			starts = append(starts, s)
		}
	}
	if len(deleted) > 0 {
		err = g.shares.Delete(ctx, id, deleted)
	}
	if err == nil && len(starts) > 0 {
		err = g.shares.Alter(ctx, id, starts)
	}
	return err
}

// changedStarts returns the copied start offsets that have to be written, sorted, and the topics that are skipped.
//
// The state does not record whether the mirror or an operator has set a start. So starts normally only move forward.
// They move back only while the topic is held, as in a failover, or with Overwrite.
func changedStarts(
	image *meta.Image, states []sharestate.Result, inUse []string, w group.MirrorWrite,
) (changes []sharestate.State, kept group.KeptTopics) {
	consumed := make(map[model.TopicID]bool)
	for _, s := range states {
		consumed[s.Topic] = consumed[s.Topic] || consumedHere(s)
	}
	for _, c := range w.Copies {
		t := image.Topics.ByName(c.Topic)
		key := sharestate.Key{Topic: t.ID, Partition: c.Partition}
		i, exists := slices.BinarySearchFunc(states, key, sharestate.Result.Compare)
		switch {
		case consumed[t.ID] && !w.Overwrite:
			kept.Committed = append(kept.Committed, c.Topic)
		case slices.Contains(inUse, c.Topic):
			kept.InUse = append(kept.InUse, c.Topic)
		case !exists && c.Offset == model.NoOffset:
		case !exists, w.Overwrite, states[i].Start < c.Offset, states[i].Start > c.Offset && t.Mirror.Phase == model.MirrorHeld:
			changes = append(changes, sharestate.State{Key: key, Start: c.Offset})
		}
	}
	slices.SortFunc(changes, func(a, b sharestate.State) int { return a.Key.Compare(b.Key) })
	slices.Sort(kept.Committed)
	slices.Sort(kept.InUse)
	return changes, group.KeptTopics{Committed: slices.Compact(kept.Committed), InUse: slices.Compact(kept.InUse)}
}
