package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

// SourceGroups holds the offsets of a source's groups in selected topics.
type SourceGroups struct {
	site.Commits
	// Moved has the offsets of either kind that have moved to this cluster. Commits lacks them.
	Moved site.GroupOffsets
	// Refused has the groups for which the source denies or does not support the request. Failed has the groups with
	// other errors, whose offsets may be incomplete this time.
	Refused, Failed map[string]error
}

// FetchGroups fetches the groups' offsets from the source, for the topics that keep selects. It skips groups that the
// mirror's patterns exclude. last is as in site.Mirror.ReadGroups.
func FetchGroups(
	ctx context.Context, m *site.Mirror, groups []site.Group, keep func(topic string) bool, last ...model.TopicPartition,
) SourceGroups {
	found, failed := m.ReadGroups(ctx, groups, last...)
	return reading{found, failed}.in(m, keep)
}

// reading is what the source has answered about its groups. It is immutable.
type reading struct {
	site.Commits
	failed map[string]error
}

// pollGroups reads all groups, unless none has changed since the last reading. The error is that of listing them.
func (f *Follower) pollGroups(ctx context.Context, m *site.Mirror) (r reading, _ error) {
	const offsetBytes = 25
	mark, began := m.GroupLogsMark(ctx), time.Now()
	if f.offsets != nil && !f.offsetsPoll.Due(mark, began) {
		return *f.offsets, nil
	}
	groups, err := m.ListGroups(ctx)
	r.Commits, r.failed = m.ReadGroups(ctx, groups)
	f.offsets = nil
	if err == nil && len(r.failed) == 0 {
		count := len(groups)
		for range site.Each(r.Offsets, r.ShareStarts) {
			count++
		}
		f.offsets = &r
		f.offsetsPoll.Done(mark, began, count*offsetBytes)
	}
	return r, err
}

// in returns a copy of the offsets in the topics that keep selects.
func (r reading) in(m *site.Mirror, keep func(topic string) bool) SourceGroups {
	mirror := m.Meta()
	copies := func(key site.GroupTopic) bool { return keep(key.Topic) && !site.HasMoved(mirror, key.Group, key.Topic) }
	moved := func(key site.GroupTopic) bool { return keep(key.Topic) && !copies(key) }
	found := SourceGroups{Moved: r.Offsets.Select(moved), Refused: make(map[string]error), Failed: make(map[string]error)}
	found.Offsets, found.ShareStarts = r.Offsets.Select(copies), r.ShareStarts.Select(copies)
	maps.Copy(found.Moved, r.ShareStarts.Select(moved))
	for id, err := range r.failed {
		unstable, isUnstable := errors.AsType[*site.UnstableError](err)
		if isUnstable { // a topic's position would lack the partitions with pending offsets
			maps.DeleteFunc(found.Moved[id], func(p model.TopicPartition, _ site.Committed) bool { return slices.Contains(unstable.Topics, p.Topic) })
		}
		switch {
		case m.HasMovedEntirely(id):
		case isUnstable && !slices.ContainsFunc(unstable.Topics, func(t string) bool { return copies(site.GroupTopic{Group: id, Topic: t}) }):
		case site.Refused(err):
			found.Refused[id] = err
		default:
			found.Failed[id] = err
		}
	}
	found.Moved = found.Moved.Select(moved) // drops the groups that have none left
	return found
}

// Clamp lowers each offset to at most endOf its partition. It removes the offsets of partitions for which endOf returns
// false, and then the groups that have no offset left.
func (s *SourceGroups) Clamp(endOf func(model.TopicPartition) (model.Offset, bool)) {
	lower := func(at site.GroupPartition, c site.Committed) (site.Committed, bool) {
		end, ok := endOf(at.TopicPartition)
		c.Offset = min(c.Offset, end)
		return c, ok
	}
	s.Commits, s.Moved = s.Map(lower), s.Moved.Map(lower)
}

