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

// SourceGroups are the offsets of a source's groups in some topics.
type SourceGroups struct {
	Offsets, ShareStarts site.GroupOffsets
	// Refused has the groups that the source does not tell about, and Failed those whose offsets may be incomplete this time.
	Refused, Failed map[string]error
}

// FetchGroups asks the source for the offsets that groups have in the topics that keep selects. It skips groups that have
// moved, or that the mirror does not copy.
func FetchGroups(ctx context.Context, m *site.Mirror, groups []site.Group, keep func(topic string) bool) SourceGroups {
	var plain, shares []string
	mirror := m.Meta()
	for _, g := range groups {
		switch {
		case !m.Filter.Group(g.ID) || site.HasMoved(mirror, g.ID):
		case g.Share:
			shares = append(shares, g.ID)
		default:
			plain = append(plain, g.ID)
		}
	}
	found := SourceGroups{Refused: make(map[string]error)}
	var failed map[string]error
	found.Offsets, found.Failed = m.FetchOffsets(ctx, plain)
	found.ShareStarts, failed = m.FetchShareStarts(ctx, shares)
	maps.Copy(found.Failed, failed)
	for id, err := range found.Failed {
		if site.Refused(err) {
			found.Refused[id] = err
			delete(found.Failed, id)
		} else if unstable, ok := errors.AsType[*site.UnstableError](err); ok && !slices.ContainsFunc(unstable.Topics, keep) {
			delete(found.Failed, id)
		}
	}
	found.Clamp(func(p model.TopicPartition) (model.Offset, bool) { return math.MaxInt64, keep(p.Topic) })
	return found
}

// Clamp lowers the offsets to the partitions' ends. It drops those of partitions without one, and groups without offsets.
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

// copyGroups copies the offsets of all groups. The coordinators write only those that differ.
func (f *Follower) copyGroups(ctx context.Context, m *site.Mirror) (left leftOut, failure error) {
	groups, failure := m.ListGroups(ctx)
	if site.Refused(failure) {
		left, failure = refusal("group", failure)
	}
	image := m.Image()
	found := FetchGroups(ctx, m, groups, func(topic string) bool { return site.In(image.Topics.ByName(topic), m.Name, model.MirrorFollowing) })
	for id, err := range found.Refused {
		left = append(left, mirrorjob.LeftOut{Kind: "group", Name: id, Reason: "the source does not tell its offsets: " + err.Error()})
	}
	for id, err := range found.Failed {
		if !errors.Is(err, kerr.UnstableOffsetCommit) { // a transaction is open; the offset is copied after it
			failure = fmt.Errorf("ask the source for the offsets of group %q: %w", id, err)
		}
	}
	if len(found.Offsets)+len(found.ShareStarts) > 0 {
		states := m.Leaders.Report(ctx, m.Name)
		found.Clamp(func(p model.TopicPartition) (model.Offset, bool) {
			t := image.Topics.ByName(p.Topic)
			state := states[fetch.ID{Topic: t.ID, Partition: p.Partition}]
			// In a log that has diverged, the source's offsets mean other records.
			return state.HighWatermark, state.Led && state.Settled
		})
	}
	refused, err := m.Commit(ctx, site.Commits{Phase: model.MirrorFollowing, Offsets: found.Offsets, ShareStarts: found.ShareStarts})
	for id, reason := range refused {
		left = append(left, mirrorjob.LeftOut{Kind: "group", Name: id, Reason: reason})
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.groups = len(found.Offsets) + len(found.ShareStarts) - len(refused)
	return left, cmp.Or(failure, err)
}
