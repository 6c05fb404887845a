package site

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// storedOffsets is the response to a commitRequest that reads.
type storedOffsets struct {
	Offsets, ShareStarts GroupOffsets
	// Pending has an empty entry for each partition in which an open transaction has an offset.
	Pending GroupOffsets
	// InUse has the topics that groups' members consume, or in which they have pending offsets.
	InUse map[GroupTopic]bool
	// Topics has, for each group, all topics in which it has offsets. It is only filled in if the request names no mirror.
	Topics map[string][]string
	// Exact is always set, since a controller of release 0.7 refuses a response without it.
	Exact bool
}

func newStoredOffsets() storedOffsets {
	return storedOffsets{
		Offsets: GroupOffsets{}, ShareStarts: GroupOffsets{}, Pending: GroupOffsets{}, InUse: map[GroupTopic]bool{},
		Topics: map[string][]string{}, Exact: true,
	}
}

// Stored returns the offsets that this cluster's groups have for the mirror's topics in the given phase. It waits for a
// running Commit.
func (m *Mirror) Stored(ctx context.Context, phase model.MirrorPhase) (Commits, error) {
	var all storedOffsets
	err := m.Groups.locked(ctx, func() (err error) {
		all, err = m.Groups.readAll(ctx, m.Name, phase)
		return err
	})
	return Commits{Phase: phase, Offsets: all.Offsets, ShareStarts: all.ShareStarts}, err
}

// Local is the state of this cluster's groups in a mirror's topics of any phase. It tells what a Commit would leave as it
// is, without writing anything.
type Local struct {
	storedOffsets
	mirror *meta.Mirror
	// committed has where clients of this cluster have committed.
	committed map[GroupTopic][]model.Partition
}

// Local asks the coordinators for the state of their groups.
func (m *Mirror) Local(ctx context.Context) (*Local, error) {
	mirror := m.Meta()
	all, err := m.Groups.readAll(ctx, m.Name, 0)
	return &Local{all, mirror, all.committedHere()}, err
}

// committedHere returns the partitions in which clients of this cluster have committed.
func (s storedOffsets) committedHere() map[GroupTopic][]model.Partition {
	committed := make(map[GroupTopic][]model.Partition)
	for at, c := range Each(s.Offsets, s.ShareStarts) {
		if key := (GroupTopic{at.Group, at.Topic}); c.Here {
			committed[key] = append(committed[key], at.Partition)
		}
	}
	return committed
}

// HasMoved is the function HasMoved, but also counts commits that the mirror has not noticed yet.
func (l *Local) HasMoved(key GroupTopic) bool {
	return l.committed[key] != nil || HasMoved(l.mirror, key.Group, key.Topic)
}

// CommittedHere returns where clients of this cluster have committed in a mirror's topics of any phase, sorted by group
// and topic. It asks the coordinators, so it includes every commit that was acknowledged before the call. The result is
// not nil.
func (c *Cluster) CommittedHere(ctx context.Context, mirror *meta.Mirror) ([]mirrorjob.LocalCommits, error) {
	stored, err := c.Groups.readAll(ctx, mirror.Name, 0)
	if err != nil {
		return nil, err
	}
	committed, pending := stored.committedHere(), SumsOf(stored.Pending)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(committed)), maps.Keys(pending))
	slices.SortFunc(keys, GroupTopic.Compare)
	all := []mirrorjob.LocalCommits{}
	for _, key := range slices.Compact(keys) {
		one := mirrorjob.LocalCommits{Group: key.Group, Topic: key.Topic, Share: stored.ShareStarts[key.Group] != nil, Partitions: committed[key]}
		_, one.Pending = pending[key]
		slices.Sort(one.Partitions)
		all = append(all, one)
	}
	return all, nil
}

// TopicsByGroup returns every group of this cluster, with the sorted topics in which it has offsets.
func (g *Groups) TopicsByGroup(ctx context.Context) (map[string][]string, error) {
	all, err := g.readAll(ctx, "", 0)
	return all.Topics, err
}

