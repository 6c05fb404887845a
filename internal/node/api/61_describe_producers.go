package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/log/producers"
)

// DescribeProducers (key 61), v0 (KIP-664).
//
// Behaviour: returns the idempotent and transactional producers whose state the
// partition's leader keeps.

func (h *Handler) describeProducers(ctx context.Context, c call, r *kmsg.DescribeProducersRequest) (kmsg.Response, error) {
	c = c.withFreshImage(ctx, len(r.Topics), func(c call, i int) bool { return c.hasTopic(r.Topics[i].Topic) })
	resp := kmsg.NewPtrDescribeProducersResponse()
	for _, t := range r.Topics {
		topic := kmsg.NewDescribeProducersResponseTopic()
		topic.Topic = t.Topic
		for _, index := range t.Partitions {
			out := kmsg.NewDescribeProducersResponseTopicPartition()
			out.Partition = index
			var states []producers.State
			p, err := c.partition(topicPartition(t.Topic, index))
			if err == nil {
				states, err = p.Producers()
			}
			out.ErrorCode, out.ErrorMessage = wireCode(err), errorMessage(err)
			for _, s := range states {
				out.ActiveProducers = append(out.ActiveProducers, activeProducer(s))
			}
			topic.Partitions = append(topic.Partitions, out)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp, nil
}

func activeProducer(s producers.State) kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
	out := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
	out.ProducerID, out.ProducerEpoch = int64(s.ProducerID), int32(s.ProducerEpoch)
	out.LastSequence, out.LastTimestamp = int32(s.LastSequence), int64(s.LastTimestamp)
	out.CoordinatorEpoch, out.CurrentTxnStartOffset = s.CoordinatorEpoch, int64(s.TxnStartOffset)
	return out
}

// producersBytes estimates the memory of the producers in a response. A partition counts as often as it is named.
func (c call) producersBytes(r *kmsg.DescribeProducersRequest) (n int64) {
	const producerBytes = 192 // as a producers.State, in the response, and encoded
	for _, t := range r.Topics {
		for _, index := range t.Partitions {
			if p, err := c.partition(topicPartition(t.Topic, index)); err == nil {
				n += int64(p.ProducerCount()) * producerBytes
			}
		}
	}
	return n
}
