package group

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// deleteGroup deletes a group that has no members, with its offsets.
func (s *Groups) deleteGroup(now time.Time, by undo.Author, id string) (outcome, error) {
	g := s.groups[id]
	switch {
	case g == nil:
		return outcome{}, s.notFound(id, Classic)
	case !g.empty():
		return outcome{}, hasMembers(id)
	}
	change := undo.Change{At: now, Reason: undo.GroupDeleted, By: by}
	for topic, partitions := range g.offsets {
		for p := range partitions {
			g.offsets.addTo(&change, s.image.Topics.ByName(topic), p)
		}
	}
	records := append(g.tombstones(func(string, model.Partition) bool { return true }), s.lastRecords(g)...)
	return s.keepBefore(id, change, outcome{Divisible: true, Records: records}), nil
}

func hasMembers(id string) error {
	return refuse(kerr.NonEmptyGroup, "Group %s has members. Stop them first.", id)
}

// lastRecords delete a group whose offsets are deleted.
func (s *Groups) lastRecords(g *group) []coordinator.Record {
	return append(s.historyTombstones(g.id), g.membership().tombstones()...)
}

// tombstones delete a group's offsets of the partitions that match, pending ones included.
func (g *group) tombstones(matches func(topic string, p model.Partition) bool) []coordinator.Record {
	var list []coordinator.Record
	for topic, partitions := range g.offsets {
		for p := range partitions {
			if matches(topic, p) {
				list = append(list, offsetTombstone(g.id, topic, p))
			}
		}
	}
	for at := range g.pending {
		if _, ok := g.offsets[at.Topic][at.Partition]; !ok && matches(at.Topic, at.Partition) {
			list = append(list, offsetTombstone(g.id, at.Topic, at.Partition))
		}
	}
	return list
}

// DeleteOffsets deletes offsets of topics that no member subscribes to (KIP-496).
func (s *Groups) DeleteOffsets(now time.Time, w *waiter, by undo.Author, r *kmsg.OffsetDeleteRequest) outcome {
	g := s.groups[r.Group]
	switch {
	case r.Group == "":
		return answer(w, offsetDeleteError(r, kerr.InvalidGroupID))
	case g == nil || g.managed[Share] != nil:
		return answer(w, offsetDeleteError(r, kerr.GroupIDNotFound))
	case g.classic.state != Empty && g.classic.protocolType != consumerProtocol:
		return answer(w, offsetDeleteError(r, kerr.NonEmptyGroup))
	}
	resp := r.ResponseKind().(*kmsg.OffsetDeleteResponse)
	out, change := outcome{Divisible: true}, undo.Change{At: now, Reason: undo.Deleted, By: by}
	for _, t := range r.Topics {
		var code *kerr.Error
		if g.membership().subscribesTo(t.Topic) && !g.empty() {
			code = kerr.GroupSubscribedToTopic
		}
		answered := kmsg.NewOffsetDeleteResponseTopic()
		answered.Topic = t.Topic
		for _, p := range t.Partitions {
			one := kmsg.NewOffsetDeleteResponseTopicPartition()
			one.Partition, one.ErrorCode = p.Partition, numberOf(code)
			answered.Partitions = append(answered.Partitions, one)
			at := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
			if _, ok := g.offsets[at.Topic][at.Partition]; code == nil && (ok || g.pending[at] > 0) {
				out.Records = append(out.Records, offsetTombstone(r.Group, at.Topic, at.Partition))
				g.offsets.addTo(&change, s.image.Topics.ByName(at.Topic), at.Partition)
			}
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return s.keepBefore(r.Group, change, out).AndThen(func() outcome { return answer(w, resp) }).OrFail(w)
}

func offsetDeleteError(r *kmsg.OffsetDeleteRequest, code *kerr.Error) *kmsg.OffsetDeleteResponse {
	resp := r.ResponseKind().(*kmsg.OffsetDeleteResponse)
	resp.ErrorCode = code.Code
	return resp
}

// TopicsChanged puts the offsets of deleted topics aside, so that a topic created under the same name
// begins anew. Then it restores those of topics that are back.
func (s *Groups) TopicsChanged(now time.Time, deleted []*meta.Topic) outcome {
	gone := make(map[string]*meta.Topic)
	for _, t := range deleted {
		if is := s.image.Topics.ByName(t.Name); is == nil || is.ID != t.ID {
			gone[t.Name] = t
		}
	}
	var ids []string
	if len(gone) > 0 {
		ids = slices.Sorted(maps.Keys(s.groups))
	}
	return s.putAside(now, ids, gone).AndThen(func() outcome { return s.restore(now, s.kept.Groups()...) })
}

// catchUpOnTopics makes up for deletions that the last coordinator did not live to handle.
func (s *Groups) catchUpOnTopics(now time.Time) outcome {
	inUse := make(map[model.TopicID]bool)
	for _, g := range s.groups {
		for _, partitions := range g.offsets {
			for _, o := range partitions {
				inUse[o.topicID] = true
			}
		}
	}
	var missed []*meta.Topic
	for _, t := range s.image.Kept.Sorted() {
		if inUse[t.ID] {
			missed = append(missed, &t.Topic)
		}
	}
	return s.TopicsChanged(now, missed)
}

// putAside takes a step for each of the groups that has offsets of the topics.
func (s *Groups) putAside(now time.Time, ids []string, gone map[string]*meta.Topic) outcome {
	for i, id := range ids {
		g, change := s.groups[id], undo.Change{At: now, Reason: undo.TopicDeleted}
		records := g.tombstones(func(topic string, p model.Partition) bool {
			if gone[topic] == nil {
				return false
			}
			if next := s.image.Topics.ByName(topic); next != nil && g.offsets[topic][p].topicID == next.ID {
				return false // the offset is of the name's next topic already
			}
			g.offsets.addTo(&change, gone[topic], p)
			return true
		})
		if len(records) > 0 {
			out := s.keepBefore(id, change, outcome{Divisible: true, Records: records})
			return out.AndThen(func() outcome { return s.putAside(now, ids[i+1:], gone) })
		}
	}
	return outcome{}
}
