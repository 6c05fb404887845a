package group

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ConsumerHeartbeat is a ConsumerGroupHeartbeat request with the inputs that a pure state machine cannot produce.
type ConsumerHeartbeat struct {
	Client  Client
	Request *kmsg.ConsumerGroupHeartbeatRequest
	// Unique is the id of a member that joins without one, as those of v0 may.
	Unique string
	// Match is the resolved pattern that an Unmatched answer has asked for.
	Match *Match
}

// ConsumerHeartbeat lets a member join, stay in or leave a consumer group. The answer is a response, or Unmatched.
func (s *Groups) ConsumerHeartbeat(now time.Time, w *waiter, h ConsumerHeartbeat) outcome {
	r, id := h.Request, h.Request.MemberID
	if id == "" && r.Version == 0 && r.MemberEpoch == joinEpoch {
		id = h.Unique
	}
	if err := s.checkConsumerHeartbeat(r, id); err != nil {
		return answer(w, consumerResponse(r, id, heartbeatResult{err: err}))
	}
	b := &heartbeat{
		kind: Consumer, group: r.Group, member: id, instance: text(r.InstanceID), epoch: r.MemberEpoch, client: h.Client,
		rack: r.RackID, pattern: r.SubscribedTopicRegex, assignor: r.ServerAssignor, names: r.SubscribedTopicNames,
		rebalanceTimeout: millis(r.RebalanceTimeoutMillis), match: h.Match,
		respond: func(to heartbeatResult) any { return consumerResponse(r, id, to) },
	}
	if r.Topics != nil {
		b.owned = partitionSet{}
		for _, t := range r.Topics {
			b.owned = b.owned.with(t.TopicID, t.Partitions, 0)
		}
		b.owned = b.owned.sorted()
		b.full = b.rebalanceTimeout >= 0 && (b.names != nil || b.pattern != nil)
	}
	return s.routeHeartbeat(now, w, b)
}

func (s *Groups) checkConsumerHeartbeat(r *kmsg.ConsumerGroupHeartbeatRequest, id string) error {
	v := &s.settingsOf(r.Group).Consumer
	if err := cmp.Or(checkEnabled(Consumer, &v.Membership), checkNames(r.Group, id, r.InstanceID, r.RackID)); err != nil {
		return err
	}
	switch joins := r.MemberEpoch == joinEpoch; {
	case joins && r.RebalanceTimeoutMillis < 0:
		return errorf(kerr.InvalidRequest, "RebalanceTimeoutMs must be provided in first request.")
	case joins && (r.Topics == nil || len(r.Topics) > 0):
		return errorf(kerr.InvalidRequest, "TopicPartitions must be empty when (re-)joining.")
	case joins && r.SubscribedTopicNames == nil && r.SubscribedTopicRegex == nil:
		return errorf(kerr.InvalidRequest, "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
	case r.MemberEpoch == staticLeaveEpoch && r.InstanceID == nil && !s.isStatic(r.Group, id): // franz-go does not repeat it
		return errorf(kerr.InvalidRequest, "InstanceId can't be null.")
	case r.MemberEpoch < staticLeaveEpoch:
		return errorf(kerr.InvalidRequest, "MemberEpoch is invalid.")
	case r.ServerAssignor != nil && !slices.Contains(v.Assignors, *r.ServerAssignor):
		return errorf(kerr.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.",
			*r.ServerAssignor, strings.Join(v.Assignors, ", "))
	}
	return nil
}

func (s *Groups) isStatic(group, id string) bool {
	c := s.consumerGroupOf(group, Consumer)
	return c != nil && c.members[id] != nil && c.members[id].instance != ""
}

func consumerResponse(r *kmsg.ConsumerGroupHeartbeatRequest, id string, to heartbeatResult) *kmsg.ConsumerGroupHeartbeatResponse {
	resp := r.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	if to.err != nil {
		resp.ErrorCode, resp.ErrorMessage = memberCodeOf(to.err).Code, new(to.err.Error())
		return resp
	}
	resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &id, to.epoch, to.interval
	if to.sendAssignment {
		resp.Assignment = new(kmsg.ConsumerGroupHeartbeatResponseAssignment)
		for _, t := range to.assigned.byTopic() {
			resp.Assignment.Topics = append(resp.Assignment.Topics,
				kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: t[0].Topic, Partitions: t.numbers()})
		}
	}
	return resp
}
