package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// shareIDBytesMax bounds a share group's id, which is repeated in the state of each of its partitions.
const shareIDBytesMax = 1024

// ShareHeartbeat lets a member join, stay in or leave a share group.
func (s *Groups) ShareHeartbeat(now time.Time, w *waiter, client Client, r *kmsg.ShareGroupHeartbeatRequest) outcome {
	err := cmp.Or(checkEnabled(Share, &s.settingsOf(r.GroupID).Share.Membership), checkNames(r.GroupID, r.MemberID, nil, r.RackID))
	switch {
	case err != nil:
	case len(r.GroupID) > shareIDBytesMax:
		err = errorf(kerr.InvalidRequest, "The group.id of a share group can't be longer than %d bytes.", shareIDBytesMax)
	case r.MemberEpoch == joinEpoch && len(r.SubscribedTopicNames) == 0:
		err = errorf(kerr.InvalidRequest, "SubscribedTopicNames must be set in first request.")
	case r.MemberEpoch < leaveEpoch:
		err = errorf(kerr.InvalidRequest, "MemberEpoch is invalid.")
	default:
		return s.routeHeartbeat(now, w, &heartbeat{
			kind: Share, group: r.GroupID, member: r.MemberID, epoch: r.MemberEpoch, client: client,
			rack: r.RackID, names: r.SubscribedTopicNames, rebalanceTimeout: -1, full: r.SubscribedTopicNames != nil,
			respond: func(to heartbeatResult) any { return shareResponse(r, to) },
		})
	}
	return answer(w, shareResponse(r, heartbeatResult{err: err}))
}

func shareResponse(r *kmsg.ShareGroupHeartbeatRequest, to heartbeatResult) *kmsg.ShareGroupHeartbeatResponse {
	resp := r.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
	if to.err != nil {
		resp.ErrorCode, resp.ErrorMessage = memberCodeOf(to.err).Code, new(to.err.Error())
		return resp
	}
	resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &r.MemberID, to.epoch, to.interval
	if to.sendAssignment {
		resp.Assignment = new(kmsg.ShareGroupHeartbeatResponseAssignment)
		for _, t := range to.assigned.byTopic() {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: t[0].Topic, Partitions: t.numbers()})
		}
	}
	return resp
}

// LockShareGroup keeps members from joining an empty share group, until UnlockShareGroup is called with the same
// token. If create is set, it creates a group that does not exist.
func (s *Groups) LockShareGroup(id, token string, create bool) (out outcome, err error) {
	switch c := s.consumerGroupOf(id, Share); {
	case id == "" || len(id) > shareIDBytesMax:
		err = kerr.InvalidGroupID
	case c == nil && create:
		out, err = s.createConsumerGroup(id, Share)
	case c == nil:
		err = s.notFound(id, Share)
	case len(c.members) > 0:
		err = nonEmptyError(id)
	case c.lockToken != "":
		err = lockedError(id)
	}
	if err != nil {
		return outcome{}, err
	}
	return out.AndThen(func() outcome {
		s.consumerGroupOf(id, Share).lockToken = token
		return outcome{}
	}), nil
}

// UnlockShareGroup lets members join again, if the lock is still the one taken with token.
func (s *Groups) UnlockShareGroup(id, token string) {
	if c := s.consumerGroupOf(id, Share); c != nil && c.lockToken == token {
		c.lockToken = ""
	}
}

func lockedError(id string) error {
	return errorf(kerr.CoordinatorLoadInProgress, "The offsets of group %s are being changed.", id)
}

// ShareKeys returns all partitions of an assignment's topics, including those of other members. Their states are
// initialized together, so that a partition without one is known to have been added later.
func ShareKeys(image *meta.Image, a *kmsg.ShareGroupHeartbeatResponseAssignment) (keys []sharestate.Key) {
	for _, t := range a.TopicPartitions {
		count := int(slices.Max(t.Partitions)) + 1 // the image may be older than the assignment
		if topic := image.Topics.ByID(t.TopicID); topic != nil {
			count = max(count, len(topic.Partitions))
		}
		for p := range model.Partition(count) {
			keys = append(keys, sharestate.Key{Topic: t.TopicID, Partition: p})
		}
	}
	return keys
}

// ShareStateUnavailable wraps an error of the share coordinator in one that clients retry.
func ShareStateUnavailable(err error) error {
	return errorf(kerr.CoordinatorNotAvailable, "The state of the share group cannot be written at this moment: %v.", err)
}

// IsShareGroup reports whether a share group with this id exists.
func (s *Groups) IsShareGroup(id string) bool { return s.managedOf(id, Share) != nil }
