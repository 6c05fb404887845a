package site

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Group is a group of the source.
type Group struct {
	ID    string
	Share bool
	State string // "" before Kafka 2.6
}

// ListGroups returns the source's groups that the mirror's user may describe, sorted by id. On error, the result has
// the groups of the brokers that have responded.
func (m *Mirror) ListGroups(ctx context.Context) (groups []Group, err error) {
	for _, shard := range m.Source.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if shard.Err != nil {
			err = shard.Err
			continue
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		err = cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode))
		for _, g := range resp.Groups {
			groups = append(groups, Group{ID: g.Group, Share: g.ProtocolType == "share", State: g.GroupState})
		}
	}
	if err != nil {
		err = fmt.Errorf("ask the source for its groups: %w", client.OrUnsupported(ctx, m.Source, kmsg.ListGroups.Int16(), err))
	} else if err = client.CheckCoordinators(ctx, m.Source, client.OffsetsTopic); err != nil {
		err = fmt.Errorf("ask the source for its groups: %w", err)
	}
	slices.SortFunc(groups, func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(groups, func(a, b Group) bool { return a.ID == b.ID }), err
}

// Committed is a group's offset in a partition.
type Committed struct {
	Offset   model.Offset
	Metadata string
	// Here is set by Stored if a client of this cluster has committed the offset, and not the mirror.
	Here bool
}

// GroupOffsets has the offsets of groups, by their ids.
type GroupOffsets map[string]map[model.TopicPartition]Committed

// Set sets one offset.
func (o GroupOffsets) Set(group string, p model.TopicPartition, c Committed) {
	if o[group] == nil {
		o[group] = make(map[model.TopicPartition]Committed)
	}
	o[group][p] = c
}

// GroupPartition identifies a group's offset in one partition.
type GroupPartition = loss.GroupPartition

// Each yields all offsets of all its arguments, in no order.
func Each(all ...GroupOffsets) iter.Seq2[GroupPartition, Committed] {
	return func(yield func(GroupPartition, Committed) bool) {
		for _, groups := range all {
			for id, offsets := range groups {
				for p, c := range offsets {
					if !yield(GroupPartition{Group: id, TopicPartition: p}, c) {
						return
					}
				}
			}
		}
	}
}

// Map returns a copy with what change makes of each offset. It lacks the offsets for which change returns false, and the
// groups that have none left.
func (o GroupOffsets) Map(change func(GroupPartition, Committed) (Committed, bool)) GroupOffsets {
	changed := make(GroupOffsets)
	for at, c := range Each(o) {
		if c, keep := change(at, c); keep {
			changed.Set(at.Group, at.TopicPartition, c)
		}
	}
	return changed
}

// ReadGroups asks the source for the offsets of those groups, of either kind, that the mirror's patterns select. failed has
// the groups whose offsets are incomplete.
//
// In the partitions of last, it also notices a group's first commit while its transaction is open. The source's producer may
// have been told long ago that the transaction is committed. If naming every partition for every group is too much, it does so
// only for the groups whose partition of the offsets topic may have an open transaction.
func (m *Mirror) ReadGroups(ctx context.Context, groups []Group, last ...model.TopicPartition) (found Commits, failed map[string]error) {
	return m.readGroups(ctx, slices.DeleteFunc(slices.Clone(groups), func(g Group) bool { return !m.Filter.Group(g.ID) }), last)
}

// ReadUnselectedGroups returns the offsets of the source's groups that the mirror's patterns leave out. They are incomplete after an error.
func (m *Mirror) ReadUnselectedGroups(ctx context.Context) (Commits, error) {
	if spec := m.Meta().Spec; len(spec.Groups)+len(spec.ExcludedGroups) == 0 {
		return Commits{}, nil
	}
	groups, err := m.ListGroups(ctx)
	found, failed := m.readGroups(ctx, slices.DeleteFunc(groups, func(g Group) bool { return m.Filter.Group(g.ID) }), nil)
	for _, id := range slices.Sorted(maps.Keys(failed)) {
		err = cmp.Or(err, fmt.Errorf("the patterns leave out group %q: %w", id, failed[id]))
	}
	return found, err
}

func (m *Mirror) readGroups(ctx context.Context, groups []Group, last []model.TopicPartition) (found Commits, failed map[string]error) {
	found, failed = Commits{Offsets: GroupOffsets{}, ShareStarts: GroupOffsets{}}, map[string]error{}
	var consumers, settled []string
	for _, g := range groups {
		if g.Share {
			failed[g.ID] = m.fetchShareStarts(ctx, g.ID, found.ShareStarts)
		} else {
			consumers = append(consumers, g.ID)
		}
	}
	if len(consumers)*len(last) > partitionsPerRequest {
		settled, consumers = m.splitSettled(ctx, consumers)
	}
	m.fetchOffsets(ctx, consumers, last, found.Offsets, failed)
	m.fetchOffsets(ctx, settled, nil, found.Offsets, failed)
	maps.DeleteFunc(failed, func(_ string, err error) bool { return err == nil })
	return found, failed
}

