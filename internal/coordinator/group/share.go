package group

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareIDBytesMax bounds a share group's id, which the state of each of its partitions repeats.
const shareIDBytesMax = 1024

// ShareHeartbeat has a member join, stay in or leave a share group.
func (s *Groups) ShareHeartbeat(now time.Time, w *waiter, client Client, r *kmsg.ShareGroupHeartbeatRequest) outcome {
	err := cmp.Or(checkEnabled(Share, &s.settingsOf(r.GroupID).Share.Membership), checkNames(r.GroupID, r.MemberID, nil, r.RackID))
	switch {
	case err != nil:
	case len(r.GroupID) > shareIDBytesMax:
		err = refuse(kerr.InvalidRequest, "The group.id of a share group can't be longer than %d bytes.", shareIDBytesMax)
	case r.MemberEpoch == joinEpoch && len(r.SubscribedTopicNames) == 0:
		err = refuse(kerr.InvalidRequest, "SubscribedTopicNames must be set in first request.")
	case r.MemberEpoch < leaveEpoch:
		err = refuse(kerr.InvalidRequest, "MemberEpoch is invalid.")
	default:
		return s.beat(now, w, &beat{
			kind: Share, group: r.GroupID, member: r.MemberID, epoch: r.MemberEpoch, client: client,
			rack: r.RackID, names: r.SubscribedTopicNames, rebalanceTimeout: -1, full: r.SubscribedTopicNames != nil,
			respond: func(to reply) any { return shareResponse(r, to) },
		})
	}
	return answer(w, shareResponse(r, reply{err: err}))
}

func shareResponse(r *kmsg.ShareGroupHeartbeatRequest, to reply) *kmsg.ShareGroupHeartbeatResponse {
	resp := r.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
	if to.err != nil {
		resp.ErrorCode, resp.ErrorMessage = onWire(to.err)
		return resp
	}
	resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &r.MemberID, to.epoch, to.interval
	if to.tell {
		resp.Assignment = new(kmsg.ShareGroupHeartbeatResponseAssignment)
		for _, t := range to.assigned.byTopic() {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: t[0].Topic, Partitions: t.numbers()})
		}
	}
	return resp
}

// holdShareGroup keeps members out of an empty share group, until the token is released.
func (s *Groups) holdShareGroup(id, token string, create bool) (out outcome, err error) {
	switch c := s.consumersOf(id, Share); {
	case id == "" || len(id) > shareIDBytesMax:
		err = kerr.InvalidGroupID
	case c == nil && create:
		out, err = s.foundConsumers(id, Share)
	case c == nil:
		err = s.notFound(id, Share)
	case len(c.members) > 0:
		err = hasMembers(id)
	case c.hold != "":
		err = isHeld(id)
	}
	if err != nil {
		return outcome{}, err
	}
	return out.AndThen(func() outcome {
		s.consumersOf(id, Share).hold = token
		return outcome{}
	}), nil
}

func (s *Groups) releaseShareGroup(id, token string) {
	if c := s.consumersOf(id, Share); c != nil && c.hold == token {
		c.hold = ""
	}
}

func isHeld(id string) error {
	return refuse(kerr.CoordinatorLoadInProgress, "The offsets of group %s are being changed.", id)
}
