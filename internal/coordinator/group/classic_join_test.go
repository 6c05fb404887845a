package group

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
)

func TestJoinRefusals(t *testing.T) {
	f := func(want *kerr.Error, change func(*kmsg.JoinGroupRequest)) {
		t.Helper()
		d := newDriver(t)
		r := joinRequest(9, "", "", "x")
		change(r)
		resp := d.join(r).Get()
		wantCode(t, resp.ErrorCode, want)
		if resp.Generation != -1 || resp.Protocol != nil {
			t.Errorf("generation %d, protocol %v", resp.Generation, resp.Protocol)
		}
		if want != kerr.MemberIDRequired && len(d.M.groups) != 0 {
			t.Error("a refused join made a group")
		}
	}
	f(kerr.InvalidGroupID, func(r *kmsg.JoinGroupRequest) { r.Group = "" })
	f(kerr.InvalidGroupID, func(r *kmsg.JoinGroupRequest) { r.Group = strings.Repeat("g", 1<<15) })
	f(kerr.InvalidSessionTimeout, func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 5999 })
	f(kerr.InvalidSessionTimeout, func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = 1_800_001 })
	f(kerr.InvalidSessionTimeout, func(r *kmsg.JoinGroupRequest) { r.SessionTimeoutMillis = -1 })
	f(kerr.UnknownMemberID, func(r *kmsg.JoinGroupRequest) { r.MemberID = "ghost" })
	f(kerr.InconsistentGroupProtocol, func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "" })
	f(kerr.InconsistentGroupProtocol, func(r *kmsg.JoinGroupRequest) { r.Protocols = nil })
	f(kerr.UnknownServerError, func(r *kmsg.JoinGroupRequest) { r.Protocols[0].Name = strings.Repeat("p", 1<<15) })
	f(kerr.MemberIDRequired, func(*kmsg.JoinGroupRequest) {})
}

func TestJoinBeforeMemberIDsWereRequired(t *testing.T) {
	d := newDriver(t)
	r := joinRequest(0, "", "", "x")
	j := d.join(r)
	j.MustWait()
	d.Advance(0)
	resp := j.Get()
	wantCode(t, resp.ErrorCode, nil)
	if resp.LeaderID != resp.MemberID || len(resp.Members) != 1 || *resp.Protocol != "range" || resp.Generation != 1 {
		t.Errorf("response %+v", resp)
	}
	if got := d.M.classicOf("g").members[0].rebalanceTimeout; got != 10*time.Second {
		t.Errorf("rebalance timeout of v0 is %s, not the session's", got)
	}
	bad := d.join(joinRequest(6, "ghost", "", "x")).Get()
	if bad.Protocol == nil || *bad.Protocol != "" {
		t.Errorf("protocol before v7 is %v, not empty", bad.Protocol)
	}
}

func TestPendingMemberIDExpires(t *testing.T) {
	d := newDriver(t)
	id := d.join(joinRequest(9, "", "", "x")).Get().MemberID
	if !strings.HasPrefix(id, "c-") {
		t.Errorf("id %q does not begin with the client's", id)
	}
	d.Advance(10 * time.Second)
	wantCode(t, d.join(joinRequest(9, id, "", "x")).Get().ErrorCode, kerr.UnknownMemberID)
}

func TestPendingMemberHoldsUpTheRebalance(t *testing.T) {
	d := newDriver(t)
	ids, generation := d.stable(1)
	d.join(joinRequest(9, "", "", "x")).Get() // has an id, and never comes back
	rejoin := d.join(joinRequest(9, ids[0], "", "y"))
	rejoin.MustWait()
	d.Advance(10 * time.Second)
	if got := rejoin.Get(); got.Generation != generation+1 {
		t.Errorf("generation %d after %d", got.Generation, generation)
	}
}

func TestPendingMemberIsNotStatic(t *testing.T) {
	d := newDriver(t)
	id := d.join(joinRequest(9, "", "", "x")).Get().MemberID
	wantCode(t, d.join(joinRequest(9, id, "i", "x")).Get().ErrorCode, kerr.UnknownServerError)
}

func TestFirstRebalanceWaitsForMore(t *testing.T) {
	d := newDriver(t, func(c *Config) { c.InitialRebalanceDelay = 3 * time.Second })
	a, _ := d.joinNew("x")
	d.Advance(2 * time.Second)
	b, _ := d.joinNew("x")
	d.Advance(time.Second) // b joined within the delay, which extends it by three seconds
	a.MustWait()
	d.Advance(3 * time.Second)
	if a.Get().Generation != 1 || b.Get().Generation != 1 {
		t.Error("not in one generation")
	}
}

func TestFirstRebalanceEndsByTheRebalanceTimeout(t *testing.T) {
	d := newDriver(t, func(c *Config) { c.InitialRebalanceDelay = 3 * time.Second })
	first, _ := d.joinNew("x")
	for range 9 { // a member joins every 2.5 s, beyond the rebalance timeout of 20 s
		d.Advance(2500 * time.Millisecond)
		if _, done := first.Any(); done {
			break
		}
		d.joinNew("x")
	}
	if first.Get().Generation != 1 {
		t.Error("the first rebalance is postponed forever")
	}
}

