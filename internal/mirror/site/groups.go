package site

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	groupservice "github.com/chronik/chronik/internal/coordinator/group/service"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// commitTimeout is how long a write waits for coordinators that are missing or loading.
	commitTimeout = 10 * time.Second
	// offsetsPerRequest is the number of offsets at which a request to a coordinator is full. A group is never split
	// across requests.
	offsetsPerRequest = 10_000
	// groupsAtOnce is how many groups a coordinator writes concurrently, so that they share its flushes.
	groupsAtOnce = 256
)

// Groups writes mirrored offsets to this cluster's group coordinators, on whichever nodes they are.
type Groups struct {
	relay       *relay.Relay
	coordinator *groupservice.Coordinator
	shares      *sharestate.Coordinator
	createTopic func(context.Context) error
	// lock serializes the reads and writes of offsets, and the changes of their owners. The wait can be cancelled.
	//
	// Coordinators check a write against metadata that is at least as new as the sender's when it took the lock. So
	// offsets that were read from the source before a phase change, or before a group moved, cannot overwrite offsets
	// that were written afterwards.
	lock *semaphore.Weighted
}

// NewGroups returns a Groups. createTopic creates the offsets topic.
func NewGroups(
	r *relay.Relay, c *groupservice.Coordinator, shares *sharestate.Coordinator, createTopic func(context.Context) error,
) *Groups {
	return &Groups{relay: r, coordinator: c, shares: shares, createTopic: createTopic, lock: semaphore.NewWeighted(1)}
}

// locked calls run with the lock.
func (g *Groups) locked(ctx context.Context, run func() error) error {
	if err := g.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer g.lock.Release(1)
	return run()
}

// commitRequest is the body of a membership.KindMirrorGroups request, encoded with gob. The response to a write is a
// map from group id to verdict.
type commitRequest struct {
	Index  uint64 // of the sender's metadata image; the receiver first waits for that image
	Mirror string
	Phase  model.MirrorPhase
	Share  bool // Groups has the start offsets of share groups
	Groups GroupOffsets
	// Overwrite also replaces the offsets of groups that have moved here.
	Overwrite bool
	Read      bool // write nothing, and respond with the stored offsets; a zero Phase then means all phases
}

// verdict is a coordinator's result for one group. Reason describes a failure, which is temporary if Retry is set.
// Otherwise the offsets were written, except in the topics of Kept.
type verdict struct {
	Retry  bool
	Reason string
	Kept   group.KeptTopics
}

// send sends the request's groups to their coordinators, and retries temporary failures for up to commitTimeout. It
// returns a verdict for each group.
func (g *Groups) send(ctx context.Context, r commitRequest) map[string]verdict {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	var mu sync.Mutex
	verdicts := make(map[string]verdict)
	todo := slices.Sorted(maps.Keys(r.Groups))
	for _, id := range todo {
		verdicts[id] = verdict{Retry: true, Reason: "its coordinator is not available"}
	}
	g.relay.Retry(ctx, func(image *meta.Image) bool {
		if image.Topics.ByName(group.OffsetsTopic) == nil {
			_ = g.createTopic(ctx) // the next attempt sees whether it exists
			return false
		}
		var sending sync.WaitGroup
		for leader, parts := range r.split(image, todo) {
			sending.Go(func() {
				for _, part := range parts {
					if answer, err := peerCall(g, g.write).Ask(ctx, leader, part); err == nil {
						mu.Lock()
						maps.Copy(verdicts, answer)
						mu.Unlock()
					}
				}
			})
		}
		sending.Wait()
		todo = slices.DeleteFunc(todo, func(id string) bool { return !verdicts[id].Retry })
		return len(todo) == 0
	})
	return verdicts
}

