package service

import (
	"context"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// MirrorOffsets stores offsets that a mirror has copied from its source for the group id, and returns once they are
// committed. It skips the topics that the group uses in this cluster; group.Groups.MirrorOffsets has the rules.
func (c *Coordinator) MirrorOffsets(ctx context.Context, id string, w group.MirrorWrite) (group.KeptTopics, error) {
	var kept group.KeptTopics
	err := c.try(ctx, id, func(s *group.Groups, now time.Time) (out outcome, err error) {
		out, kept, err = s.MirrorOffsets(now, id, w)
		return out, err
	})
	if err != nil {
		return group.KeptTopics{}, err // the event may still be running
	}
	return kept, nil
}

// TopicsInUse returns those of the topics that the group id uses, as group.Groups.Uses defines it.
func (c *Coordinator) TopicsInUse(ctx context.Context, id string, topics []string) ([]string, error) {
	used := slices.Clone(topics)
	err := c.read(ctx, c.PartitionFor(id), func(s *group.Groups) {
		used = slices.DeleteFunc(used, func(topic string) bool { return !s.Uses(id, topic) })
	})
	if err != nil {
		return nil, err
	}
	return used, nil
}

// MirrorStates is group.Groups.MirrorStates for all groups that this node coordinates.
func (c *Coordinator) MirrorStates(ctx context.Context, mirror *meta.Mirror, topics map[string]*meta.Topic) ([]group.MirrorState, error) {
	var all []group.MirrorState
	err := c.listLed(func(p model.Partition) error {
		var some []group.MirrorState
		err := c.read(ctx, p, func(s *group.Groups) { some = s.MirrorStates(mirror, topics) })
		if err == nil {
			all = append(all, some...)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}
