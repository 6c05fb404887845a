package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/model"
)

// OffsetCommit keeps offsets. Topics are by name; their ids are filled in from
// the metadata where the request has none.
func (c *Coordinator) OffsetCommit(ctx context.Context, by undo.Author, r *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse {
	topics := c.image().Topics
	for i := range r.Topics {
		if t := topics.ByName(r.Topics[i].Topic); t != nil && r.Topics[i].TopicID == [16]byte{} {
			r.Topics[i].TopicID = t.ID
		}
	}
	failure := func(err error) *kmsg.OffsetCommitResponse { return commitError(r, commitCodeOf(err)) }
	return ask(ctx, c, r.Group, failure, func(s *Groups, now time.Time, w *waiter) outcome {
		return s.commitOffsetsBy(now, w, by, r)
	})
}

// fetchGroups is the version of OffsetFetch from which it asks for several groups
// at once (KIP-709).
const fetchGroups = 8

// OffsetFetch looks offsets up, of one group or several. Topics are by name.
func (c *Coordinator) OffsetFetch(ctx context.Context, r *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	return EachOffsetFetch(r, func(g kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
		return c.fetchGroup(ctx, g, r.RequireStable)
	})
}

// EachOffsetFetch answers a request of any version by a function that answers for one group.
func EachOffsetFetch(r *kmsg.OffsetFetchRequest, fetch func(kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup) *kmsg.OffsetFetchResponse {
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

func (c *Coordinator) fetchGroup(ctx context.Context, asked kmsg.OffsetFetchRequestGroup, stable bool) kmsg.OffsetFetchResponseGroup {
	failure := func(err error) kmsg.OffsetFetchResponseGroup {
		refused := asked
		if refused.Topics == nil { // all that there are
			refused.Topics = []kmsg.OffsetFetchRequestGroupTopic{c.home(asked.Group)}
		}
		return offsetFetchError(refused, fetchCodeOf(err))
	}
	return ask(ctx, c, asked.Group, failure, func(s *Groups, now time.Time, w *waiter) outcome {
		// A consumer may learn that a topic is back before TopicsChanged has had its turn.
		if restored := s.restore(now, asked.Group); len(restored.Records) > 0 {
			return restored.AndThen(func() outcome { return s.FetchOffsets(w, asked, stable) }).OrFail(w)
		}
		return s.FetchOffsets(w, asked, stable)
	})
}

// home names the partition that a group is kept in. Its error stands there where a client
// asks for all offsets, and there are none to put it at.
func (c *Coordinator) home(groupID string) kmsg.OffsetFetchRequestGroupTopic {
	t := kmsg.NewOffsetFetchRequestGroupTopic()
	t.Topic, t.Partitions = OffsetsTopic, []int32{int32(c.PartitionFor(groupID))}
	if topic := c.image().Topics.ByName(OffsetsTopic); topic != nil {
		t.TopicID = topic.ID
	}
	return t
}

// fetchCodeOf is codeOf, in words that consumers know here: many take
// COORDINATOR_NOT_AVAILABLE for final. Kafka says NOT_COORDINATOR for it too.
func fetchCodeOf(err error) *kerr.Error {
	if code := coordinator.CodeOf(err); code != kerr.CoordinatorNotAvailable {
		return code
	}
	return kerr.NotCoordinator
}

// offsetFetchError is the answer for a group that cannot be looked at. The error
// stands at the group and at every partition: clients differ in where they look,
// and whoever misses it begins at the newest record, past those not read yet.
func offsetFetchError(asked kmsg.OffsetFetchRequestGroup, code *kerr.Error) kmsg.OffsetFetchResponseGroup {
	resp := kmsg.NewOffsetFetchResponseGroup()
	resp.Group, resp.ErrorCode = asked.Group, code.Code
	for _, t := range asked.Topics {
		one := kmsg.NewOffsetFetchResponseGroupTopic()
		one.Topic, one.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			failed := offsets(nil).fetch(t.Topic, model.Partition(p))
			failed.ErrorCode = code.Code
			one.Partitions = append(one.Partitions, failed)
		}
		resp.Topics = append(resp.Topics, one)
	}
	return resp
}

// OffsetDelete deletes offsets that no member uses.
func (c *Coordinator) OffsetDelete(ctx context.Context, by undo.Author, r *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse {
	failure := func(err error) *kmsg.OffsetDeleteResponse { return offsetDeleteError(r, coordinator.CodeOf(err)) }
	return ask(ctx, c, r.Group, failure, func(s *Groups, now time.Time, w *waiter) outcome {
		return s.DeleteOffsets(now, w, by, r)
	})
}
