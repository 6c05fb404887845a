package failover

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/site"
)

const groupBehind = "it may process a few records again, since the mirror's login may not read __consumer_offsets"

// planGroups finds the groups that will not get the checkpoint's offsets, and writes nothing.
func (j *job) planGroups(ctx context.Context, p *plan) error {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	p.leftOutGroups = map[string]string{}
	p.inexactGroups = map[string]string{}
	if _, err := j.changedOffsets(ctx, p); err != nil {
		return err
	}
	mirror := j.Meta()
	for _, t := range p.topics {
		if t.to == nil {
			continue
		}
		if t.to.NoGroups {
			p.leftOutGroups["all"] = "the source has refused the requests for groups' offsets"
		}
		for _, id := range t.to.Refused {
			if j.Filter.Group(id) && !site.HasMoved(mirror, id, t.Name) {
				p.leftOutGroups[id] = "the mirror's login may not read its offsets"
			}
		}
		for _, id := range t.to.behindIn(t.Name) {
			if !t.KeepAll && !site.HasMoved(mirror, id, t.Name) {
				p.inexactGroups[id] = groupBehind
			}
		}
	}
	return nil
}

// rewindGroups resets the groups' offsets to match the truncated logs, and adds those that it cannot reset to the plan.
func (j *job) rewindGroups(ctx context.Context, p *plan) error {
	commits, err := j.changedOffsets(ctx, p)
	if err != nil {
		return err
	}
	skipped, err := j.Commit(ctx, commits)
	maps.Copy(p.leftOutGroups, skipped)
	return err
}

// changedOffsets returns the offsets that have to be written once the plan's topics are held. It adds the groups to the
// plan that cannot get theirs, or will skip records.
func (j *job) changedOffsets(ctx context.Context, p *plan) (site.Commits, error) {
	changed := site.Commits{Phase: model.MirrorHeld, Offsets: site.GroupOffsets{}, ShareStarts: site.GroupOffsets{}}
	topics := map[string]*topicPlan{}
	for _, t := range p.topics {
		topics[t.Name] = t
	}
	stored, err := j.Local(ctx)
	if err != nil {
		return changed, err
	}
	compare := func(had, wanted, into site.GroupOffsets) {
		for id, offsets := range wanted {
			for name, want := range offsets {
				t := topics[name.Topic]
				one := t.entry.Partitions[name.Partition]
				is, exists := had[id][name]
				switch key := (site.GroupTopic{Group: id, Topic: name.Topic}); {
				case !stored.HasMoved(key):
					if !exists || is != want {
						into.Set(id, name, want)
					}
					if stored.InUse[key] && (!exists || is != want) {
						p.leftOutGroups[id] = fmt.Sprintf("it has members in this cluster that consume topic %s, so its offsets "+
							"cannot be set; stop them", t.Name)
					}
					if t.skips(one, want.Offset, p.states[t.id(one)].Start) {
						p.inexactGroups[id] = fmt.Sprintf("it skips records of topic %s that the source had, and the copy lacks", t.Name)
					}
				case exists && is.Offset > one.End:
					p.leftOutGroups[id] = fmt.Sprintf("it has moved here before, and has read records of topic %s that are "+
						"truncated; it will skip as many new ones, unless you reset its offsets", t.Name)
				case want.Offset != model.NoOffset && (!exists || is.Offset < want.Offset) && p.leftOutGroups[id] == "":
					p.leftOutGroups[id] = fmt.Sprintf("it has moved here before, but has got further in topic %s at the source, "+
						"so it will process records again; chronik mirror resume %s --groups copies its offsets again", t.Name, j.Name)
				}
			}
		}
	}
	compare(stored.Offsets, rewind(stored.Offsets, topics, true), changed.Offsets)
	compare(stored.ShareStarts, rewind(stored.ShareStarts, topics, false), changed.ShareStarts)
	return changed, nil
}

// skips reports whether a group at an offset misses records that the source had at the checkpoint, because the copy
// begins later, at start.
func (t *topicPlan) skips(p mirrorjob.FailoverPartition, offset, start model.Offset) bool {
	if !t.restores(p) || offset == model.NoOffset {
		return false
	}
	theirs, _, ok := t.to.checkpoint.Bounds(t.ID, p.Partition)
	return ok && max(offset, theirs) < start
}

// rewind returns the offsets that groups must have in the topics after the failover. If the checkpoint covers the group
// and the partition, that is the checkpoint's offset, or model.NoOffset if it has none. Otherwise the stored offset
// stays. All are capped at the new log end. Checkpoints cover only consumer groups, and no share groups.
//
// Example: a log is truncated to 100. A group at 120 that was at 95 in the checkpoint returns to 95. A group whose
// first commit came after the checkpoint loses its offset. A share group at 120 moves to 100.
func rewind(stored site.GroupOffsets, topics map[string]*topicPlan, consumers bool) site.GroupOffsets {
	wanted := site.GroupOffsets{}
	for id, offsets := range stored {
		for name, c := range offsets {
			t := topics[name.Topic]
			if t == nil || int(name.Partition) >= len(t.entry.Partitions) {
				continue
			}
			one := t.entry.Partitions[name.Partition]
			c.Offset = min(c.Offset, one.End)
			if consumers && t.restores(one) && !t.to.NoGroups && t.to.filter.Group(id) && !slices.Contains(t.to.Refused, id) {
				c = site.Committed{Offset: model.NoOffset}
			}
			wanted.Set(id, name, c)
		}
	}
	for _, t := range topics {
		for _, one := range t.entry.Partitions {
			if !consumers || !t.restores(one) {
				continue
			}
			for id, group := range t.to.Topics[t.Name].Groups {
				name := model.TopicPartition{Topic: t.Name, Partition: one.Partition}
				offset, ok := group.Offsets[one.Partition]
				if group.Missing != 0 { // what was deleted or lowered here stays so
					c, exists := stored[id][name]
					offset, ok = min(offset, c.Offset), ok && exists
				}
				if ok {
					wanted.Set(id, name, site.Committed{Offset: min(offset, one.End), Metadata: string(group.Metadata[one.Partition])})
				}
			}
		}
	}
	return wanted
}

// groupExceptions lists groups with their reasons, sorted.
func groupExceptions(reasons map[string]string) (all []mirrorjob.LeftOut) {
	for _, id := range slices.Sorted(maps.Keys(reasons)) {
		all = append(all, mirrorjob.LeftOut{Kind: "group", Name: id, Reason: reasons[id]})
	}
	return all
}
