package failover

import (
	"context"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/site"
)

// rewindGroups resets the groups' offsets to match the truncated logs. It returns the groups that it has not changed,
// with the reasons.
func rewindGroups(ctx context.Context, m *site.Mirror, to *target, all []mirrorjob.FailoverPartition) ([]mirrorjob.LeftOut, error) {
	commits, err := m.Stored(ctx, model.MirrorHeld)
	if err != nil {
		return nil, err
	}
	to.rewind(commits, all)
	skipped, err := m.Commit(ctx, commits)
	if err != nil {
		return nil, err
	}
	for _, id := range site.Moved(m.Meta()) {
		skipped[id] = "it has moved here before, and may have read records that were truncated"
	}
	var leftOut []mirrorjob.LeftOut
	for _, id := range slices.Sorted(maps.Keys(skipped)) {
		leftOut = append(leftOut, mirrorjob.LeftOut{Kind: "group", Name: id, Reason: skipped[id]})
	}
	return leftOut, nil
}

// rewind changes the stored offsets in c, in place, to those that the groups must have after the failover. If the
// checkpoint covers the group and the partition, the offset becomes the checkpoint's, or is deleted if the checkpoint
// has none. All offsets, including those of share groups, are then capped at the new log end.
//
// Example: a log is truncated to 100. A group at 120 that was at 95 in the checkpoint returns to 95. A group whose
// first commit came after the checkpoint loses its offset. A share group at 120 moves to 100.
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
