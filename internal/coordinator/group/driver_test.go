package group

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
)

// driver sends the requests of clients to a machine, and checks its invariants after each.
type driver struct {
	*coordinatortest.Driver[*Groups]
	ids int
	by  undo.Author
}

// emptyDriver returns a driver whose machine is not loaded yet.
func emptyDriver(t testing.TB, c Config) *driver {
	d := &driver{Driver: coordinatortest.NewDriver(t, NewGroups(c))}
	d.Check = d.check
	return d
}

func newDriver(t testing.TB, change ...func(*Config)) *driver {
	t.Helper()
	c := DefaultConfig()
	c.InitialRebalanceDelay = 0
	for _, f := range change {
		f(&c)
	}
	d := emptyDriver(t, c)
	d.Start()
	return d
}

// check verifies the invariants of every classic group.
func (d *driver) check() {
	d.T.Helper()
	var due map[deadlineKey]bool
	for id, group := range d.M.groups {
		g := group.classic
		joined, bytes, static := 0, 0, 0
		for _, m := range g.members {
			if m.joining != nil {
				joined++
			}
			if m.instance != "" {
				static++
			}
			bytes += m.protocolBytes()
			if g.byID[m.id] != m {
				d.T.Fatalf("group %q: member %q is not indexed by its id", id, m.id)
			}
			if m.joining != nil || m.syncing != nil {
				continue // it waits for the others
			}
			if due == nil {
				due = d.deadlines()
			}
			if _, ok := due[sessionKey(g, m.id)]; !ok {
				d.T.Fatalf("group %q: member %q has no session timeout", id, m.id)
			}
		}
		if joined != g.joined || bytes != g.protocolBytes || static != len(g.static) || len(g.members) != len(g.byID) {
			d.T.Fatalf("group %q: sums %d, %d, %d, %d are not %d, %d, %d, %d", id,
				g.joined, g.protocolBytes, len(g.static), len(g.byID), joined, bytes, static, len(g.members))
		}
		if (g.leader == "") != (len(g.members) == 0) || g.leader != "" && g.byID[g.leader] == nil {
			d.T.Fatalf("group %q: leader %q of %d members", id, g.leader, len(g.members))
		}
		if g.state == Empty && len(g.members) > 0 || g.state == Stable && len(g.members) == 0 {
			d.T.Fatalf("group %q: %s with %d members", id, g.state, len(g.members))
		}
	}
}

// deadlines returns all deadlines that the state machine has set.
func (d *driver) deadlines() map[deadlineKey]bool {
	all := make(map[deadlineKey]bool)
	for key := range d.M.deadlines.Keys() {
		all[key] = true
	}
	return all
}

// reload returns a driver for the machine that the next coordinator would load from the log.
func (d *driver) reload() *driver {
	d.T.Helper()
	next := emptyDriver(d.T, d.M.config)
	next.Now, next.Log = d.Now, d.Log
	next.Load(next.M)
	next.M.Observe(d.M.image)
	next.Start()
	return next
}

// send runs the event of a request, which may be nil if the event writes nothing.
func send[R any](d *driver, r kmsg.Request, event func(*waiter) outcome) coordinatortest.Pending[R] {
	d.T.Helper()
	return coordinatortest.Send[R](d.Driver, func(err error) any { return ErrorResponse(r, err) }, event)
}

type (
	joining = coordinatortest.Pending[*kmsg.JoinGroupResponse]
	syncing = coordinatortest.Pending[*kmsg.SyncGroupResponse]
)

// joinRequest asks to join group "g" with one protocol.
func joinRequest(version int16, id, instance, metadata string) *kmsg.JoinGroupRequest {
	r := kmsg.NewPtrJoinGroupRequest()
	r.Version, r.Group, r.MemberID, r.InstanceID = version, "g", id, nullIfEmpty(instance)
	r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 10_000, 20_000
	r.ProtocolType, r.Protocols = consumerProtocol, []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte(metadata)}}
	return r
}

func (d *driver) join(r *kmsg.JoinGroupRequest) joining {
	d.T.Helper()
	d.ids++
	j := Join{Client: Client{ID: "c", Host: "/127.0.0.1"}, Request: r, Unique: fmt.Sprint(d.ids)}
	return send[*kmsg.JoinGroupResponse](d, r, func(w *waiter) outcome { return d.M.Join(d.Now, w, j) })
}

// joinNew joins as a new dynamic member, in the two steps of KIP-394.
func (d *driver) joinNew(metadata string) (joining, string) {
	d.T.Helper()
	first := d.join(joinRequest(9, "", "", metadata)).Get()
	if first.ErrorCode != kerr.MemberIDRequired.Code {
		d.T.Fatalf("join without id: %d", first.ErrorCode)
	}
	return d.join(joinRequest(9, first.MemberID, "", metadata)), first.MemberID
}

func (d *driver) sync(id, instance string, generation int32, assignments ...string) syncing {
	d.T.Helper()
	r := kmsg.NewPtrSyncGroupRequest()
	r.Version, r.Group, r.MemberID, r.InstanceID, r.Generation = 5, "g", id, nullIfEmpty(instance), generation
	name, kind := "range", consumerProtocol
	r.Protocol, r.ProtocolType = &name, &kind
	for i := 0; i < len(assignments); i += 2 {
		r.GroupAssignment = append(r.GroupAssignment,
			kmsg.SyncGroupRequestGroupAssignment{MemberID: assignments[i], MemberAssignment: []byte(assignments[i+1])})
	}
	return d.syncWith(r)
}

