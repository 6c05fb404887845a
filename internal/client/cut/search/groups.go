package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// At most requestsMax OffsetFetch requests are in flight, each for up to groupsPerRequest groups, and fewer if it would
	// name more than partitionsPerRequest partitions.
	requestsMax, groupsPerRequest, partitionsPerRequest = 8, 64, 16 << 10
)

// Groups holds the offsets that consumer groups have committed for the covered partitions.
type Groups struct {
	Offsets map[cut.GroupPartition]cut.GroupOffset
	// Behind has the groups whose offsets may lack commits of the cut's transactions, because __consumer_offsets cannot be
	// read. Their offsets are never ahead of the cut.
	Behind map[string]bool
	// Shared has the share groups, and Refused the groups that the user may list, but not describe. Offsets has neither.
	Shared, Refused []string

	names []string // sorted, without the share groups
	named bool     // the requests have named the partitions
}

func (s *Searcher) hasOffsets(name model.TopicPartition) bool {
	return name.Topic != offsetsTopic && s.Layout.Has(name)
}

func (s *Searcher) listGroups(ctx context.Context) (g Groups, _ error) {
	groups, err := s.Cluster.ListGroups(ctx)
	if err != nil {
		return g, groupsError(err)
	}
	for _, one := range groups.Sorted() {
		switch {
		case !s.Groups(one.Group):
		case one.ProtocolType == "share":
			g.Shared = append(g.Shared, one.Group)
		default:
			g.names = append(g.names, one.Group)
		}
	}
	return g, nil
}

// fetchGroups fetches the groups' offsets from their coordinators. It requires stable offsets if they may have to match
// transactions and __consumer_offsets, which would show how, is not read.
func (s *Searcher) fetchGroups(ctx context.Context) (Groups, error) {
	if s.Groups == nil {
		return Groups{}, nil
	}
	g, err := s.listGroups(ctx)
	if err != nil {
		return g, err
	}
	g.Offsets, g.Behind = map[cut.GroupPartition]cut.GroupOffset{}, map[string]bool{}
	g.named = s.Transactional && !s.readsCommits()
	// Unlike a backup, a mirror has not read the logs, and may not know that they have transactions.
	if err := s.fetchInto(ctx, &g, g.names, g.named || s.Physical && !s.readsCommits()); err != nil {
		return g, err
	}
	return g, s.fetchInto(ctx, &g, slices.Collect(maps.Keys(g.Behind)), false)
}

func (s *Searcher) fetchInto(ctx context.Context, g *Groups, groups []string, stable bool) error {
	var topics []kmsg.OffsetFetchRequestGroupTopic
	names, partitions := map[[16]byte]string{}, 1
	for name, t := range s.Layout.Topics {
		names[t.ID] = name
		if g.named { // a group's first offset for a partition is reported as unstable only if the request names the partition
			topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, TopicID: t.ID, Partitions: t.Partitions.Numbers()})
			partitions += len(t.Partitions)
		}
	}
	var mu sync.Mutex
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(requestsMax)
	for some := range slices.Chunk(groups, max(1, min(groupsPerRequest, partitionsPerRequest/partitions))) {
		workers.Go(func() error {
			request := kmsg.NewPtrOffsetFetchRequest()
			request.RequireStable = stable
			for _, group := range some {
				asked := kmsg.NewOffsetFetchRequestGroup()
				asked.Group, asked.Topics = group, slices.Clone(topics)
				request.Groups = append(request.Groups, asked)
			}
			answer, err := request.RequestWith(ctx, s.Cluster)
			if err != nil {
				return err
			}
			if len(answer.Groups) != len(some) {
				return fmt.Errorf("the answer is about %d groups instead of %d", len(answer.Groups), len(some))
			}
			mu.Lock()
			defer mu.Unlock()
			for _, one := range answer.Groups {
				if err := s.addGroup(g, one, names); err != nil {
					return fmt.Errorf("group %q: %w", one.Group, err)
				}
			}
			return nil
		})
	}
	if err := workers.Wait(); err != nil {
		return groupsError(err)
	}
	return nil
}

func (s *Searcher) addGroup(g *Groups, answer kmsg.OffsetFetchResponseGroup, names map[[16]byte]string) error {
	switch err := kerr.ErrorForCode(answer.ErrorCode); {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		g.Refused = append(g.Refused, answer.Group)
		return nil
	case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
		return err
	}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			name := model.TopicPartition{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: model.Partition(p.Partition)}
			switch err := kerr.ErrorForCode(p.ErrorCode); {
			case !s.hasOffsets(name), errors.Is(err, kerr.GroupIDNotFound):
			case errors.Is(err, kerr.UnstableOffsetCommit):
				g.Behind[answer.Group] = true
			case err != nil:
				return err
			case p.Offset >= 0:
				g.Offsets[cut.GroupPartition{Group: answer.Group, TopicPartition: name}] = cut.GroupOffset{
					Offset: model.Offset(p.Offset), Metadata: *cmp.Or(p.Metadata, new("")),
				}
			}
		}
	}
	return nil
}

// advanceGroups updates group offsets that were fetched before the cut's first sample, so that they match the cut.
func (s *Searcher) advanceGroups(ctx context.Context, g *Groups, to cut.Cut) error {
	switch {
	case s.Groups == nil:
		return nil
	case s.readsCommits():
		return s.applyCommits(ctx, g, to.Offsets)
	case s.Transactional && !g.named:
		return TransientError{ErrOffsetsMove} // the first transaction has only just been seen; the next attempt names the partitions
	case !to.HasRecentTransactions:
		return nil
	}
	// The cut's transactions have not changed the offsets of a group if they are stable, and the same as before.
	now, err := s.fetchGroups(ctx)
	maps.Copy(g.Behind, now.Behind)
	for _, either := range []*Groups{g, &now} {
		for key := range either.Offsets {
			before, had := g.Offsets[key]
			if after, has := now.Offsets[key]; had != has || before != after {
				g.Behind[key.Group] = true
			}
		}
	}
	return err
}