// readAll asks each coordinator node for its offsets. If a coordinator changes meanwhile, it starts again, so that no
// group is missed.
func (g *Groups) readAll(ctx context.Context, mirror string, phase model.MirrorPhase) (all storedOffsets, err error) {
	g.relay.Retry(ctx, func(image *meta.Image) bool {
		all, err = newStoredOffsets(), nil
		targets := coordinators(image)
		for i, to := range targets {
			if slices.ContainsFunc(targets[:i], func(t relay.Target) bool { return t.Leader == to.Leader }) {
				continue
			}
			if to.Leader == model.NoNode {
				err = kerr.CoordinatorNotAvailable
				return false
			}
			var some storedOffsets
			r := commitRequest{Index: image.Index, Mirror: mirror, Phase: phase, Read: true}
			if some, err = peerCall(g, g.read).Ask(ctx, to, r); err != nil {
				return false
			}
			maps.Copy(all.Offsets, some.Offsets)
			maps.Copy(all.ShareStarts, some.ShareStarts)
			maps.Copy(all.Pending, some.Pending)
			maps.Copy(all.InUse, some.InUse)
			maps.Copy(all.Topics, some.Topics)
		}
		if !slices.Equal(targets, coordinators(g.relay.Image())) {
			err = kerr.NotCoordinator
		}
		return err == nil
	})
	if err != nil {
		return all, fmt.Errorf("read the offsets of this cluster's groups: %w", err)
	}
	return all, nil
}

// coordinators returns the leader of each partition of the offsets topic.
func coordinators(image *meta.Image) (targets []relay.Target) {
	if topic := image.Topics.ByName(group.OffsetsTopic); topic != nil {
		for p := range topic.Partitions {
			targets = append(targets, relay.TargetIn(image, topic.ID, model.Partition(p)))
		}
	}
	return targets
}

// read returns the offsets of the groups that this node coordinates.
func (g *Groups) read(ctx context.Context, r commitRequest) (storedOffsets, error) {
	c := newStoredOffsets()
	image, err := g.relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.Index })
	if err != nil {
		return c, err
	}
	mirror := image.Mirrors.ByName(r.Mirror)
	topics := make(map[string]*meta.Topic)
	for _, t := range image.Topics.OfMirror(r.Mirror) {
		if mirror != nil && (r.Phase == 0 || t.Mirror.Phase == r.Phase) {
			topics[t.Name] = t
		}
	}
	groups, err := g.coordinator.MirrorStates(ctx, mirror, topics)
	if err != nil {
		return c, err
	}
	for _, one := range groups {
		for _, o := range one.Offsets {
			c.Offsets.Set(one.Group, o.TopicPartition, Committed{Offset: o.Offset, Metadata: o.Metadata, Here: o.Here})
		}
		for _, p := range one.Pending {
			if topics[p.Topic] != nil {
				c.Pending.Set(one.Group, p, Committed{})
			}
		}
		for _, topic := range one.InUse {
			c.InUse[GroupTopic{one.Group, topic}] = true
		}
		var states []sharestate.Result
		if one.Share {
			if states, err = g.shares.Describe(ctx, one.Group); err != nil {
				return c, err
			}
		}
		for _, s := range states {
			t := image.Topics.ByID(s.Topic)
			if t == nil {
				continue
			}
			one.Topics = append(one.Topics, t.Name)
			if topics[t.Name] != nil {
				name := model.TopicPartition{Topic: t.Name, Partition: s.Partition}
				c.ShareStarts.Set(one.Group, name, Committed{Offset: s.Start, Here: consumedHere(s)})
			}
		}
		if r.Mirror == "" {
			slices.Sort(one.Topics)
			c.Topics[one.Group] = slices.Compact(one.Topics)
		}
	}
	return c, nil
}