func (d *driver) syncWith(r *kmsg.SyncGroupRequest) syncing {
	d.T.Helper()
	return send[*kmsg.SyncGroupResponse](d, r, func(w *waiter) outcome { return d.M.Sync(d.Now, w, r) })
}

func (d *driver) heartbeat(id, instance string, generation int32) int16 {
	d.T.Helper()
	r := kmsg.NewPtrHeartbeatRequest()
	r.Version, r.Group, r.MemberID, r.InstanceID, r.Generation = 4, "g", id, nullIfEmpty(instance), generation
	return send[*kmsg.HeartbeatResponse](d, r, func(w *waiter) outcome { return d.M.Heartbeat(d.Now, w, r) }).Get().ErrorCode
}

func (d *driver) leave(version int16, members ...kmsg.LeaveGroupRequestMember) *kmsg.LeaveGroupResponse {
	d.T.Helper()
	r := kmsg.NewPtrLeaveGroupRequest()
	r.Version, r.Group, r.Members = version, "g", members
	if version < 3 {
		r.MemberID = members[0].MemberID
	}
	return send[*kmsg.LeaveGroupResponse](d, r, func(w *waiter) outcome { return d.M.Leave(d.Now, w, r) }).Get()
}

func (d *driver) commitWith(r *kmsg.OffsetCommitRequest) int16 {
	d.T.Helper()
	resp := send[*kmsg.OffsetCommitResponse](d, r, func(w *waiter) outcome { return d.M.CommitOffsetsBy(d.Now, w, d.by, r) }).Get()
	return resp.Topics[0].Partitions[0].ErrorCode
}

func commitRequest(version int16, id string, generation int32, topic string, at int64) *kmsg.OffsetCommitRequest {
	r := kmsg.NewPtrOffsetCommitRequest()
	r.Version, r.Group, r.MemberID, r.Generation = version, "g", id, generation
	metadata := "m"
	r.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: at, LeaderEpoch: 3, Metadata: &metadata}}},
	}
	return r
}

func (d *driver) commit(id string, generation int32, topic string, at int64) int16 {
	d.T.Helper()
	return d.commitWith(commitRequest(8, id, generation, topic, at))
}

// fetch returns the committed offset of a topic's partition 0, or -1.
func (d *driver) fetch(topic string) int64 {
	d.T.Helper()
	return d.fetchTopics([]kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, Partitions: []int32{0}}}).Topics[0].Partitions[0].Offset
}

// wantOffset checks the committed offset of a topic's partition 0. -1 means none.
func (d *driver) wantOffset(topic string, want int64) {
	d.T.Helper()
	if got := d.fetch(topic); got != want {
		d.T.Fatalf("the offset of %s is %d, want %d", topic, got, want)
	}
}

func (d *driver) fetchTopics(topics []kmsg.OffsetFetchRequestGroupTopic) kmsg.OffsetFetchResponseGroup {
	d.T.Helper()
	r := kmsg.NewOffsetFetchRequestGroup()
	r.Group, r.Topics = "g", topics
	return send[kmsg.OffsetFetchResponseGroup](d, nil, func(w *waiter) outcome { return d.M.FetchOffsets(w, r, false) }).Get()
}

func (d *driver) describe(version int16) kmsg.DescribeGroupsResponseGroup {
	d.T.Helper()
	return send[kmsg.DescribeGroupsResponseGroup](d, nil, func(w *waiter) outcome { return d.M.Describe(w, "g", version) }).Get()
}

func (d *driver) wantState(want State) {
	d.T.Helper()
	if g := d.M.classicOf("g"); g == nil || g.state != want {
		d.T.Fatalf("group is %+v, want %s", g, want)
	}
}

// stable makes a group of n dynamic members, and returns their ids, the leader's
// first.
func (d *driver) stable(n int) (ids []string, generation int32) {
	d.T.Helper()
	var joins []joining
	for range n {
		j, id := d.joinNew("x")
		joins, ids = append(joins, j), append(ids, id)
	}
	d.Advance(0)
	var syncs []syncing
	for i, id := range slices.Backward(ids) {
		resp := joins[i].Get()
		wantCode(d.T, resp.ErrorCode, nil)
		generation = resp.Generation
		var assignments []string
		if resp.LeaderID == id {
			for _, id := range ids {
				assignments = append(assignments, id, "for "+id)
			}
		}
		syncs = append(syncs, d.sync(id, "", generation, assignments...))
	}
	for i, s := range syncs {
		resp := s.Get()
		wantCode(d.T, resp.ErrorCode, nil)
		if got, want := string(resp.MemberAssignment), "for "+ids[n-1-i]; got != want {
			d.T.Fatalf("assignment is %q, want %q", got, want)
		}
	}
	d.wantState(Stable)
	return ids, generation
}

func wantCode(t testing.TB, got int16, want *kerr.Error) {
	t.Helper()
	if got != errorCode(want) {
		t.Fatalf("code is %v, want %v", kerr.ErrorForCode(got), want)
	}
}

var errAppend = errors.New("append")
