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
	// lock serializes Mirror.Commit and Mirror.Stored. It is a channel of capacity 1, so that the wait can be
	// cancelled.
	//
	// Coordinators check a write against metadata that is at least as new as the sender's when it took the lock. So
	// offsets that were read from the source before a phase change, or before a group moved, cannot overwrite offsets
	// that were written afterwards.
	lock chan struct{}
}

// NewGroups returns a Groups. createTopic creates the offsets topic.
func NewGroups(
	r *relay.Relay, c *groupservice.Coordinator, shares *sharestate.Coordinator, createTopic func(context.Context) error,
) *Groups {
	return &Groups{relay: r, coordinator: c, shares: shares, createTopic: createTopic, lock: make(chan struct{}, 1)}
}

// commitRequest is the body of a membership.KindMirrorGroups request, encoded with gob. The response to a write is a
// map from group id to verdict.
type commitRequest struct {
	Index  uint64 // of the sender's metadata image; the receiver first waits for that image
	Mirror string
	Phase  model.MirrorPhase
	Share  bool // Groups has the start offsets of share groups
	Groups GroupOffsets
	Read   bool // write nothing, and respond with the Commits that the node has stored
}

// verdict is a coordinator's result for one group. The zero value means that the offsets were written. Otherwise the
// group has Moved here, or Reason describes the failure, which is temporary if Retry is set.
type verdict struct {
	Moved, Retry bool
	Reason       string
}

// send sends the request's groups to their coordinators, and retries temporary failures for up to commitTimeout. It
// returns the verdicts of the groups that were not written.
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

// split divides the groups with the given ids into requests for each coordinator node. The key for a node is one of the
// partitions of the offsets topic that the node leads.
func (r commitRequest) split(image *meta.Image, offsets *meta.Topic, ids []string) map[relay.Target][]commitRequest {
	parts := make(map[relay.Target][]commitRequest)
	targets := make(map[model.NodeID]relay.Target)
	sizes := make(map[model.NodeID]int)
	for _, id := range ids {
		to := relay.TargetIn(image, offsets.ID, coordinator.PartitionFor(id, len(offsets.Partitions)))
		first, known := targets[to.Leader]
		if known {
			to = first
		}
		if !known || sizes[to.Leader] >= offsetsPerRequest {
			part := r
			part.Index = image.Index
			part.Groups = make(GroupOffsets)
			parts[to] = append(parts[to], part)
			targets[to.Leader] = to
			sizes[to.Leader] = 0
		}
		parts[to][len(parts[to])-1].Groups[id] = r.Groups[id]
		sizes[to.Leader] += 1 + len(r.Groups[id])
	}
	return parts
}

// ask sends a request to a coordinator's node, and decodes the response. If this node is the coordinator, ask calls
// local instead.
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

// Handle serves a request of the kind membership.KindMirrorGroups, which reads or writes the offsets of groups that
// this node coordinates.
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

// writeGroup writes one group's offsets, for the partitions that exist here and are in the request's phase.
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

// writeShareStarts sets the start offsets of a share group that has no members.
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

// changedStarts returns the copied start offsets that have to be written, sorted.
//
// A share group's state does not record whether the mirror or a member wrote it. So start offsets normally only move
// forward, which preserves the progress of members that joined and left between two writes. They move back only while
// the topic is held, as in a failover.
func (g *Groups) changedStarts(
	ctx context.Context, image *meta.Image, id string, copies []group.MirroredOffset,
) ([]sharestate.State, error) {
	states, err := g.shares.Describe(ctx, id)
	if err != nil {
		return nil, err
	}
	var starts []sharestate.State
	for _, c := range copies {
		t := image.Topics.ByName(c.Topic)
		key := sharestate.Key{Topic: t.ID, Partition: c.Partition}
		i, ok := slices.BinarySearchFunc(states, key, sharestate.Result.Compare)
		advances := ok && states[i].Start < c.Offset
		rewinds := ok && states[i].Start > c.Offset && t.Mirror.Phase == model.MirrorHeld
		if !ok || advances || rewinds {
			starts = append(starts, sharestate.State{Key: key, Start: c.Offset})
		}
	}
	slices.SortFunc(starts, func(a, b sharestate.State) int { return a.Key.Compare(b.Key) })
	return starts, nil
}
