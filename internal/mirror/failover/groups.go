package failover

import (
	"context"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/site"
)

// rewindGroups makes the groups' offsets match the logs, and returns the groups that it has left as they are.
func rewindGroups(ctx context.Context, m *site.Mirror, to *target, all []mirrorjob.FailoverPartition) ([]mirrorjob.LeftOut, error) {
	commits, err := m.Stored(ctx, model.MirrorHeld)
	if err != nil {
		return nil, err
	}
	to.rewind(commits, all)
	left, err := m.Commit(ctx, commits)
	if err != nil {
		return nil, err
	}
	for _, id := range site.Moved(m.Meta()) {
		left[id] = "it has moved here before, and may have read records that were cut off"
	}
	var leftOut []mirrorjob.LeftOut
	for _, id := range slices.Sorted(maps.Keys(left)) {
		leftOut = append(leftOut, mirrorjob.LeftOut{Kind: "group", Name: id, Reason: left[id]})
	}
	return leftOut, nil
}

// rewind changes offsets that were copied after the checkpoint into the checkpoint's, and deletes those that it does not
// have. Where it says nothing, as about share groups, an offset only goes back to the end of its log.
func (t *target) rewind(c site.Commits, all []mirrorjob.FailoverPartition) {
	partitions := make(map[model.TopicPartition]mirrorjob.FailoverPartition, len(all))
	for _, p := range all {
		partitions[model.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p
	}
	if t != nil && !t.NoGroups {
		for id, offsets := range c.Offsets {
			for name := range offsets {
				if partitions[name].Inconsistent == "" && t.filter.Group(id) {
					offsets[name] = site.Committed{Offset: model.NoOffset}
				}
			}
		}
		for name, p := range partitions {
			for id, group := range t.detail.Topics[name.Topic].Groups {
				if offset, ok := group.Offsets[name.Partition]; ok && p.Inconsistent == "" {
					c.Offsets.Set(id, name, site.Committed{Offset: offset, Metadata: string(group.Metadata[name.Partition])})
				}
			}
		}
	}
	for _, groups := range []site.GroupOffsets{c.Offsets, c.ShareStarts} {
		for id, offsets := range groups {
			if len(offsets) == 0 {
				delete(groups, id)
			}
			for name, committed := range offsets {
				committed.Offset = min(committed.Offset, partitions[name].End)
				offsets[name] = committed
			}
		}
	}
}