// split divides the groups with the given ids into requests for each coordinator node. The key for a node is the first
// partition of the offsets topic that the node leads.
func (r commitRequest) split(image *meta.Image, ids []string) map[relay.Target][]commitRequest {
	targets := coordinators(image)
	parts := make(map[relay.Target][]commitRequest)
	sizes := make(map[relay.Target]int)
	for _, id := range ids {
		leader := targets[coordinator.PartitionFor(id, len(targets))].Leader
		to := targets[slices.IndexFunc(targets, func(t relay.Target) bool { return t.Leader == leader })]
		if sizes[to] == 0 || sizes[to] >= offsetsPerRequest {
			part := r
			part.Index, part.Groups = image.Index, make(GroupOffsets)
			parts[to], sizes[to] = append(parts[to], part), 0
		}
		parts[to][len(parts[to])-1].Groups[id] = r.Groups[id]
		sizes[to] += 1 + len(r.Groups[id])
	}
	return parts
}

// peerCall returns the call that serve answers. The type of the response depends on commitRequest.Read.
func peerCall[A any](g *Groups, serve func(context.Context, commitRequest) (A, error)) relay.Call[commitRequest, A] {
	return relay.Call[commitRequest, A]{
		Relay: g.relay, Kind: membership.KindMirrorGroups, Format: relay.Gob[commitRequest, A](), Serve: serve,
	}
}

// Handle serves a request of the kind membership.KindMirrorGroups, which reads or writes the offsets of groups that
// this node coordinates.
func (g *Groups) Handle(ctx context.Context, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return peerCall(g, func(ctx context.Context, r commitRequest) (any, error) {
		if r.Read {
			return g.read(ctx, r)
		}
		return g.write(ctx, r)
	}).Handle(ctx, body)
}

// write writes groups that this node coordinates, and returns a verdict for each.
func (g *Groups) write(ctx context.Context, r commitRequest) (map[string]verdict, error) {
	image, err := g.relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.Index })
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var writing errgroup.Group
	writing.SetLimit(groupsAtOnce)
	verdicts := make(map[string]verdict, len(r.Groups))
	for id := range r.Groups {
		writing.Go(func() error {
			v := g.writeGroup(ctx, image, r, id)
			mu.Lock()
			defer mu.Unlock()
			verdicts[id] = v
			return nil
		})
	}
	return verdicts, writing.Wait()
}

// writeGroup writes one group's offsets, for the partitions that exist here and are in the request's phase.
func (g *Groups) writeGroup(ctx context.Context, image *meta.Image, r commitRequest, id string) verdict {
	mirror := image.Mirrors.ByName(r.Mirror)
	if mirror == nil {
		return verdict{Reason: "the mirror has been deleted"}
	}
	w := group.MirrorWrite{Mirror: mirror, Overwrite: r.Overwrite}
	for p, c := range r.Groups[id] {
		t := image.Topics.ByName(p.Topic)
		exists := In(t, r.Mirror, r.Phase) && p.Partition >= 0 && int(p.Partition) < len(t.Partitions)
		if exists && (r.Overwrite || !HasMoved(mirror, id, p.Topic)) {
			w.Copies = append(w.Copies, group.MirroredOffset{TopicPartition: p, Offset: c.Offset, Metadata: c.Metadata})
		}
	}
	var v verdict
	var err error
	if r.Share {
		v.Kept, err = g.writeShareStarts(ctx, image, id, w)
	} else {
		v.Kept, err = g.coordinator.MirrorOffsets(ctx, id, w)
	}
	if err != nil {
		return verdict{Retry: coordinator.CodeOf(err).Retriable, Reason: err.Error()}
	}
	return v
}

// consumedHere reports whether a member has fetched from a share partition since its start offset was last set. Only
// the partition's leader stores a leader epoch, when it loads the state for a fetch.
func consumedHere(s sharestate.Result) bool { return s.LeaderEpoch != model.NoLeaderEpoch }

