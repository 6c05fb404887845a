package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
)

func TestGroupStateDiagram(t *testing.T) {
	allowed := map[[2]State]bool{
		{Empty, PreparingRebalance}: true, {Empty, Dead}: true,
		{PreparingRebalance, CompletingRebalance}: true, {PreparingRebalance, Empty}: true,
		{CompletingRebalance, PreparingRebalance}: true, {CompletingRebalance, Stable}: true,
		{Stable, PreparingRebalance}: true,
	}
	for from := Empty; from <= Dead; from++ {
		for to := Empty; to <= Dead; to++ {
			if got := from.canBecome(to); got != allowed[[2]State{from, to}] {
				t.Errorf("%s to %s: %t", from, to, got)
			}
		}
	}
}

func TestMemberThatDoesNotRejoinIsRemoved(t *testing.T) {
	d := newDriver(t)
	ids, generation := d.stable(3)
	a := d.join(joinRequest(9, ids[0], "", "x"))
	b := d.join(joinRequest(9, ids[1], "", "x"))
	for range 3 { // the third only sends heartbeats
		d.Advance(5 * time.Second)
		wantCode(t, d.heartbeat(ids[2], "", generation), kerr.RebalanceInProgress)
	}
	a.MustWait()
	d.Advance(5 * time.Second)
	if resp := a.Get(); resp.Generation != generation+1 || len(resp.Members) != 2 {
		t.Errorf("response %+v", resp)
	}
	wantCode(t, b.Get().ErrorCode, nil)
	wantCode(t, d.heartbeat(ids[2], "", generation), kerr.UnknownMemberID)
}

func TestLeaderThatDoesNotRejoinIsReplaced(t *testing.T) {
	d := newDriver(t)
	ids, _ := d.stable(2)
	b := d.join(joinRequest(9, ids[1], "", "y"))
	d.Advance(time.Minute)
	if resp := b.Get(); resp.LeaderID != ids[1] || len(resp.Members) != 1 {
		t.Errorf("response %+v", resp)
	}
}

func TestMemberThatDoesNotSyncIsRemoved(t *testing.T) {
	d := newDriver(t)
	a, leader := d.joinNew("x")
	_, follower := d.joinNew("x")
	d.Advance(0)
	generation := a.Get().Generation
	waiting := d.sync(follower, "", generation)
	for range 3 {
		d.Advance(6 * time.Second)
		wantCode(t, d.heartbeat(leader, "", generation), nil) // sends heartbeats, but never assigns
	}
	waiting.MustWait()
	d.Advance(2 * time.Second)
	wantCode(t, waiting.Get().ErrorCode, kerr.RebalanceInProgress)
	wantCode(t, d.heartbeat(leader, "", generation), kerr.UnknownMemberID)
	d.wantState(PreparingRebalance)
}

func TestMemberThatSyncsLateIsRemovedFromAStableGroup(t *testing.T) {
	d := newDriver(t)
	a, leader := d.joinNew("x")
	_, follower := d.joinNew("x")
	d.Advance(0)
	generation := a.Get().Generation
	d.sync(leader, "", generation, leader, "all").Get()
	d.wantState(Stable)
	for range 4 {
		d.Advance(5 * time.Second)
		d.heartbeat(leader, "", generation)
		d.heartbeat(follower, "", generation)
	}
	d.wantState(PreparingRebalance)
	wantCode(t, d.heartbeat(follower, "", generation), kerr.UnknownMemberID)
}

func TestSessionEndsWithoutHeartbeats(t *testing.T) {
	d := newDriver(t)
	ids, generation := d.stable(2)
	d.Advance(9 * time.Second)
	wantCode(t, d.heartbeat(ids[0], "", generation), nil)
	d.Advance(2 * time.Second)
	d.wantState(PreparingRebalance)
	wantCode(t, d.heartbeat(ids[1], "", generation), kerr.UnknownMemberID)
	wantCode(t, d.heartbeat(ids[0], "", generation), kerr.RebalanceInProgress)
	d.Advance(time.Minute)
	d.wantState(Empty)
}

