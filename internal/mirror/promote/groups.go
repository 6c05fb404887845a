package promote

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/site"
)

// moveGroups moves the requested groups to this cluster, with retries. The mirror never writes the offsets of a moved
// group again.
func (p *promotion) moveGroups(ctx context.Context) error {
	for _, id := range p.request.Groups {
		if !p.Filter.Group(id) {
			return fmt.Errorf("the mirror does not copy group %.250q; change its patterns with chronik mirror update", id)
		}
	}
	err := p.retry(ctx, func() error {
		ids := slices.DeleteFunc(slices.Clone(p.request.Groups), func(id string) bool { return p.HasMovedEntirely(id) })
		if len(ids) == 0 {
			return nil
		}
		if err := p.tryMoveGroups(ctx, ids); err != nil {
			return err
		}
		for _, id := range ids {
			if !p.HasMovedEntirely(id) {
				return fmt.Errorf("group %q has not moved: %s", id, p.result.LeftOutGroups[id])
			}
		}
		return nil
	})
	p.result.Groups = slices.Compact(slices.Sorted(slices.Values(p.request.Groups)))
	return err
}

// tryMoveGroups waits until the groups have no members at the source and the mirrored logs have reached their offsets.
// Then it commits those offsets here, and marks the groups as moved.
func (p *promotion) tryMoveGroups(ctx context.Context, ids []string) error {
	if _, err := p.DescribeOwn(ctx); err != nil {
		return retriable(err)
	}
	topics := p.Topics(model.MirrorFollowing)
	last, err := p.awaitIdle(ctx, func() (*snapshot, error) { return p.observeGroups(ctx, ids, namesOf(topics)) })
	if err != nil {
		return err
	}
	wanted := make(site.Offsets) // the highest offset of any group in each partition
	for _, id := range ids {
		if err := last.groups.Refused[id]; err != nil {
			return fmt.Errorf("fetch offsets of group %q from the source: %w", id, err)
		}
		if last.groups.Offsets[id] == nil && last.groups.ShareStarts[id] == nil && last.groups.Moved[id] == nil {
			return fmt.Errorf("the source has no group %.250q with offsets in the topics that the mirror copies", id)
		}
		for _, offsets := range []site.GroupOffsets{last.groups.Offsets, last.groups.ShareStarts} {
			for name, c := range offsets[id] {
				wanted[name] = max(wanted[name], c.Offset)
			}
		}
	}
	p.progress(mirrorjob.Progress{Step: "waiting until the logs have reached the groups' offsets"})
	ends, err := p.Positions(ctx, slices.Collect(maps.Keys(wanted)), site.End)
	if err != nil {
		return retriable(err)
	}
	for name, end := range ends {
		wanted[name] = min(wanted[name], end.Offset)
		ends[name] = site.Position{Offset: wanted[name], Epoch: end.Epoch}
	}
	if err := p.Leaders.Await(ctx, goalsOf(topics, ends)); err != nil {
		return err
	}
	return p.commit(ctx, model.MirrorFollowing, last.groups, wanted)
}

// observeGroups returns a snapshot of the groups' offsets in topics. It fails if the source reports members in a group.
func (p *promotion) observeGroups(ctx context.Context, ids []string, topics map[string]bool) (*snapshot, error) {
	listed, err := p.ListGroups(ctx)
	if err != nil && !site.Refused(err) {
		return nil, err
	}
	groups := make([]site.Group, len(ids))
	for i, id := range ids {
		groups[i].ID = id
		if at := slices.IndexFunc(listed, func(g site.Group) bool { return g.ID == id }); at >= 0 {
			groups[i] = listed[at]
		}
		if state := p.groupState(ctx, groups[i]); state != "" && state != "Empty" && state != "Dead" {
			return nil, fmt.Errorf("group %q has members at the source; stop them", id)
		}
	}
	s := &snapshot{groups: follow.FetchGroups(ctx, p.Mirror, groups, func(topic string) bool { return topics[topic] })}
	return s, anyFetchError(s.groups)
}

// groupState returns a group's state at the source, or "" if it is unknown. ListGroups includes the state only since
// Kafka 2.6, so DescribeGroups is the fallback.
func (p *promotion) groupState(ctx context.Context, g site.Group) string {
	if g.State != "" {
		return g.State
	}
	resp, err := site.Ask[*kmsg.DescribeGroupsResponse](ctx, p.Mirror, &kmsg.DescribeGroupsRequest{Groups: []string{g.ID}})
	if err != nil || len(resp.Groups) == 0 || resp.Groups[0].ErrorCode != 0 {
		return ""
	}
	return resp.Groups[0].State
}
