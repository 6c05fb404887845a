package site

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Stored returns the offsets that this cluster's groups have for the mirror's topics in the given phase. It waits for a
// running Commit, and then asks each coordinator node. If a coordinator changes meanwhile, Stored starts again, so that
// no group is missed.
func (m *Mirror) Stored(ctx context.Context, phase model.MirrorPhase) (all Commits, err error) {
	g := m.Groups
	select {
	case g.lock <- struct{}{}:
		defer func() { <-g.lock }()
	case <-ctx.Done():
		return all, ctx.Err()
	}
	g.relay.Retry(ctx, func(image *meta.Image) bool {
		all = Commits{Phase: phase, Offsets: GroupOffsets{}, ShareStarts: GroupOffsets{}}
		err = nil
		targets := coordinators(image)
		for i, to := range targets {
			if slices.ContainsFunc(targets[:i], func(t relay.Target) bool { return t.Leader == to.Leader }) {
				continue
			}
			var some Commits
			if some, err = ask(ctx, g, to, commitRequest{Index: image.Index, Mirror: m.Name, Phase: phase, Read: true}, g.read); err != nil {
				return false
			}
			maps.Copy(all.Offsets, some.Offsets)
			maps.Copy(all.ShareStarts, some.ShareStarts)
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

func (g *Groups) handleRead(ctx context.Context, r commitRequest) ([]byte, error) {
	c, err := g.read(ctx, r)
	if err != nil {
		return nil, err
	}
	var answer bytes.Buffer
	err = gob.NewEncoder(&answer).Encode(c)
	return answer.Bytes(), err
}

// read returns the offsets of the groups that this node coordinates.
func (g *Groups) read(ctx context.Context, r commitRequest) (Commits, error) {
	c := Commits{Offsets: GroupOffsets{}, ShareStarts: GroupOffsets{}}
	image, err := g.relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.Index })
	if err != nil {
		return c, err
	}
	listed := g.coordinator.ListGroups(ctx, kmsg.NewPtrListGroupsRequest())
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Version = 9 // supports several groups, and identifies topics by name
	for _, one := range listed.Groups {
		if one.ProtocolType != "share" {
			asked := kmsg.NewOffsetFetchRequestGroup()
			asked.Group = one.Group
			request.Groups = append(request.Groups, asked)
			continue
		}
		states, err := g.shares.Describe(ctx, one.Group)
		if err != nil {
			return c, err
		}
		for _, s := range states {
			if t := image.Topics.ByID(s.Topic); In(t, r.Mirror, r.Phase) {
				name := model.TopicPartition{Topic: t.Name, Partition: s.Partition}
				c.ShareStarts.Set(one.Group, name, Committed{Offset: s.Start})
			}
		}
	}
	err = kerr.ErrorForCode(listed.ErrorCode)
	for _, answer := range g.coordinator.OffsetFetch(ctx, request).Groups {
		err = errors.Join(err, c.Offsets.add(answer))
		maps.DeleteFunc(c.Offsets[answer.Group], func(p model.TopicPartition, _ Committed) bool {
			return !In(image.Topics.ByName(p.Topic), r.Mirror, r.Phase)
		})
	}
	return c, err
}