func TestCommitKeepsTheSession(t *testing.T) {
	d := newDriver(t)
	ids, generation := d.stable(1)
	for range 3 {
		d.Advance(9 * time.Second)
		wantCode(t, d.commit(ids[0], generation, "t", 1), nil)
	}
	wantCode(t, d.heartbeat(ids[0], "", generation), nil)
}

func TestAbandonedNewMemberTimesOut(t *testing.T) {
	d := newDriver(t, func(c *Config) { c.InitialRebalanceDelay = time.Hour })
	r := joinRequest(3, "", "", "x")
	r.RebalanceTimeoutMillis = 10_000_000
	j := d.join(r)
	d.Advance(newMemberTimeout)
	wantCode(t, j.Get().ErrorCode, kerr.UnknownMemberID)
}

func TestSyncRefusals(t *testing.T) {
	d := newDriver(t)
	ids, generation := d.stable(1)
	request := func(change func(*kmsg.SyncGroupRequest)) int16 {
		r := kmsg.NewPtrSyncGroupRequest()
		r.Version, r.Group, r.MemberID, r.Generation = 4, "g", ids[0], generation
		change(r)
		return d.syncWith(r).Get().ErrorCode
	}
	name := "other"
	wantCode(t, request(func(*kmsg.SyncGroupRequest) {}), nil)
	wantCode(t, request(func(r *kmsg.SyncGroupRequest) { r.Group = "" }), kerr.InvalidGroupID)
	wantCode(t, request(func(r *kmsg.SyncGroupRequest) { r.Group = "no" }), kerr.UnknownMemberID)
	wantCode(t, request(func(r *kmsg.SyncGroupRequest) { r.MemberID = "no" }), kerr.UnknownMemberID)
	wantCode(t, request(func(r *kmsg.SyncGroupRequest) { r.Generation++ }), kerr.IllegalGeneration)
	wantCode(t, request(func(r *kmsg.SyncGroupRequest) { r.Protocol = &name }), kerr.InconsistentGroupProtocol)
	wantCode(t, request(func(r *kmsg.SyncGroupRequest) { r.ProtocolType = &name }), kerr.InconsistentGroupProtocol)
	wantCode(t, request(func(r *kmsg.SyncGroupRequest) { r.Version = 5 }), kerr.InconsistentGroupProtocol)
	d.join(joinRequest(9, ids[0], "", "x")).Get() // alone, so a new generation at once
	d.joinNew("x")
	generation++
	wantCode(t, request(func(*kmsg.SyncGroupRequest) {}), kerr.RebalanceInProgress)
}

func TestAssignmentThatIsNotWritten(t *testing.T) {
	f := func(err error, want *kerr.Error) {
		t.Helper()
		d := newDriver(t)
		a, leader := d.joinNew("x")
		_, follower := d.joinNew("x")
		d.Advance(0)
		waiting := d.sync(follower, "", a.Get().Generation)
		d.Fail = err
		wantCode(t, d.sync(leader, "", a.Get().Generation, leader, "1").Get().ErrorCode, want)
		wantCode(t, waiting.Get().ErrorCode, want)
		d.wantState(PreparingRebalance)
		again := d.join(joinRequest(9, leader, "", "x"))
		d.join(joinRequest(9, follower, "", "x")).Get()
		wantCode(t, again.Get().ErrorCode, nil) // the group recovers
	}
	f(coordinator.ErrUnavailable, kerr.CoordinatorNotAvailable)
	f(coordinator.ErrNotLeader, kerr.NotCoordinator)
	f(coordinator.ErrTooLarge, kerr.UnknownServerError)
}

