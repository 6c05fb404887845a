package sim

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/model"
)

// The epochs with which a member leaves: for good, or as a static one that will be back.
const epochLeaves, epochPauses = -1, -2

// heartbeats is a protocol of one request: that of consumers (KIP-848), of share consumers or of
// Streams. As in Java's clients, a heartbeat leaves out what the coordinator knows.
type heartbeats struct {
	*member
	write func(beat) service
	read  func(response any) orders

	// answered is the number of the last request with an answer.
	answered int
	// topics and owned are what it has last said.
	topics []string
	owned  []model.TopicPartition
}

// beat says what a heartbeat has in it.
type beat struct {
	epoch               int32
	full, topics, owned bool
}

// orders are what its answer has.
type orders struct {
	epoch, intervalMillis int32
	assigns               bool
	assigned              []model.TopicPartition
}

func (m *heartbeats) talk() {
	m.ask(func() service {
		full, held := m.epoch == 0 || m.unsure || m.answered != m.sent-1, m.held()
		b := beat{m.epoch, full, full || !slices.Equal(m.topics, m.seat.topics), full || !slices.Equal(m.owned, held)}
		m.unsure, m.topics, m.owned = false, m.seat.topics, held
		return m.write(b)
	}, func(a reply) {
		if a.code != nil {
			m.refused(a.code)
			return
		}
		o := m.read(a.response)
		m.answered, m.epoch = m.sent, o.epoch
		pause := time.Duration(o.intervalMillis) * time.Millisecond
		if o.assigns {
			m.take(o.assigned, a.at)
			pause = min(pause, m.c.retryPause()) // it acknowledges soon
		}
		m.after(pause, m.step)
	})
}

func (m *heartbeats) leave() {
	b := beat{epoch: epochLeaves}
	if m.seat.instance != nil && m.c.w.chance(0.8) {
		b.epoch = epochPauses
	}
	m.note("leaves with epoch %d", b.epoch)
	m.ask(func() service { return m.write(b) }, func(reply) { m.end("has left") })
}

// newConsumerMember speaks ConsumerGroupHeartbeat. Some name their topics by a regular expression.
func newConsumerMember(m *member) *heartbeats {
	c := m.c
	regex, assignor := c.w.chance(0.25), pick(c.w.rng, nil, nil, new("uniform"), new("range"))
	rack := pick(c.w.rng, nil, new("a"), new("b"))
	m.note("starts: consumer, regex %t, static %t", regex, m.seat.instance != nil)
	write := func(b beat) service {
		r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		r.Version, r.Group, r.MemberID, r.MemberEpoch, r.InstanceID = 1, groupID, m.id, b.epoch, m.seat.instance
		if b.full {
			r.RebalanceTimeoutMillis, r.ServerAssignor, r.RackID = int32(c.plan.group.rebalance.Milliseconds()), assignor, rack
		}
		switch {
		case b.topics && regex:
			r.SubscribedTopicNames, r.SubscribedTopicRegex = []string{}, new(strings.Join(m.seat.topics, "|"))
		case b.topics:
			r.SubscribedTopicNames, r.SubscribedTopicRegex = slices.Clone(m.seat.topics), new("")
		}
		if b.owned {
			r.Topics = byTopic(m.held(), func(topic string, indexes []int32) kmsg.ConsumerGroupHeartbeatRequestTopic {
				return kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: c.inputs.byName(topic).id, Partitions: indexes}
			})
		}
		return func(dst *process, answer func(any)) {
			dst.consumerHeartbeat(group.ConsumerHeartbeat{Client: m.client(), Request: r}, answer)
		}
	}
	return &heartbeats{member: m, write: write, read: func(response any) orders {
		r := response.(*kmsg.ConsumerGroupHeartbeatResponse)
		o := orders{epoch: r.MemberEpoch, intervalMillis: r.HeartbeatIntervalMillis, assigns: r.Assignment != nil}
		if o.assigns {
			o.assigned = fromTopics(r.Assignment.Topics, func(t kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic) (string, []int32) {
				return c.topicName(t.TopicID), t.Partitions
			})
		}
		return o
	}}
}

// newShareMember speaks ShareGroupHeartbeat.
func newShareMember(m *member) *heartbeats {
	m.note("starts: share consumer")
	write := func(b beat) service {
		r := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: groupID, MemberID: m.id, MemberEpoch: b.epoch}
		if b.topics {
			r.SubscribedTopicNames = slices.Clone(m.seat.topics)
		}
		return func(dst *process, answer func(any)) { dst.shareHeartbeat(m.client(), r, answer) }
	}
	return &heartbeats{member: m, write: write, read: func(response any) orders {
		r := response.(*kmsg.ShareGroupHeartbeatResponse)
		o := orders{epoch: r.MemberEpoch, intervalMillis: r.HeartbeatIntervalMillis, assigns: r.Assignment != nil}
		if o.assigns {
			o.assigned = fromTopics(r.Assignment.TopicPartitions, func(t kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition) (string, []int32) {
				return m.c.topicName(t.TopicID), t.Partitions
			})
		}
		return o
	}}
}
