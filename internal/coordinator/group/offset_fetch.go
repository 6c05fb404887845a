package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
)

// FetchOffsets looks offsets up: those asked for, or all where Topics is nil. A
// group that is not there has none. A client that asks for stable ones waits, by an error,
// for transactions that are about to change them (KIP-447).
func (s *Groups) FetchOffsets(w *waiter, r kmsg.OffsetFetchRequestGroup, stable bool) outcome {
	resp := kmsg.NewOffsetFetchResponseGroup()
	resp.Group = r.Group
	var committed offsets
	var pending map[model.TopicPartition]int
	if g := s.groups[r.Group]; g != nil {
		if code := g.checkFetch(text(r.MemberID), r.MemberEpoch); code != nil {
			return answer(w, offsetFetchError(r, code))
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
				of = nil // an earlier topic's, whose deletion is not handled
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

// fetch is the offset of one partition, or that there is none.
func (o offsets) fetch(topic string, p model.Partition) kmsg.OffsetFetchResponseGroupTopicPartition {
	found := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	empty := ""
	found.Partition, found.Offset, found.LeaderEpoch, found.Metadata = int32(p), -1, -1, &empty
	if one, ok := o[topic][p]; ok {
		found.Offset, found.LeaderEpoch, found.Metadata = int64(one.offset), int32(one.leaderEpoch), &one.metadata
	}
	return found
}

// list is what there are offsets of, in order.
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
	slices.SortFunc(list, func(a, b kmsg.OffsetFetchRequestGroupTopic) int {
		if a.Topic < b.Topic {
			return -1
		}
		return 1
	})
	return list
}
