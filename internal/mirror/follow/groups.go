package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/site"
)

// SourceGroups holds the offsets of a source's groups in selected topics.
type SourceGroups struct {
	// Offsets has the committed offsets of consumer groups, and ShareStarts the start offsets of share groups.
	Offsets, ShareStarts site.GroupOffsets
	// Refused has the groups for which the source denies or does not support the request. Failed has the groups with
	// other errors, whose offsets may be incomplete this time.
	Refused, Failed map[string]error
}

// FetchGroups fetches the groups' offsets from the source, for the topics that keep selects. It skips groups that have
// moved to this cluster, or that the mirror's patterns exclude.
func FetchGroups(ctx context.Context, m *site.Mirror, groups []site.Group, keep func(topic string) bool) SourceGroups {
	var consumerGroups, shareGroups []string
	mirror := m.Meta()
	for _, g := range groups {
		switch {
		case !m.Filter.Group(g.ID) || site.HasMoved(mirror, g.ID):
		case g.Share:
			shareGroups = append(shareGroups, g.ID)
		default:
			consumerGroups = append(consumerGroups, g.ID)
		}
	}
	found := SourceGroups{Refused: make(map[string]error)}
	var failed map[string]error
	found.Offsets, found.Failed = m.FetchOffsets(ctx, consumerGroups)
	found.ShareStarts, failed = m.FetchShareStarts(ctx, shareGroups)
	maps.Copy(found.Failed, failed)
	for id, err := range found.Failed {
		if site.Refused(err) {
			found.Refused[id] = err
			delete(found.Failed, id)
		} else if unstable, ok := errors.AsType[*site.UnstableError](err); ok && !slices.ContainsFunc(unstable.Topics, keep) {
			delete(found.Failed, id) // the pending transactional commits are all in other topics
		}
	}
	found.Clamp(func(p model.TopicPartition) (model.Offset, bool) { return math.MaxInt64, keep(p.Topic) })
	return found
}

// Clamp lowers each offset to at most endOf its partition. It removes the offsets of partitions for which endOf returns
// false, and then the groups that have no offset left.
func (s SourceGroups) Clamp(endOf func(model.TopicPartition) (model.Offset, bool)) {
	for _, groups := range []site.GroupOffsets{s.Offsets, s.ShareStarts} {
		for id, offsets := range groups {
			for p, c := range offsets {
				if end, ok := endOf(p); !ok {
					delete(offsets, p)
				} else if c.Offset > end {
					offsets[p] = site.Committed{Offset: end, Metadata: c.Metadata}
				}
			}
			if len(offsets) == 0 {
				delete(groups, id)
			}
		}
	}
}

// copyGroups copies the offsets of all groups, lowered to this cluster's high watermarks. The coordinators write only
// the offsets that have changed.
func (f *Follower) copyGroups(ctx context.Context, m *site.Mirror) (skipped leftOut, failure error) {
	groups, failure := m.ListGroups(ctx)
	if site.Refused(failure) {
		skipped, failure = leftOutIfRefused("group", failure)
	}
	image := m.Image()
	found := FetchGroups(ctx, m, groups, func(topic string) bool {
		return site.In(image.Topics.ByName(topic), m.Name, model.MirrorFollowing)
	})
	for id, err := range found.Refused {
		skipped = append(skipped, mirrorjob.LeftOut{
			Kind: "group", Name: id, Reason: "cannot fetch its offsets from the source: " + err.Error(),
		})
	}
	for id, err := range found.Failed {
		if !errors.Is(err, kerr.UnstableOffsetCommit) { // a pending transactional commit is copied in a later round
			failure = fmt.Errorf("fetch offsets of group %q from the source: %w", id, err)
		}
	}
	if len(found.Offsets)+len(found.ShareStarts) > 0 {
		states := m.Leaders.Report(ctx, m.Name)
		found.Clamp(func(p model.TopicPartition) (model.Offset, bool) {
			t := image.Topics.ByName(p.Topic)
			state := states[fetch.ID{Topic: t.ID, Partition: p.Partition}]
			// Skip a log that may have diverged from the source's: the same offset could refer to a different record.
			return state.HighWatermark, state.Led && state.Verified
		})
	}
	refused, err := m.Commit(ctx, site.Commits{
		Phase: model.MirrorFollowing, Offsets: found.Offsets, ShareStarts: found.ShareStarts,
	})
	for id, reason := range refused {
		skipped = append(skipped, mirrorjob.LeftOut{Kind: "group", Name: id, Reason: reason})
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.groups = len(found.Offsets) + len(found.ShareStarts) - len(refused)
	return skipped, cmp.Or(failure, err)
}
