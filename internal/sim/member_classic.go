package sim

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/model"
)

// classicMember speaks JoinGroup, SyncGroup and Heartbeat. An eager one gives up all partitions
// before it joins. A cooperative one gives up what it is not assigned again, and then joins once
// more (KIP-429).
type classicMember struct {
	*member
	cooperative bool
	// synced: it has its generation's assignment, and has heard of no rebalance since.
	synced bool
}

const classicType, classicAssignor = "consumer", "roundrobin"

func newClassicMember(m *member) *classicMember {
	k := &classicMember{member: m, cooperative: m.c.w.chance(m.c.plan.group.cooperative)}
	m.id = ""
	m.note("starts: classic, cooperative %t, static %t", k.cooperative, m.seat.instance != nil)
	return k
}

func (m *classicMember) talk() {
	if m.synced && m.seat.served == m.seat.reasons || m.busy() && m.epoch > 0 {
		m.heartbeat()
	} else {
		m.join()
	}
}

func (m *classicMember) heartbeat() {
	r := &kmsg.HeartbeatRequest{Version: 4, Group: groupID, MemberID: m.id, InstanceID: m.seat.instance, Generation: m.epoch}
	m.coordinator.parks = 0
	m.send(groupService((*group.Groups).Heartbeat, r), func(reply) { m.after(m.c.plan.group.heartbeat(), m.step) })
}

func (m *classicMember) join() {
	g, reasons := m.c.plan.group, m.seat.reasons
	if !m.cooperative {
		m.dropAll()
	}
	m.synced, m.coordinator.parks = false, g.rebalance
	m.note("joins as %q with %v", m.id, m.held())
	r := &kmsg.JoinGroupRequest{
		Version: 9, Group: groupID, MemberID: m.id, InstanceID: m.seat.instance,
		SessionTimeoutMillis: int32(g.session.Milliseconds()), RebalanceTimeoutMillis: int32(g.rebalance.Milliseconds()),
		ProtocolType: classicType, Protocols: []kmsg.JoinGroupRequestProtocol{{Name: classicAssignor, Metadata: m.subscription()}},
	}
	if m.id == "" {
		reasons = m.seat.served // a static member that comes back causes no rebalance
	}
	m.send(func(dst *process, answer func(any)) {
		groupService((*group.Groups).Join, group.Join{Client: m.client(), Request: r, Unique: strconv.FormatUint(m.c.w.order, 10)})(dst, answer)
	}, func(a reply) { m.sync(a.response.(*kmsg.JoinGroupResponse), reasons) })
}

func (m *classicMember) subscription() []byte {
	s := kmsg.ConsumerMemberMetadata{Version: 3, Topics: m.seat.topics, Generation: m.epoch}
	s.UserData = strconv.AppendInt(nil, int64(m.seat.reasons), 10) // a follower causes a rebalance only with other metadata
	s.OwnedPartitions = byTopic(m.held(), func(topic string, indexes []int32) kmsg.ConsumerMemberMetadataOwnedPartition {
		return kmsg.ConsumerMemberMetadataOwnedPartition{Topic: topic, Partitions: indexes}
	})
	return s.AppendTo(nil)
}

func (m *classicMember) sync(joined *kmsg.JoinGroupResponse, reasons int) {
	m.id, m.epoch = joined.MemberID, joined.Generation
	m.note("is %q in generation %d, led by %q", m.id, m.epoch, joined.LeaderID)
	r := &kmsg.SyncGroupRequest{
		Version: 5, Group: groupID, MemberID: m.id, InstanceID: m.seat.instance, Generation: m.epoch,
		ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
	}
	if joined.LeaderID == m.id && !joined.SkipAssignment {
		r.GroupAssignment = m.assign(joined.Members)
	}
	m.send(groupService((*group.Groups).Sync, r), func(a reply) {
		var got kmsg.ConsumerMemberAssignment
		if err := got.ReadFrom(a.response.(*kmsg.SyncGroupResponse).MemberAssignment); err != nil {
			m.c.checkers.fail("MembersAreServed", "member %s cannot read its assignment: %v", m.name, err)
			return
		}
		m.take(fromTopics(got.Topics, func(t kmsg.ConsumerMemberAssignmentTopic) (string, []int32) { return t.Topic, t.Partitions }), a.at)
		m.synced, m.seat.served = !m.revoking(), reasons
		m.after(m.c.retryPause(), m.step)
	})
}

// assign is the leader's part. A partition that is to move goes to nobody while a member owns it.
func (m *classicMember) assign(members []kmsg.JoinGroupResponseMember) (all []kmsg.SyncGroupRequestGroupAssignment) {
	c := m.c
	readers, owners := map[string][]int{}, map[model.TopicPartition][]int{}
	for i, one := range members {
		var s kmsg.ConsumerMemberMetadata
		if err := s.ReadFrom(one.ProtocolMetadata); err != nil {
			c.checkers.fail("MembersAreServed", "leader %s cannot read the subscription of %s: %v", m.name, one.MemberID, err)
		}
		for _, topic := range s.Topics {
			readers[topic] = append(readers[topic], i)
		}
		for _, p := range fromTopics(s.OwnedPartitions, func(t kmsg.ConsumerMemberMetadataOwnedPartition) (string, []int32) { return t.Topic, t.Partitions }) {
			owners[p] = append(owners[p], i)
		}
	}
	assigned := make([][]model.TopicPartition, len(members))
	for _, p := range c.partitionsOf(c.seats[0].topics) {
		of := readers[p.Topic]
		if len(of) == 0 {
			continue
		}
		to := of[int(p.Partition)%len(of)]
		if slices.ContainsFunc(owners[p], func(i int) bool { return i != to }) {
			m.seat.reasons++ // the owner may be replaced before it joins again
			continue
		}
		assigned[to] = append(assigned[to], p)
	}
	for i, one := range members {
		a := kmsg.ConsumerMemberAssignment{Version: 3, Topics: byTopic(assigned[i], func(topic string, indexes []int32) kmsg.ConsumerMemberAssignmentTopic {
			return kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: indexes}
		})}
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{MemberID: one.MemberID, MemberAssignment: a.AppendTo(nil)})
	}
	return all
}

// send calls done with an answer that has no error. After any error the member joins again.
func (m *classicMember) send(request service, done func(reply)) {
	m.ask(func() service { return request }, func(a reply) {
		m.synced = m.synced && a.code == nil
		switch a.code {
		case nil:
			done(a)
		case kerr.MemberIDRequired:
			m.id = a.response.(*kmsg.JoinGroupResponse).MemberID
			m.step()
		case kerr.RebalanceInProgress:
			m.after(m.c.retryPause(), m.step)
		case kerr.UnknownMemberID:
			m.id = ""
			m.refused(a.code)
		default:
			m.refused(a.code)
		}
	})
}

func (m *classicMember) leave() {
	if m.id == "" || m.seat.instance != nil && m.c.w.chance(0.8) {
		m.end("stops")
		return
	}
	r := &kmsg.LeaveGroupRequest{Version: 5, Group: groupID, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id, InstanceID: m.seat.instance}}}
	m.ask(func() service { return groupService((*group.Groups).Leave, r) }, func(reply) { m.end("has left") })
}