func TestProtocolIsChosenByVotes(t *testing.T) {
	d := newDriver(t)
	protocols := func(names ...string) (list []kmsg.JoinGroupRequestProtocol) {
		for _, n := range names {
			list = append(list, kmsg.JoinGroupRequestProtocol{Name: n})
		}
		return list
	}
	var joins []joining
	for _, names := range [][]string{{"a", "b", "c"}, {"b", "c"}, {"d", "c", "b"}} {
		r := joinRequest(3, "", "", "")
		r.Protocols = protocols(names...)
		joins = append(joins, d.join(r))
	}
	r := joinRequest(3, "", "", "")
	r.Protocols = protocols("a") // two do not know it
	wantCode(t, d.join(r).Get().ErrorCode, kerr.InconsistentGroupProtocol)
	d.Advance(0)
	if got := *joins[0].Get().Protocol; got != "b" {
		t.Errorf("chose %q; a and d are not known to all, and b has two votes", got)
	}
	other := joinRequest(3, "", "", "")
	other.ProtocolType = "connect"
	wantCode(t, d.join(other).Get().ErrorCode, kerr.InconsistentGroupProtocol)
}

func TestRejoinInEachState(t *testing.T) {
	t.Run("PreparingRebalance: the first request is overtaken", func(t *testing.T) {
		d := newDriver(t)
		ids, _ := d.stable(2)
		first := d.join(joinRequest(9, ids[0], "", "x"))
		first.MustWait()
		second := d.join(joinRequest(9, ids[0], "", "x"))
		wantCode(t, first.Get().ErrorCode, kerr.RebalanceInProgress)
		second.MustWait()
	})
	t.Run("CompletingRebalance, same metadata: the response again", func(t *testing.T) {
		d := newDriver(t)
		j, id := d.joinNew("x")
		d.Advance(0)
		again := d.join(joinRequest(9, id, "", "x")).Get()
		if again.Generation != j.Get().Generation || len(again.Members) != 1 {
			t.Errorf("response %+v", again)
		}
		d.wantState(CompletingRebalance)
	})
	t.Run("CompletingRebalance, other metadata: a rebalance", func(t *testing.T) {
		d := newDriver(t)
		a, id := d.joinNew("x")
		_, other := d.joinNew("x")
		d.Advance(0)
		waiting := d.sync(other, "", a.Get().Generation)
		d.join(joinRequest(9, id, "", "y")).MustWait()
		wantCode(t, waiting.Get().ErrorCode, kerr.RebalanceInProgress)
		d.wantState(PreparingRebalance)
	})
	t.Run("Stable, follower, same metadata: the generation", func(t *testing.T) {
		d := newDriver(t)
		ids, generation := d.stable(2)
		resp := d.join(joinRequest(9, ids[1], "", "x")).Get()
		if resp.Generation != generation || len(resp.Members) != 0 || resp.LeaderID != ids[0] {
			t.Errorf("response %+v", resp)
		}
		d.wantState(Stable)
	})
	t.Run("Stable, follower, other metadata: a rebalance", func(t *testing.T) {
		d := newDriver(t)
		ids, _ := d.stable(2)
		d.join(joinRequest(9, ids[1], "", "y")).MustWait()
		d.wantState(PreparingRebalance)
	})
	t.Run("Stable, leader: a rebalance", func(t *testing.T) {
		d := newDriver(t)
		ids, _ := d.stable(2)
		d.join(joinRequest(9, ids[0], "", "x")).MustWait()
		d.wantState(PreparingRebalance)
	})
	t.Run("unknown", func(t *testing.T) {
		d := newDriver(t)
		d.stable(1)
		wantCode(t, d.join(joinRequest(9, "ghost", "", "x")).Get().ErrorCode, kerr.UnknownMemberID)
	})
}

func TestGroupHasAMaximumSize(t *testing.T) {
	d := newDriver(t, func(c *Config) { c.MembersMax = 2 })
	ids, _ := d.stable(2)
	wantCode(t, d.join(joinRequest(9, "", "", "x")).Get().ErrorCode, kerr.GroupMaxSizeReached)
	d.join(joinRequest(9, ids[0], "", "x")).MustWait() // members may always come back
	d.join(joinRequest(9, ids[1], "", "x")).Get()
}

func TestPendingMembersHaveALimit(t *testing.T) {
	d := newDriver(t)
	for range pendingMembersMax {
		d.join(joinRequest(9, "", "", "x")).Get()
	}
	wantCode(t, d.join(joinRequest(9, "", "", "x")).Get().ErrorCode, kerr.GroupMaxSizeReached)
}

func TestProtocolBytesHaveALimit(t *testing.T) {
	d := newDriver(t)
	half := strings.Repeat("x", protocolBytesMax/2)
	r := joinRequest(3, "", "", half)
	d.join(r).MustWait()
	wantCode(t, d.join(joinRequest(3, "", "", half)).Get().ErrorCode, kerr.GroupMaxSizeReached)
}

func TestNewGroupIsDurableBeforeTheJoinResponse(t *testing.T) {
	d := newDriver(t)
	d.join(joinRequest(9, "", "", "x"))
	if len(d.Log) != 1 {
		t.Fatalf("%d records", len(d.Log))
	}
	if got := d.reload().describe(6); got.State != "Empty" || got.ErrorCode != 0 {
		t.Errorf("reloaded as %+v", got)
	}
	failed := newDriver(t)
	failed.Fail = coordinator.ErrNotLeader
	wantCode(t, failed.join(joinRequest(9, "", "", "x")).Get().ErrorCode, kerr.NotCoordinator)
	failed.Fail = errAppend
	wantCode(t, failed.join(joinRequest(3, "", "", "x")).Get().ErrorCode, kerr.CoordinatorNotAvailable)
	failed.Advance(historyDelay)
	if due := failed.deadlines(); len(failed.M.groups) != 0 || len(due) != 1 {
		t.Errorf("%d groups and %d deadlines are left", len(failed.M.groups), len(due))
	}
}
