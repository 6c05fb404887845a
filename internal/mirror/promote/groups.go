package promote

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/account"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

// checkGroupsAndTopics fails unless the mirror copies the groups, and the topics follow the source.
func checkGroupsAndTopics(m *site.Mirror, groups, topics []string) error {
	for _, id := range groups {
		if !m.Filter.Group(id) {
			return fmt.Errorf("the mirror does not copy group %.250q; change its patterns with chronik mirror update", id)
		}
	}
	named, err := m.Named(topics)
	for _, t := range named {
		if t.Mirror.Phase != model.MirrorFollowing {
			return fmt.Errorf("topic %s is %s, and offsets are copied only in topics that follow the source", t.Name, t.Mirror.Phase)
		}
	}
	return err
}

// moveGroups moves the requested groups to this cluster, in the requested topics or else in all, with retries.
func (p *promotion) moveGroups(ctx context.Context) error {
	err := p.retry(ctx, func() error { return p.tryMoveGroups(ctx) })
	p.result.Groups = slices.Compact(slices.Sorted(slices.Values(p.request.Groups)))
	return err
}

// hasMoved reports whether a group has moved in all requested topics.
func (p *promotion) hasMoved(id string) bool {
	if len(p.request.Topics) == 0 {
		return p.HasMovedEntirely(id)
	}
	return !slices.ContainsFunc(p.request.Topics, func(topic string) bool { return !site.HasMoved(p.Meta(), id, topic) })
}

// tryMoveGroups waits until the groups no longer consume the topics at the source, and the mirrored logs have reached
// their offsets. Then it commits those offsets here, and records the moves.
func (p *promotion) tryMoveGroups(ctx context.Context) error {
	source, err := p.DescribeOwn(ctx)
	if err != nil && !slices.ContainsFunc(p.request.Groups, func(id string) bool { return !p.hasMoved(id) }) {
		p.result.Warnings = []mirrorjob.Condition{{Kind: loss.KindGroup, Text: "the groups have moved before, and were not compared: " + err.Error()}}
		return nil
	}
	if err != nil {
		return retriable(err)
	}
	topics := atSource(p.selected(model.MirrorFollowing))
	last, err := p.lastOffsets(ctx, source, topics)
	if err != nil {
		return err
	}
	if err := p.review(ctx, new(account.Facts), last); err != nil || p.request.DryRun {
		return err
	}
	p.progress(mirrorjob.Progress{Step: "waiting until the logs have reached the groups' offsets"})
	goals := make(map[model.TopicPartition]site.Position) // the highest offset of any group in each partition
	for at, c := range site.Each(last.groups.Offsets, last.groups.ShareStarts) {
		goals[at.TopicPartition] = site.Position{Offset: max(goals[at.TopicPartition].Offset, c.Offset), Epoch: last.ends[at.TopicPartition].Epoch}
	}
	if err := p.Leaders.Await(ctx, goalsOf(topics, goals)); err != nil {
		return err
	}
	if err := p.Follower.SyncGroupSettings(ctx, p.Mirror); err != nil {
		return retriable(err)
	}
	skipped, err := p.Commit(ctx, site.Commits{
		Phase: model.MirrorFollowing, Offsets: last.groups.Offsets, ShareStarts: last.groups.ShareStarts, Moves: p.moves(last.positions),
	})
	if err != nil {
		return retriable(err)
	}
	for _, id := range p.request.Groups {
		if skipped[id] != "" {
			return fmt.Errorf("group %q has not moved: %s", id, skipped[id])
		}
	}
	return nil
}

// moves returns the requested moves, with the source's positions.
func (p *promotion) moves(positions site.OffsetSums) site.OffsetSums {
	moves := maps.Clone(positions)
	for _, id := range p.request.Groups {
		if len(p.request.Topics) == 0 {
			moves[site.GroupTopic{Group: id}] = 0
		}
		for _, topic := range p.request.Topics {
			moves[site.GroupTopic{Group: id, Topic: topic}] = positions[site.GroupTopic{Group: id, Topic: topic}]
		}
	}
	return moves
}

// lastOffsets returns a lowered snapshot of the requested groups in topics. Unless this is a dry run, it first waits
// until they are idle.
func (p *promotion) lastOffsets(ctx context.Context, source *site.Description, topics []*meta.Topic) (last *snapshot, err error) {
	if p.request.DryRun {
		last, err = p.readGroups(ctx, topics, nil)
		err = retriable(err)
	} else {
		partitions := slices.DeleteFunc(site.Partitions(topics), func(name model.TopicPartition) bool {
			return int(name.Partition) >= source.Topics[name.Topic].Partitions
		})
		last, err = p.awaitIdle(ctx, func() (*snapshot, error) { return p.observeGroups(ctx, topics, partitions) })
	}
	if err != nil {
		return nil, err
	}
	found, used := last.groups, map[model.TopicPartition]bool{}
	for _, id := range p.request.Groups {
		switch {
		case found.Refused[id] != nil:
			return nil, fmt.Errorf("fetch offsets of group %q from the source: %w", id, found.Refused[id])
		case found.Offsets[id] == nil && found.ShareStarts[id] == nil && found.Moved[id] == nil && !p.hasMoved(id):
			return nil, errNoOffsets(id)
		}
	}
	for at := range site.Each(found.Offsets, found.ShareStarts, found.Moved) {
		used[at.TopicPartition] = true
	}
	// The topics are still written, so their ends are read last.
	if last.ends, err = p.Positions(ctx, slices.Collect(maps.Keys(used)), site.End); err != nil {
		return nil, retriable(err)
	}
	last.lower()
	return last, nil
}