// copyGroups copies the offsets of all groups, lowered to this cluster's high watermarks. The coordinators write only
// the offsets that have changed.
func (f *Follower) copyGroups(ctx context.Context, m *site.Mirror) (skipped leftOut, failure error) {
	groups, failure := f.pollGroups(ctx, m)
	if site.Refused(failure) {
		skipped, failure = leftOutIfRefused("group", failure)
	}
	image := m.Image()
	following := make(map[string]bool)
	for _, t := range image.Topics.OfMirror(m.Name) {
		following[t.Name] = t.Mirror.Phase == model.MirrorFollowing
	}
	found := groups.in(m, func(topic string) bool { return following[topic] })
	for id, err := range found.Refused {
		skipped = append(skipped, loss.Entry{
			Kind: "group", Name: id, Reason: "cannot fetch its offsets from the source: " + err.Error(),
		})
	}
	for id, err := range found.Failed {
		if !errors.Is(err, kerr.UnstableOffsetCommit) { // a pending transactional commit is copied in a later round
			failure = fmt.Errorf("fetch offsets of group %q from the source: %w", id, err)
		}
	}
	positions := site.SumsOf(found.Offsets, found.ShareStarts, found.Moved) // before they are lowered
	maps.DeleteFunc(positions, func(key site.GroupTopic, _ int64) bool { return found.Failed[key.Group] != nil })
	if len(found.Offsets)+len(found.ShareStarts) > 0 {
		states := m.Leaders.Report(ctx, m.Name)
		found.Clamp(func(p model.TopicPartition) (model.Offset, bool) {
			t := image.Topics.ByName(p.Topic)
			state := states[fetch.ID{Topic: t.ID, Partition: p.Partition}]
			// Skip a log that may have diverged from the source's: the same offset could refer to a different record.
			return state.HighWatermark, state.Led && state.Verified
		})
	}
	found.Phase = model.MirrorFollowing
	refused, err := m.Commit(ctx, found.Commits)
	for id, reason := range refused {
		skipped = append(skipped, loss.Entry{Kind: "group", Name: id, Reason: reason})
	}
	moved, before := f.copied.advance(m.Meta(), positions, refused)
	if failure == nil && len(found.Failed) == 0 {
		f.copied.topics = following
	}
	err = cmp.Or(err, m.NoteSums(ctx, before), m.ForgetDeletedGroups(ctx))
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count = len(found.Offsets) + len(found.ShareStarts) - len(refused)
	for key, position := range f.moved { // a warning must not come and go with the source's errors
		_, fresh := moved[key]
		if !fresh && (failure != nil || groups.failed[key.Group] != nil) {
			moved[key] = position
		}
	}
	f.moved = moved
	return skipped, cmp.Or(failure, err)
}

// groupWarningsMax bounds the warnings about groups that run on both sides.
const groupWarningsMax = 100

// copiedGroups remembers the source's positions from which offsets were last copied. A move is only noticed in the round
// after the commit here, when the source may have gone on already. A new controller starts without this, and compares
// with the first position that it sees.
type copiedGroups struct {
	positions site.OffsetSums
	// topics has the topics of the last round that read all groups. A group without a position had no offsets in them.
	topics map[string]bool
}

// advance takes in the source's positions of one round, in which the skipped groups were not written. It returns those
// that have moved to this cluster, and the positions that they had before.
func (c *copiedGroups) advance(mirror *meta.Mirror, now site.OffsetSums, skipped map[string]string) (moved, before site.OffsetSums) {
	moved, before = make(site.OffsetSums), make(site.OffsetSums)
	if c.positions == nil || len(c.positions) > 2*len(now)+positionsSpare { // forget groups that the source has deleted
		*c = copiedGroups{positions: make(site.OffsetSums, len(now))}
	}
	for key, position := range now {
		last, known := c.positions[key]
		switch {
		case site.HasMoved(mirror, key.Group, key.Topic):
			moved[key] = position
			before[key] = position
			if known || c.topics[key.Topic] {
				before[key] = last
			}
		case !known || skipped[key.Group] == "":
			c.positions[key] = position
		}
	}
	return moved, before
}

// positionsSpare is how many stale positions are kept in any case, so that a round in which the source does not answer
// forgets nothing.
const positionsSpare = 10_000

// GroupWarnings returns a warning for each group that has moved here in a following topic, and has gone on at the source.
func (f Findings) GroupWarnings(image *meta.Image, mirror *meta.Mirror) (warnings []mirrorjob.Condition) {
	for _, key := range slices.SortedFunc(maps.Keys(f.moved), site.GroupTopic.Compare) {
		follows := site.In(image.Topics.ByName(key.Topic), mirror.Name, model.MirrorFollowing)
		if follows && site.RanAtSource(mirror, key, f.moved[key]) && len(warnings) < groupWarningsMax {
			warnings = append(warnings, mirrorjob.Condition{Kind: "group", Text: fmt.Sprintf(
				"group %q has moved here in topic %s, but has committed at the source since, which is not copied: "+
					"copy its offsets again with %s, or stop it at the source and keep the offsets here with %s", key.Group, key.Topic,
				printable.Command("chronik mirror resume %s --groups %s --topics %s", mirror.Name, printable.List(key.Group), key.Topic),
				printable.Command("chronik mirror promote %s --groups %s --topics %s --accept group:%s",
					mirror.Name, printable.List(key.Group), key.Topic, key.Group))})
		}
	}
	return warnings
}
