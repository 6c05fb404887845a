package api

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// DescribeTopicPartitions (key 75), v0 (KIP-966).
//
// Behaviour: returns topics by name with their partitions, page by page. A response has at most as many partitions as the client
// and max.request.partition.size.limit allow, and says where to go on. The list of eligible leader replicas is always empty,
// because chronik's clean elections choose only in-sync replicas.

func (h *Handler) describeTopicPartitions(ctx context.Context, c call, r *kmsg.DescribeTopicPartitionsRequest) (kmsg.Response, error) {
	c = c.withFreshImage(ctx, len(r.Topics), func(c call, i int) bool { return c.hasTopic(r.Topics[i].Topic) })
	left := max(1, min(h.DescribePartitionsMax, int(r.ResponsePartitionLimit)))
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	if r.Cursor != nil && r.Cursor.Partition < 0 {
		for _, t := range r.Topics {
			resp.Topics = append(resp.Topics, topicWithError(t.Topic, kerr.InvalidRequest.Code))
		}
		return resp, nil
	}
	for _, name := range c.topicNamesFrom(r) {
		first := 0
		if r.Cursor != nil && r.Cursor.Topic == name {
			first = int(r.Cursor.Partition)
		}
		topic, err := c.validTopic(name)
		if err != nil {
			out := topicWithError(name, wireCode(err))
			if !isTopicDenial(err) {
				out.AuthorizedOperations = c.authorizedOperations(true, acl.Topic, name)
			}
			resp.Topics = append(resp.Topics, out)
			continue
		}
		if left == 0 {
			resp.NextCursor = nextCursor(name, first)
			return resp, nil
		}
		end := min(len(topic.Partitions), first+left)
		resp.Topics = append(resp.Topics, c.describePartitions(topic, first, end))
		left -= max(0, end-first)
		if end < len(topic.Partitions) {
			resp.NextCursor = nextCursor(name, end)
			return resp, nil
		}
	}
	return resp, nil
}

// topicWithError returns a topic's response entry that has only an error.
func topicWithError(name string, code int16) kmsg.DescribeTopicPartitionsResponseTopic {
	out := kmsg.NewDescribeTopicPartitionsResponseTopic()
	out.Topic, out.ErrorCode = new(name), code
	return out
}

func nextCursor(topic string, partition int) *kmsg.DescribeTopicPartitionsResponseNextCursor {
	c := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
	c.Topic, c.Partition = topic, int32(partition)
	return &c
}

// topicNamesFrom lists the topics asked for, or all, by name and from the
// cursor on.
func (c call) topicNamesFrom(r *kmsg.DescribeTopicPartitionsRequest) []string {
	var names []string
	for _, t := range r.Topics {
		names = append(names, t.Topic)
	}
	if len(r.Topics) == 0 {
		for topic := range c.image.Topics.All() {
			if c.mayList(acl.Topic, topic.Name) {
				names = append(names, topic.Name)
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if r.Cursor != nil {
		i, _ := slices.BinarySearchFunc(names, r.Cursor.Topic, strings.Compare)
		names = names[i:]
	}
	return names
}

func (c call) describePartitions(topic *meta.Topic, first, end int) kmsg.DescribeTopicPartitionsResponseTopic {
	out := kmsg.NewDescribeTopicPartitionsResponseTopic()
	out.Topic, out.TopicID, out.IsInternal = new(topic.Name), topic.ID, topic.Internal
	out.AuthorizedOperations = c.authorizedOperations(true, acl.Topic, topic.Name)
	for i := first; i < end; i++ {
		p := &topic.Partitions[i]
		part := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
		part.Partition, part.LeaderID, part.LeaderEpoch = int32(i), int32(p.Leader), int32(p.LeaderEpoch)
		part.Replicas, part.ISR = fromNodeIDs(p.Replicas), fromNodeIDs(p.CaughtUpISR(c.image.Brokers))
		part.EligibleLeaderReplicas, part.LastKnownELR = []int32{}, []int32{}
		part.OfflineReplicas = fromNodeIDs(offlineReplicas(c.image, p))
		out.Partitions = append(out.Partitions, part)
	}
	return out
}