func TestHeartbeatRefusals(t *testing.T) {
	d := newDriver(t)
	wantCode(t, d.heartbeat("no", "", 1), kerr.UnknownMemberID) // the group does not exist either
	ids, generation := d.stable(1)
	wantCode(t, d.heartbeat(ids[0], "", generation), nil)
	wantCode(t, d.heartbeat("no", "", generation), kerr.UnknownMemberID)
	wantCode(t, d.heartbeat(ids[0], "", generation-1), kerr.IllegalGeneration)
	r := kmsg.NewPtrHeartbeatRequest()
	if got := d.M.checkHeartbeat(d.Now, r); got != kerr.InvalidGroupID {
		t.Errorf("without a group: %v", got)
	}
	d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: ids[0]})
	wantCode(t, d.heartbeat(ids[0], "", generation), kerr.UnknownMemberID)
}

func TestLeaving(t *testing.T) {
	d := newDriver(t)
	wantCode(t, d.leave(2, kmsg.LeaveGroupRequestMember{MemberID: "no"}).ErrorCode, kerr.UnknownMemberID)
	resp := d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: "no"})
	wantCode(t, resp.ErrorCode, nil)
	wantCode(t, resp.Members[0].ErrorCode, kerr.UnknownMemberID)

	ids, _ := d.stable(4)
	wantCode(t, d.leave(2, kmsg.LeaveGroupRequestMember{MemberID: ids[0]}).ErrorCode, nil)
	d.wantState(PreparingRebalance)
	if d.M.classicOf("g").leader == ids[0] {
		t.Error("the member that left is still the leader")
	}
	j := d.join(joinRequest(9, ids[1], "", "x"))
	pendingID := d.join(joinRequest(9, "", "", "x")).Get().MemberID
	resp = d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: ids[2]}, kmsg.LeaveGroupRequestMember{MemberID: ids[3]},
		kmsg.LeaveGroupRequestMember{MemberID: "no"})
	wantCode(t, resp.Members[0].ErrorCode, nil)
	wantCode(t, resp.Members[1].ErrorCode, nil)
	wantCode(t, resp.Members[2].ErrorCode, kerr.UnknownMemberID)
	j.MustWait() // for the pending one
	wantCode(t, d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: pendingID}).Members[0].ErrorCode, nil)
	if got := len(j.Get().Members); got != 1 {
		t.Errorf("%d members", got)
	}
	wantCode(t, d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: ids[1]}).Members[0].ErrorCode, nil)
	d.wantState(Empty)
	none := kmsg.NewPtrLeaveGroupRequest()
	left := send[*kmsg.LeaveGroupResponse](d, none, func(w *waiter) outcome { return d.M.Leave(d.Now, w, none) })
	wantCode(t, left.Get().ErrorCode, kerr.InvalidGroupID)
}

func TestReloadedGroupGoesOn(t *testing.T) {
	d := newDriver(t)
	ids, generation := d.stable(2)
	next := d.reload()
	next.wantState(Stable)
	wantCode(t, next.heartbeat(ids[0], "", generation), nil)
	if got := next.sync(ids[1], "", generation).Get(); string(got.MemberAssignment) != "for "+ids[1] {
		t.Errorf("assignment %q", got.MemberAssignment)
	}
	next.Advance(9 * time.Second)
	next.heartbeat(ids[0], "", generation)
	next.Advance(time.Second) // the other member's session times out
	next.wantState(PreparingRebalance)
}

func TestReloadedGroupAboveTheMaximumRebalances(t *testing.T) {
	d := newDriver(t)
	ids, _ := d.stable(3)
	d.M.config.MembersMax = 2
	next := d.reload()
	next.wantState(PreparingRebalance)
	next.join(joinRequest(9, ids[0], "", "x")).MustWait()
	next.join(joinRequest(9, ids[1], "", "x")).MustWait()
	wantCode(t, next.join(joinRequest(9, ids[2], "", "x")).Get().ErrorCode, kerr.GroupMaxSizeReached)
}
