package group

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
)

// FetchOffsets returns the requested offsets, or all if Topics is nil. A group that does not exist has none. If
// stable is set, a partition with a pending transactional offset gets a retriable error (KIP-447).
func (s *Groups) FetchOffsets(w *waiter, r kmsg.OffsetFetchRequestGroup, stable bool) outcome {
	resp := kmsg.NewOffsetFetchResponseGroup()
	resp.Group = r.Group
	var committed offsets
	var pending map[model.TopicPartition]int
	if g := s.groups[r.Group]; g != nil {
		if code := g.checkFetch(text(r.MemberID), r.MemberEpoch); code != nil {
			return answer(w, kmsg.OffsetFetchResponseGroup{Group: r.Group, ErrorCode: code.Code})
		}
		committed, pending = g.offsets, g.pending
	}
	asked := r.Topics
	if asked == nil {
		asked = committed.list()
	}
	for _, t := range asked {
		found := kmsg.NewOffsetFetchResponseGroupTopic()
		found.Topic, found.TopicID = t.Topic, t.TopicID
		live := s.image.Topics.ByName(t.Topic)
		for _, p := range t.Partitions {
			of := committed
			if o := committed[t.Topic][model.Partition(p)]; live != nil && !o.isOf(live.ID) {
				of = nil // it belongs to an earlier topic, whose deletion is not handled yet
			}
			one := of.fetch(t.Topic, model.Partition(p))
			if stable && pending[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p)}] > 0 {
				one = offsets(nil).fetch(t.Topic, model.Partition(p))
				one.ErrorCode = kerr.UnstableOffsetCommit.Code
			}
			found.Partitions = append(found.Partitions, one)
		}
		resp.Topics = append(resp.Topics, found)
	}
	return answer(w, resp)
}

// fetch returns the response for one partition, with offset -1 if there is none.
func (o offsets) fetch(topic string, p model.Partition) kmsg.OffsetFetchResponseGroupTopicPartition {
	found := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	empty := ""
	found.Partition, found.Offset, found.LeaderEpoch, found.Metadata = int32(p), -1, -1, &empty
	if one, ok := o[topic][p]; ok {
		found.Offset, found.LeaderEpoch, found.Metadata = int64(one.offset), int32(one.leaderEpoch), &one.metadata
	}
	return found
}

// list returns the partitions that have an offset, sorted.
func (o offsets) list() []kmsg.OffsetFetchRequestGroupTopic {
	var list []kmsg.OffsetFetchRequestGroupTopic
	for topic, partitions := range o {
		t := kmsg.NewOffsetFetchRequestGroupTopic()
		t.Topic = topic
		for p, one := range partitions {
			t.Partitions = append(t.Partitions, int32(p))
			t.TopicID = one.topicID
		}
		slices.Sort(t.Partitions)
		list = append(list, t)
	}
	slices.SortFunc(list, func(a, b kmsg.OffsetFetchRequestGroupTopic) int { return strings.Compare(a.Topic, b.Topic) })
	return list
}

// The first versions of OffsetFetch with a feature.
const (
	fetchGroupError = 2 // a group has an error of its own
	fetchGroups     = 8 // several groups at once (KIP-709)
)

// EachOffsetFetch answers a request of any version by calling fetch for each of its groups. Before v8, a
// coordinator's passing error is repeated for each partition, as Kafka does only before v2: aiokafka looks nowhere
// else, and would reset its position and skip unread records.
func EachOffsetFetch(
	r *kmsg.OffsetFetchRequest, fetch func(kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup,
) *kmsg.OffsetFetchResponse {
	resp := r.ResponseKind().(*kmsg.OffsetFetchResponse)
	if r.Version >= fetchGroups {
		for _, g := range r.Groups {
			resp.Groups = append(resp.Groups, fetch(g))
		}
		return resp
	}
	asked := kmsg.NewOffsetFetchRequestGroup()
	asked.Group = r.Group
	if r.Topics != nil {
		asked.Topics = make([]kmsg.OffsetFetchRequestGroupTopic, len(r.Topics))
	}
	for i, t := range r.Topics {
		asked.Topics[i] = kmsg.NewOffsetFetchRequestGroupTopic()
		asked.Topics[i].Topic, asked.Topics[i].Partitions = t.Topic, t.Partitions
	}
	found := fetch(asked)
	resp.ErrorCode = found.ErrorCode
	if err := kerr.ErrorForCode(found.ErrorCode); err != nil && (r.Version < fetchGroupError || kerr.IsRetriable(err)) {
		for _, t := range asked.Topics {
			found.Topics = append(found.Topics, FailedOffsetFetch(t, found.ErrorCode))
		}
	}
	for _, t := range found.Topics {
		one := kmsg.NewOffsetFetchResponseTopic()
		one.Topic = t.Topic
		for _, p := range t.Partitions {
			same := kmsg.NewOffsetFetchResponseTopicPartition()
			same.Partition, same.Offset, same.LeaderEpoch = p.Partition, p.Offset, p.LeaderEpoch
			same.Metadata, same.ErrorCode = p.Metadata, p.ErrorCode
			one.Partitions = append(one.Partitions, same)
		}
		resp.Topics = append(resp.Topics, one)
	}
	return resp
}

// FailedOffsetFetch returns a topic's response entry with an error for each partition.
func FailedOffsetFetch(t kmsg.OffsetFetchRequestGroupTopic, code int16) kmsg.OffsetFetchResponseGroupTopic {
	out := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
	for _, p := range t.Partitions {
		failed := offsets(nil).fetch(t.Topic, model.Partition(p))
		failed.ErrorCode = code
		out.Partitions = append(out.Partitions, failed)
	}
	return out
}

// RestoreAndFetchOffsets is FetchOffsets after the group's offsets of undeleted topics are restored. A consumer
// may learn that a topic is back before TopicsChanged has run.
func (s *Groups) RestoreAndFetchOffsets(now time.Time, w *waiter, r kmsg.OffsetFetchRequestGroup, stable bool) outcome {
	if restored := s.restore(now, r.Group); len(restored.Records) > 0 {
		return restored.AndThen(func() outcome { return s.FetchOffsets(w, r, stable) }).OrFail(w)
	}
	return s.FetchOffsets(w, r, stable)
}
