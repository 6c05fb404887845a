package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const week = 7 * 24 * time.Hour

func TestOffsetsWithoutMembersExpireAfterTheirCommit(t *testing.T) {
	d := newDriver(t)
	d.commit("", -1, "t", 1)
	d.Advance(week - time.Hour)
	d.commit("", -1, "u", 2)
	d.Advance(2 * time.Hour)
	d.wantOffset("t", -1)
	d.wantOffset("u", 2)
	d.Advance(week)
	if len(d.M.groups) != 0 || len(d.reload().M.groups) != 0 {
		t.Error("a group without offsets stayed")
	}
}

func TestOffsetsRetentionCountsFromARestore(t *testing.T) {
	d := newDriver(t)
	d.commit("", -1, "t", 1)
	d.Advance(week - time.Hour)
	restored := *d.M.image
	restored.Bucket.Restore = meta.Restore{Began: model.TimestampOf(d.Now)}
	d.M.image = &restored
	d.Advance(week - time.Hour)
	d.wantOffset("t", 1)
	d.Advance(2 * time.Hour)
	d.wantOffset("t", -1)
}

func TestOffsetsOfAnEmptyGroupExpireAfterItBecameEmpty(t *testing.T) {
	d := newDriver(t)
	id, generation := d.consumer("t")
	d.commit(id, generation, "t", 1)
	for range 3 * 7 * 24 * 60 * 60 / 9 / 100 { // five hours, so that counting from the commit would expire it too early
		d.Advance(9 * time.Second)
		d.heartbeat(id, "", generation)
	}
	d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: id})
	d.Advance(week - time.Hour)
	d.wantOffset("t", 1)
	next := d.reload() // when it became empty is durable
	next.Advance(2 * time.Hour)
	if next.fetch("t") != -1 || len(next.M.groups) != 0 {
		t.Error("did not expire")
	}
}

func TestOffsetsOfAGroupInUseStay(t *testing.T) {
	d := newDriver(t, func(c *Config) { c.SessionTimeoutMax = 365 * 24 * time.Hour })
	r := joinRequest(3, "", "", subscribing("t"))
	r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 1<<31-1, 60_000
	j := d.join(r)
	d.Advance(0)
	resp := j.Get()
	d.sync(resp.MemberID, "", resp.Generation, resp.MemberID, "all").Get()
	d.commit(resp.MemberID, resp.Generation, "t", 1)
	d.commit(resp.MemberID, resp.Generation, "left", 2)
	d.Advance(week + time.Hour)
	d.wantOffset("t", 1)
	d.wantOffset("left", -1) // nobody subscribes to this topic
	d.commit(resp.MemberID, resp.Generation, "left", 3)
	d.join(joinRequest(9, "", "", "x")) // during a rebalance the subscriptions are unknown
	d.Advance(time.Minute)
	d.wantOffset("t", 1)
	d.wantOffset("left", 3)
}

func TestOffsetsWithTheirOwnRetention(t *testing.T) {
	d := newDriver(t)
	r := commitRequest(4, "", -1, "t", 1)
	r.RetentionTimeMillis = time.Hour.Milliseconds()
	d.commitWith(r)
	forever := commitRequest(2, "", -1, "u", 2)
	forever.RetentionTimeMillis = (10 * week).Milliseconds()
	d.commitWith(forever)
	ignored := commitRequest(5, "", -1, "v", 3)
	ignored.RetentionTimeMillis = 1 // not a field of this version
	d.commitWith(ignored)
	d.Advance(2 * time.Hour)
	d = d.reload()
	d.wantOffset("t", -1)
	d.wantOffset("v", 3)
	d.Advance(2 * week)
	d.wantOffset("u", 2)
	d.Advance(9 * week)
	d.wantOffset("u", -1)
}

func TestExpiryWaitsForPendingMembers(t *testing.T) {
	d := newDriver(t, func(c *Config) { c.OffsetsRetentionCheckInterval = time.Second })
	id := d.join(joinRequest(9, "", "", "x")).Get().MemberID
	d.Advance(5 * time.Second)
	d.join(joinRequest(9, id, "", "x")).MustWait()
	if d.M.groups["g"] == nil {
		t.Error("the group is gone")
	}
}
