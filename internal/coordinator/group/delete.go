package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/model"
)

// deleteGroup deletes a group that has no members, with its offsets.
func (s *Groups) deleteGroup(id string) (outcome, error) {
	g := s.groups[id]
	switch {
	case g == nil:
		return outcome{}, s.notFound(id, Classic)
	case !g.empty():
		return outcome{}, hasMembers(id)
	}
	return outcome{Divisible: true, Records: append(g.tombstones(func(string) bool { return true }), s.lastRecords(g)...)}, nil
}

func hasMembers(id string) error {
	return refuse(kerr.NonEmptyGroup, "Group %s has members. Stop them first.", id)
}

// lastRecords delete a group whose offsets are deleted.
func (s *Groups) lastRecords(g *group) []coordinator.Record {
	return append(s.historyTombstones(g.id), g.membership().tombstones()...)
}

// tombstones delete a group's offsets of the topics that match, pending ones included.
func (g *group) tombstones(matches func(topic string) bool) []coordinator.Record {
	var list []coordinator.Record
	for topic, partitions := range g.offsets {
		if !matches(topic) {
			continue
		}
		for p := range partitions {
			list = append(list, offsetTombstone(g.id, topic, p))
		}
	}
	for at := range g.pending {
		if _, ok := g.offsets[at.Topic][at.Partition]; !ok && matches(at.Topic) {
			list = append(list, offsetTombstone(g.id, at.Topic, at.Partition))
		}
	}
	return list
}

// DeleteOffsets deletes offsets of topics that no member subscribes to (KIP-496).
func (s *Groups) DeleteOffsets(w *waiter, r *kmsg.OffsetDeleteRequest) outcome {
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
	out := answer(w, resp)
	out.Divisible = true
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
			}
		}
		resp.Topics = append(resp.Topics, answered)
	}
	return out
}

func offsetDeleteError(r *kmsg.OffsetDeleteRequest, code *kerr.Error) *kmsg.OffsetDeleteResponse {
	resp := r.ResponseKind().(*kmsg.OffsetDeleteResponse)
	resp.ErrorCode = code.Code
	return resp
}

// TopicsDeleted drops the offsets of topics that are no more: a topic created
// under the same name later begins anew.
func (s *Groups) TopicsDeleted(names []string) outcome {
	out := outcome{Divisible: true}
	for _, g := range s.groups {
		out.Records = append(out.Records, g.tombstones(func(topic string) bool { return slices.Contains(names, topic) })...)
	}
	return out
}