func errNoOffsets(group string) error {
	return fmt.Errorf("the source has no group %.250q with offsets in these topics of the mirror", group)
}

// observeGroups returns a snapshot of the requested groups' offsets in topics. It fails if a group has members at the
// source: any, or with --topics, members that consume one of those.
func (p *promotion) observeGroups(ctx context.Context, topics []*meta.Topic, partitions []model.TopicPartition) (*snapshot, error) {
	s, err := p.readGroups(ctx, topics, partitions)
	if err != nil {
		return nil, err
	}
	for id, subscribed := range p.subscriptions(ctx, s.listed) {
		if subscribed.HasMembers() && len(p.request.Topics) == 0 || slices.ContainsFunc(p.request.Topics, subscribed.Has) {
			return nil, fmt.Errorf("group %q has members at the source; stop them", id)
		}
	}
	return s, nil
}

// ResumeGroups undoes the move of groups: their offsets in topics that follow the source are replaced with the source's,
// and are copied again. Those that the source lacks are deleted. An interrupted command can be repeated.
func ResumeGroups(ctx context.Context, m *site.Mirror, r mirrorjob.ResumeGroups) error {
	if len(r.Groups) == 0 {
		return errors.New("--groups is empty")
	}
	if err := checkGroupsAndTopics(m, r.Groups, r.Topics); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	topics := namesOf(m.Selected(r.Topics, model.MirrorFollowing))
	atSource, err := fetchCopies(ctx, m, r.Groups, topics)
	if err != nil {
		return err
	}
	local, err := m.Local(ctx)
	if err != nil {
		return err
	}
	for key := range local.InUse {
		if topics[key.Topic] && slices.Contains(r.Groups, key.Group) {
			return fmt.Errorf("group %q has members in this cluster that consume %s: stop them, or name other topics with --topics",
				key.Group, key.Topic)
		}
	}
	skipped, err := m.GiveBack(ctx, site.Return{
		Phase: model.MirrorFollowing, Topics: slices.Collect(maps.Keys(topics)), Groups: r.Groups,
		Replace: func(id string, p model.TopicPartition, stored site.Committed) site.Committed {
			if copied, ok := atSource[id][p]; ok {
				return copied
			}
			if local.HasMoved(site.GroupTopic{Group: id, Topic: p.Topic}) {
				return site.Committed{Offset: model.NoOffset}
			}
			return stored
		},
	})
	for id, reason := range skipped {
		return fmt.Errorf("group %q does not follow the source yet: %s", id, reason)
	}
	return err
}

// fetchCopies returns the source's offsets of groups in topics, lowered to this cluster's high watermarks. It fails
// unless it has all offsets, and some for each group.
func fetchCopies(ctx context.Context, m *site.Mirror, ids []string, topics map[string]bool) (site.GroupOffsets, error) {
	if _, err := m.DescribeOwn(ctx); err != nil {
		return nil, err
	}
	listed, err := m.ListGroups(ctx)
	if err != nil && !site.Refused(err) {
		return nil, err
	}
	all := make(site.GroupOffsets)
	for _, g := range pickGroups(listed, ids) {
		// A running application often has offsets in an open transaction, but not for long.
		err := site.Await(ctx, defaultTimeout, func() error {
			found, failed := m.ReadGroups(ctx, []site.Group{g})
			unstable, isUnstable := errors.AsType[*site.UnstableError](failed[g.ID])
			switch {
			case isUnstable && slices.ContainsFunc(unstable.Topics, func(name string) bool { return topics[name] }):
				return unstable
			case !isUnstable && failed[g.ID] != nil:
				return retry.Permanent(failed[g.ID])
			}
			maps.Copy(all, found.Offsets)
			maps.Copy(all, found.ShareStarts)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("fetch offsets of group %q from the source: %w", g.ID, err)
		}
	}
	all = all.Select(func(key site.GroupTopic) bool { return topics[key.Topic] })
	if i := slices.IndexFunc(ids, func(id string) bool { return all[id] == nil }); i >= 0 {
		return nil, errNoOffsets(ids[i])
	}
	image, states := m.Image(), m.Leaders.Report(ctx, m.Name)
	for at, c := range site.Each(all) {
		t := image.Topics.ByName(at.Topic)
		if t == nil || int(at.Partition) >= len(t.Partitions) {
			continue // nothing is stored for it
		}
		state := states[fetch.ID{Topic: t.ID, Partition: at.Partition}]
		if !state.Led {
			return nil, fmt.Errorf("the leader of %s does not answer; try again", at.TopicPartition)
		}
		all.Set(at.Group, at.TopicPartition, site.Committed{Offset: min(c.Offset, state.HighWatermark), Metadata: c.Metadata})
	}
	return all, nil
}
