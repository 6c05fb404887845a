package site

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	groupservice "github.com/chronik/chronik/internal/coordinator/group/service"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// commitTimeout is how long a write waits for coordinators that are missing or loading.
	commitTimeout = 10 * time.Second
	// offsetsPerRequest bounds a request to a coordinator, unless one group has more.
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
	// turn is held during a write. Coordinators check a write against the metadata as of its turn, so offsets that were read
	// before a change of phase or a group's move cannot overwrite those that were written after it.
	turn chan struct{}
}

// NewGroups returns a Groups. createTopic creates the offsets topic.
func NewGroups(r *relay.Relay, c *groupservice.Coordinator, shares *sharestate.Coordinator, createTopic func(context.Context) error) *Groups {
	return &Groups{relay: r, coordinator: c, shares: shares, createTopic: createTopic, turn: make(chan struct{}, 1)}
}

// commitRequest and a map of verdicts by group are the bodies of KindMirrorGroups, encoded with gob.
type commitRequest struct {
	Index  uint64 // of the sender's image
	Mirror string
	Phase  model.MirrorPhase
	Share  bool
	Groups GroupOffsets
	Read   bool // the answer is the Commits that the node has stored
}

// verdict says why a group was not written. The zero value means that it was.
type verdict struct {
	Moved, Retry bool
	Reason       string
}

// send has the coordinators write the request's groups, and returns the verdicts of those that were not written.
func (g *Groups) send(ctx context.Context, r commitRequest) map[string]verdict {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	var mu sync.Mutex
	verdicts, todo := make(map[string]verdict), slices.Sorted(maps.Keys(r.Groups))
	for _, id := range todo {
		verdicts[id] = verdict{Retry: true, Reason: "its coordinator is not available"}
	}
	g.relay.Retry(ctx, func(image *meta.Image) bool {
		topic := image.Topics.ByName(group.OffsetsTopic)
		if topic == nil {
			_ = g.createTopic(ctx) // the next attempt sees whether it exists
			return false
		}
		var sending sync.WaitGroup
		for leader, parts := range r.split(image, topic, todo) {
			sending.Go(func() {
				for _, part := range parts {
					if answer, err := ask(ctx, g, leader, part, g.write); err == nil {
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
	maps.DeleteFunc(verdicts, func(_ string, v verdict) bool { return v == verdict{} })
	return verdicts
}

// split divides some of the request's groups among their coordinators, each given by one of its partitions.
func (r commitRequest) split(image *meta.Image, offsets *meta.Topic, ids []string) map[relay.Target][]commitRequest {
	parts, targets, sizes := make(map[relay.Target][]commitRequest), make(map[model.NodeID]relay.Target), make(map[model.NodeID]int)
	for _, id := range ids {
		to := relay.TargetIn(image, offsets.ID, coordinator.PartitionFor(id, len(offsets.Partitions)))
		first, known := targets[to.Leader]
		if known {
			to = first
		}
		if !known || sizes[to.Leader] >= offsetsPerRequest {
			part := r
			part.Index, part.Groups = image.Index, make(GroupOffsets)
			parts[to], targets[to.Leader], sizes[to.Leader] = append(parts[to], part), to, 0
		}
		parts[to][len(parts[to])-1].Groups[id] = r.Groups[id]
		sizes[to.Leader] += 1 + len(r.Groups[id])
	}
	return parts
}

// ask sends a request to a coordinator's node. If that is this one, it calls local instead.
func ask[A any](
	ctx context.Context, g *Groups, to relay.Target, r commitRequest, local func(context.Context, commitRequest) (A, error),
) (result A, err error) {
	switch to.Leader {
	case model.NoNode:
		return result, kerr.CoordinatorNotAvailable
	case g.relay.Node:
		return local(ctx, r)
	}
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(r); err != nil {
		return result, err
	}
	answer, err := g.relay.Ask(ctx, to, membership.KindMirrorGroups, body.Bytes())
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(answer)).Decode(&result)
	}
	return result, err
}

// Handle serves KindMirrorGroups.
func (g *Groups) Handle(ctx context.Context, body []byte) ([]byte, error) {
	var r commitRequest
	if err := gob.NewDecoder(bytes.NewReader(body)).Decode(&r); err != nil {
		return nil, fmt.Errorf("mirrored offsets: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if r.Read {
		return g.handleRead(ctx, r)
	}
	verdicts, err := g.write(ctx, r)
	if err != nil {
		return nil, err
	}
	var answer bytes.Buffer
	err = gob.NewEncoder(&answer).Encode(verdicts)
	return answer.Bytes(), err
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

func (g *Groups) writeGroup(ctx context.Context, image *meta.Image, r commitRequest, id string) verdict {
	mirror := image.Mirrors.ByName(r.Mirror)
	if mirror == nil {
		return verdict{Reason: "the mirror has been deleted"}
	}
	if HasMoved(mirror, id) {
		return verdict{Moved: true}
	}
	var copies []group.MirroredOffset
	for p, c := range r.Groups[id] {
		if t := image.Topics.ByName(p.Topic); In(t, r.Mirror, r.Phase) && p.Partition >= 0 && int(p.Partition) < len(t.Partitions) {
			copies = append(copies, group.MirroredOffset{TopicPartition: p, Offset: c.Offset, Metadata: c.Metadata})
		}
	}
	var err error
	if r.Share {
		err = g.writeShareStarts(ctx, image, id, copies)
	} else {
		err = g.coordinator.MirrorOffsets(ctx, id, mirror, copies)
	}
	switch {
	case err == nil:
		return verdict{}
	case errors.Is(err, group.ErrCommittedHere), r.Share && errors.Is(err, kerr.NonEmptyGroup):
		return verdict{Moved: true}
	case errors.Is(err, kerr.NonEmptyGroup):
		return verdict{Reason: "it has members in this cluster"}
	}
	return verdict{Retry: coordinator.CodeOf(err).Retriable, Reason: err.Error()}
}

// writeShareStarts moves start offsets. A share group's state does not say who wrote it, so while the mirror follows they
// only move forward: members that came and went between two writes keep their progress.
func (g *Groups) writeShareStarts(ctx context.Context, image *meta.Image, id string, copies []group.MirroredOffset) error {
	// Members cannot join while the group is locked, so it is locked only for a change.
	if starts, err := g.changedStarts(ctx, image, id, copies); err != nil || len(starts) == 0 {
		return err
	}
	return g.coordinator.WhileShareGroupEmpty(ctx, id, true, func(ctx context.Context) error {
		starts, err := g.changedStarts(ctx, image, id, copies)
		if err != nil || len(starts) == 0 {
			return err
		}
		return g.shares.Alter(ctx, id, starts)
	})
}

func (g *Groups) changedStarts(ctx context.Context, image *meta.Image, id string, copies []group.MirroredOffset) ([]sharestate.State, error) {
	states, err := g.shares.Describe(ctx, id)
	if err != nil {
		return nil, err
	}
	var starts []sharestate.State
	for _, c := range copies {
		t := image.Topics.ByName(c.Topic)
		key := sharestate.Key{Topic: t.ID, Partition: c.Partition}
		i, ok := slices.BinarySearchFunc(states, key, sharestate.Result.Compare)
		if !ok || states[i].Start < c.Offset || states[i].Start > c.Offset && t.Mirror.Phase == model.MirrorHeld {
			starts = append(starts, sharestate.State{Key: key, Start: c.Offset})
		}
	}
	slices.SortFunc(starts, func(a, b sharestate.State) int { return a.Key.Compare(b.Key) })
	return starts, nil
}