// These bound the size of the source's answers.
const (
	groupsPerRequest     = 500
	partitionsPerRequest = 100_000
)

// fetchOffsets adds the offsets of consumer groups at the source to found, in the named partitions or else in all. It stores
// each group's error, or nil, in failed.
//
// A partition with an offset in an open transaction is left out, with an UnstableError. If the group has no earlier
// offset in it, the source reports that only if the partition is named.
func (m *Mirror) fetchOffsets(ctx context.Context, groups []string, named []model.TopicPartition, found GroupOffsets, failed map[string]error) {
	var topics []kmsg.OffsetFetchRequestGroupTopic
	for name, indexes := range byTopic(named) {
		topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, Partitions: indexes})
	}
	for ids := range slices.Chunk(groups, min(groupsPerRequest, 1+partitionsPerRequest/(1+len(named)))) {
		r := kmsg.NewPtrOffsetFetchRequest()
		r.RequireStable = true
		for _, id := range ids {
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group = id
			g.Topics = topics
			failed[id] = kerr.CoordinatorNotAvailable
			r.Groups = append(r.Groups, g)
		}
		for _, shard := range m.Source.RequestSharded(ctx, r) {
			if shard.Err != nil {
				for _, g := range shard.Req.(*kmsg.OffsetFetchRequest).Groups {
					failed[g.Group] = shard.Err
				}
				continue
			}
			for _, g := range shard.Resp.(*kmsg.OffsetFetchResponse).Groups {
				failed[g.Group] = found.add(g)
			}
		}
	}
}

// splitSettled separates the groups that are known to have no offset in an open transaction from the others.
func (m *Mirror) splitSettled(ctx context.Context, groups []string) (settled, others []string) {
	d, err := m.Describe(ctx)
	if err != nil || d.Topics[group.OffsetsTopic].Partitions == 0 { // the login need not be allowed to see it
		return nil, groups
	}
	logs := d.Partitions(group.OffsetsTopic)
	ends, _ := m.Offsets(ctx, logs, End) // a partition without a result is not settled
	stable, _ := m.Offsets(ctx, logs, Stable)
	for _, id := range groups {
		log := logs[coordinator.PartitionFor(id, len(logs))]
		end, hasEnd := ends[log]
		if at, ok := stable[log]; ok && hasEnd && at >= end {
			settled = append(settled, id)
		} else {
			others = append(others, id)
		}
	}
	return settled, others
}

// UnstableError has the topics in which a group has offsets in an open transaction. It matches kerr.UnstableOffsetCommit.
type UnstableError struct{ Topics []string }

func (e *UnstableError) Error() string { return "it has an open transaction" }
func (e *UnstableError) Unwrap() error { return kerr.UnstableOffsetCommit }

// add stores the offsets of one group from an OffsetFetch response. It returns an error if they are incomplete. A group
// that does not exist is not an error.
func (o GroupOffsets) add(g kmsg.OffsetFetchResponseGroup) error {
	if g.ErrorCode == kerr.GroupIDNotFound.Code {
		return nil
	}
	err := kerr.ErrorForCode(g.ErrorCode)
	unstable := new(UnstableError)
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			switch {
			case p.ErrorCode == kerr.UnstableOffsetCommit.Code:
				unstable.Topics = append(unstable.Topics, t.Topic)
			case p.ErrorCode != 0:
				err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
			case p.Offset < 0:
			case t.Topic == "": // kgo has not found the name for the topic's id
				err = cmp.Or(err, error(kerr.UnknownTopicID))
			default:
				o.Set(g.Group, model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)},
					Committed{Offset: model.Offset(p.Offset), Metadata: *cmp.Or(p.Metadata, new(""))})
			}
		}
	}
	if err == nil && unstable.Topics != nil {
		return unstable
	}
	return err
}

// fetchShareStarts adds a share group's start offsets at the source to found. It returns an error if they are incomplete.
func (m *Mirror) fetchShareStarts(ctx context.Context, id string, found GroupOffsets) error {
	starts, err := client.ShareStarts(ctx, m.Source, id)
	starts.Each(func(o kadm.Offset) {
		found.Set(id, model.TopicPartition{Topic: o.Topic, Partition: model.Partition(o.Partition)}, Committed{Offset: model.Offset(o.At)})
	})
	return err
}
