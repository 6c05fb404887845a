package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/cut"
	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// At most requestsMax OffsetFetch requests are in flight, each for up to groupsPerRequest groups, and fewer if it would
	// name more than partitionsPerRequest partitions.
	requestsMax          = 8
	groupsPerRequest     = 64
	partitionsPerRequest = 16 << 10
	// startsWaitMax keeps a share group whose state is offline from holding up the search.
	startsWaitMax = 10 * time.Second
)

// Groups holds the offsets that consumer groups have committed for the covered partitions.
type Groups struct {
	Offsets map[cut.GroupPartition]cut.GroupOffset
	// Behind has the groups whose offsets may lack commits of the cut's transactions, because __consumer_offsets cannot be
	// read. Their offsets are never ahead of the cut.
	Behind map[string]bool
	// Refused lists the consumer groups that the user may list but not describe.
	Refused []string
	// Starts has the start offsets of share groups. They are from before the cut, so it has all that the finished jobs have
	// produced. Unread has the share groups whose start offsets are not known.
	Starts map[cut.GroupPartition]model.Offset
	Unread map[string]error

	names, shared      []string // the selected consumer groups and share groups, sorted
	explicitPartitions bool     // the OffsetFetch requests have listed the partitions, instead of asking for all
}

// tracksOffsets reports whether the search collects group offsets for a partition.
func (s *Searcher) tracksOffsets(name model.TopicPartition) bool {
	return name.Topic != OffsetsTopic && s.Layout.Has(name)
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
			g.shared = append(g.shared, one.Group)
		default:
			g.names = append(g.names, one.Group)
		}
	}
	return g, nil
}

// fetchGroups fetches the groups' offsets from their coordinators. If there may be transactions, and the search cannot
// read their commits from __consumer_offsets, it requires stable offsets (KIP-447). A group with a pending
// transactional commit is then marked as Behind, and fetched again without that requirement.
func (s *Searcher) fetchGroups(ctx context.Context) (Groups, error) {
	if s.Groups == nil {
		return Groups{}, nil
	}
	g, err := s.listGroups(ctx)
	if err != nil {
		return g, err
	}
	g.Offsets = map[cut.GroupPartition]cut.GroupOffset{}
	g.Behind = map[string]bool{}
	g.explicitPartitions = s.Transactional && !s.readsCommits()
	// Unlike a backup, a mirror has not read the logs, and may not know that they have transactions.
	mayHaveTransactions := s.Transactional || s.Physical
	requireStable := mayHaveTransactions && !s.readsCommits()
	if err := s.fetchInto(ctx, &g, g.names, requireStable); err != nil {
		return g, err
	}
	return g, s.fetchInto(ctx, &g, slices.Collect(maps.Keys(g.Behind)), false)
}

// fetchStarts sets g.Starts and g.Unread.
func (s *Searcher) fetchStarts(ctx context.Context, g *Groups) {
	g.Starts, g.Unread = map[cut.GroupPartition]model.Offset{}, map[string]error{}
	ctx, cancel := context.WithTimeout(ctx, startsWaitMax)
	defer cancel()
	var mu sync.Mutex
	var workers errgroup.Group
	workers.SetLimit(requestsMax)
	for _, id := range g.shared {
		workers.Go(func() error {
			starts, err := client.ShareStarts(ctx, s.Cluster, id)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				g.Unread[id] = err
				return nil
			}
			starts.Each(func(o kadm.Offset) {
				if name := (model.TopicPartition{Topic: o.Topic, Partition: model.Partition(o.Partition)}); s.tracksOffsets(name) {
					g.Starts[cut.GroupPartition{Group: id, TopicPartition: name}] = model.Offset(o.At)
				}
			})
			return nil
		})
	}
	_ = workers.Wait() // none fails
}

// fetchInto fetches the offsets of the given groups into g, with concurrent OffsetFetch requests.
func (s *Searcher) fetchInto(ctx context.Context, g *Groups, groups []string, stable bool) error {
	var topics []kmsg.OffsetFetchRequestGroupTopic
	names := map[[16]byte]string{}
	partitions := 1
	for name, t := range s.Layout.Topics {
		names[t.ID] = name
		// A group's first offset for a partition is reported as unstable only if the request names the partition.
		if g.explicitPartitions {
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
				requested := kmsg.NewOffsetFetchRequestGroup()
				requested.Group = group
				requested.Topics = slices.Clone(topics)
				request.Groups = append(request.Groups, requested)
			}
			response, err := request.RequestWith(ctx, s.Cluster)
			if err != nil {
				return err
			}
			if len(response.Groups) != len(some) {
				return fmt.Errorf("the OffsetFetch response has %d groups instead of %d", len(response.Groups), len(some))
			}
			mu.Lock()
			defer mu.Unlock()
			for _, one := range response.Groups {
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

// addGroup adds one group's part of an OffsetFetch response to g. names maps topic ids to topic names.
func (s *Searcher) addGroup(g *Groups, response kmsg.OffsetFetchResponseGroup, names map[[16]byte]string) error {
	switch err := kerr.ErrorForCode(response.ErrorCode); {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		g.Refused = append(g.Refused, response.Group)
		return nil
	case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
		return err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			name := model.TopicPartition{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: model.Partition(p.Partition)}
			switch err := kerr.ErrorForCode(p.ErrorCode); {
			case !s.tracksOffsets(name), errors.Is(err, kerr.GroupIDNotFound):
			case errors.Is(err, kerr.UnstableOffsetCommit):
				g.Behind[response.Group] = true
			case err != nil:
				return err
			case p.Offset >= 0:
				g.Offsets[cut.GroupPartition{Group: response.Group, TopicPartition: name}] = cut.GroupOffset{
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
	case s.Transactional && !g.explicitPartitions:
		return TransientError{ErrOffsetsMove} // the first transaction has only just been seen; the next attempt names the partitions
	case !to.HasRecentTransactions:
		return nil
	}
	// Fetch the offsets again. If a group's offsets are stable and unchanged, the cut's transactions have not touched
	// them.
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
