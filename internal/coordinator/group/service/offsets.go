package service

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// OffsetCommit stores offsets. The request names its topics; missing topic ids are filled in from the metadata.
func (c *Coordinator) OffsetCommit(ctx context.Context, by undo.Author, r *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse {
	image := c.image()
	for i := range r.Topics {
		fillTopicID(image, r.Topics[i].Topic, &r.Topics[i].TopicID)
	}
	return serve[*kmsg.OffsetCommitResponse](ctx, c, r.Group, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
		return s.CommitOffsetsBy(now, w, by, r)
	})
}

// TxnOffsetCommit stores offsets that stay pending until the producer's transaction ends. Topics are treated as in
// OffsetCommit. verify asks the transaction coordinator whether the group's partition of the offsets topic is part of
// the transaction. Its error is a *kerr.Error, and is returned for every partition.
func (c *Coordinator) TxnOffsetCommit(
	ctx context.Context, r *kmsg.TxnOffsetCommitRequest, verify coordinator.VerifyTxn,
) *kmsg.TxnOffsetCommitResponse {
	image := c.image()
	for i := range r.Topics {
		fillTopicID(image, r.Topics[i].Topic, &r.Topics[i].TopicID)
	}
	w := coordinator.NewWaiter(func(err error) any { return group.ErrorResponse(r, err) })
	w.Admission = group.AdmissionOf(r)
	commit := func(m *machine, now time.Time) outcome { return m.logChanges(m.CommitTxnOffsets(now, w, r)) }
	resp := c.runtime.DoInTransaction(ctx, c.PartitionFor(r.Group), w, model.ProducerID(r.ProducerID), verify, commit)
	return resp.(*kmsg.TxnOffsetCommitResponse)
}

func fillTopicID(image *meta.Image, name string, id *[16]byte) {
	if t := image.Topics.ByName(name); t != nil && *id == [16]byte{} {
		*id = t.ID
	}
}

// EndTransaction writes a transaction marker to a partition of the offsets topic, which applies or drops the
// transaction's pending offsets. It returns once the marker is committed.
func (c *Coordinator) EndTransaction(ctx context.Context, p model.Partition, m partition.Marker) error {
	return c.runtime.EndTransaction(ctx, p, m)
}

// OffsetFetch looks up the offsets of one group or several. The request names its topics.
func (c *Coordinator) OffsetFetch(ctx context.Context, r *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	return group.EachOffsetFetch(r, func(g kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
		failure := func(err error) any { return offsetFetchError(g.Group, err) }
		return c.do(ctx, c.PartitionFor(g.Group), failure, func(s *group.Groups, now time.Time, w *waiter) outcome {
			return s.RestoreAndFetchOffsets(now, w, g, r.RequireStable)
		}).(kmsg.OffsetFetchResponseGroup)
	})
}

func offsetFetchError(id string, err error) kmsg.OffsetFetchResponseGroup {
	code := coordinator.CodeOf(err)
	if code == kerr.CoordinatorNotAvailable {
		code = kerr.NotCoordinator // as Kafka does: many consumers do not retry the other code here
	}
	return kmsg.OffsetFetchResponseGroup{Group: id, ErrorCode: code.Code}
}

// OffsetDelete deletes offsets that no member uses.
func (c *Coordinator) OffsetDelete(ctx context.Context, by undo.Author, r *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse {
	return serve[*kmsg.OffsetDeleteResponse](ctx, c, r.Group, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
		return s.DeleteOffsets(now, w, by, r)
	})
}