// writeShareStarts sets a share group's start offsets in the topics that it does not use in this cluster.
func (g *Groups) writeShareStarts(ctx context.Context, image *meta.Image, id string, w group.MirrorWrite) (kept group.KeptTopics, err error) {
	var topics []string
	for _, c := range w.Copies {
		topics = append(topics, c.Topic)
	}
	slices.Sort(topics)
	topics = slices.Compact(topics)
	var changes []sharestate.State
	decide := func(ctx context.Context) error {
		inUse, err := g.coordinator.TopicsInUse(ctx, id, topics)
		if err != nil {
			return err
		}
		states, err := g.shares.Describe(ctx, id)
		changes, kept = changedStarts(image, states, inUse, w)
		return err
	}
	// Members cannot join while the group is locked, so it is locked only for a change.
	if err = decide(ctx); err != nil || len(changes) == 0 {
		return kept, err
	}
	err = g.coordinator.WhileShareGroupEmpty(ctx, id, true, func(ctx context.Context) error {
		if err := decide(ctx); err != nil {
			return err
		}
		return g.alterShareStarts(ctx, id, changes)
	})
	if errors.Is(err, kerr.NonEmptyGroup) {
		// Its members consume other topics. One that subscribes right now may get a record twice, as a share group always
		// may. It skips only what the group has finished at the source.
		err = g.alterShareStarts(ctx, id, changes)
	}
	return kept, err
}

// alterShareStarts stores start offsets, and deletes the states whose start is model.NoOffset.
func (g *Groups) alterShareStarts(ctx context.Context, id string, changes []sharestate.State) (err error) {
	var deleted []sharestate.Key
	var starts []sharestate.State
	for _, s := range changes {
		if s.Start == model.NoOffset {
			deleted = append(deleted, s.Key)
		} else {
			starts = append(starts, s)
		}
	}
	if len(deleted) > 0 {
		err = g.shares.Delete(ctx, id, deleted)
	}
	if err == nil && len(starts) > 0 {
		err = g.shares.Alter(ctx, id, starts)
	}
	return err
}

// changedStarts returns the copied start offsets that have to be written, sorted, and the topics that are skipped.
func changedStarts(
	image *meta.Image, states []sharestate.Result, inUse []string, w group.MirrorWrite,
) (changes []sharestate.State, kept group.KeptTopics) {
	consumed := make(map[model.TopicID]bool)
	for _, s := range states {
		consumed[s.Topic] = consumed[s.Topic] || consumedHere(s)
	}
	for _, c := range w.Copies {
		t := image.Topics.ByName(c.Topic)
		key := sharestate.Key{Topic: t.ID, Partition: c.Partition}
		i, exists := slices.BinarySearchFunc(states, key, sharestate.Result.Compare)
		switch {
		case consumed[t.ID] && !w.Overwrite:
			kept.Committed = append(kept.Committed, c.Topic)
		case slices.Contains(inUse, c.Topic):
			kept.InUse = append(kept.InUse, c.Topic)
		case !exists && c.Offset == model.NoOffset:
		case !exists, w.Overwrite, states[i].Start != c.Offset:
			changes = append(changes, sharestate.State{Key: key, Start: c.Offset})
		}
	}
	slices.SortFunc(changes, func(a, b sharestate.State) int { return a.Key.Compare(b.Key) })
	slices.Sort(kept.Committed)
	slices.Sort(kept.InUse)
	return changes, group.KeptTopics{Committed: slices.Compact(kept.Committed), InUse: slices.Compact(kept.InUse)}
}

// FirstStart returns where a share group goes on in a log that is cut at end, if it has begun only after that cut, and has
// reached stored since. Its records after the cut are lost, so it starts again. With no start at all, it could skip all that is
// produced until its members are back.
func (c *Cluster) FirstStart(id string, stored, end model.Offset) model.Offset {
	if stored >= end && c.Governing.OfGroup(c.Image(), id).GroupValues().Share.Reset == (settings.OffsetReset{}) {
		return end
	}
	return 0
}
