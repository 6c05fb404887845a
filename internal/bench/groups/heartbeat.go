package groups

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Epochs by which a member joins and leaves.
const (
	joining = 0
	leaving = -1
)

// partition is one of a topic, as heartbeats name it.
type partition struct {
	topic [16]byte
	index int32
}

// told is the answer to a heartbeat.
type told struct {
	epoch      int32
	interval   time.Duration
	assigned   bool // partitions is there; otherwise they stay as they are
	partitions []partition
}

func (t *told) add(topic [16]byte, indexes []int32) {
	for _, index := range indexes {
		t.partitions = append(t.partitions, partition{topic, index})
	}
}

// protocol sends a member's next heartbeat. As clients do, it leaves out what has not changed.
type protocol func(context.Context, *member) (told, error)

// rebalanceTimeout is the clients' default of max.poll.interval.ms.
const rebalanceTimeout = 5 * time.Minute

func consumerHeartbeat(ctx context.Context, m *member) (told, error) {
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Group, request.MemberID, request.MemberEpoch = m.group.id, m.id, m.epoch
	if m.epoch == joining {
		request.SubscribedTopicNames, request.RebalanceTimeoutMillis = m.topics, int32(rebalanceTimeout.Milliseconds())
	}
	if m.epoch == joining || m.changed {
		request.Topics = byTopic(m.owned)
	}
	answer, err := request.RequestWith(ctx, m.connection)
	if err != nil {
		return told{}, err
	}
	t := told{epoch: answer.MemberEpoch, interval: time.Duration(answer.HeartbeatIntervalMillis) * time.Millisecond, assigned: answer.Assignment != nil}
	if t.assigned {
		for _, topic := range answer.Assignment.Topics {
			t.add(topic.TopicID, topic.Partitions)
		}
	}
	return t, refusal(answer.ErrorCode, answer.ErrorMessage)
}

// byTopic is never nil, which would say that nothing has changed.
func byTopic(owned []partition) []kmsg.ConsumerGroupHeartbeatRequestTopic {
	topics := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for i, p := range owned {
		if i == 0 || owned[i-1].topic != p.topic {
			topics = append(topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: p.topic})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.index)
	}
	return topics
}

func shareHeartbeat(ctx context.Context, m *member) (told, error) {
	request := kmsg.NewPtrShareGroupHeartbeatRequest()
	request.GroupID, request.MemberID, request.MemberEpoch = m.group.id, m.id, m.epoch
	if m.epoch == joining {
		request.SubscribedTopicNames = m.topics
	}
	answer, err := request.RequestWith(ctx, m.connection)
	if err != nil {
		return told{}, err
	}
	t := told{epoch: answer.MemberEpoch, interval: time.Duration(answer.HeartbeatIntervalMillis) * time.Millisecond, assigned: answer.Assignment != nil}
	if t.assigned {
		for _, topic := range answer.Assignment.TopicPartitions {
			t.add(topic.TopicID, topic.Partitions)
		}
	}
	return t, refusal(answer.ErrorCode, answer.ErrorMessage)
}
