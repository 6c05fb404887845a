package group

import (
	"cmp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
)

// classicOwner makes a stable classic group of one member, with partitions of "t".
func (d *driver) classicOwner(partitions ...int32) (id string, generation int32) {
	d.t.Helper()
	j, id := d.enter(subscribing("t"))
	d.advance(0)
	a := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: partitions}}}
	code(d.t, d.sync(id, "", j.now().Generation, id, string(a.AppendTo(nil))).now().ErrorCode, nil)
	return id, j.now().Generation
}

func owning(partitions ...int32) string {
	m := kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{"t"}, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: partitions}}}
	return string(m.AppendTo(nil))
}

// rejoinOwning has a classic member of a consumer group join and sync.
func (d *driver) rejoinOwning(id string, partitions ...int32) (generation int32, assigned []int32) {
	d.t.Helper()
	joined := d.join(joinRequest(9, id, "", owning(partitions...))).now()
	synced := d.sync(id, "", joined.Generation).now()
	code(d.t, cmp.Or(joined.ErrorCode, synced.ErrorCode), nil)
	list, err := d.s.readClassicAssignment(synced.MemberAssignment, "range")
	if err != nil {
		d.t.Fatal(err)
	}
	return joined.Generation, list.numbers()
}

func TestGroupConvertsAndBack(t *testing.T) {
	d, b := newConsumerDriver(t, 2), newReader("b")
	id, generation := d.classicOwner(0, 1)
	b.has(d, 0)
	code(t, d.commit(id, generation, "t", 7), nil)
	d.advance(historyDelay)
	d.compactLog(len(d.log), 0)
	d = d.reload()
	code(t, d.beat(id, "", generation), kerr.RebalanceInProgress)
	_, kept := d.rejoinOwning(id, 0, 1)
	b.has(d, 0)
	generation, _ = d.rejoinOwning(id, kept...)
	b.has(d, 1)
	code(t, d.beat(id, "", generation), nil)

	b.leave(d, leaveEpoch)
	d.caused(history.Joined, history.Converted, history.Joined, history.NewLeader, history.Left, history.Converted)
	for _, d := range []*driver{d.reload(), d} { // the rebalance survives the coordinator
		d.is(Classic, "PreparingRebalance")
		code(t, d.beat(id, "", generation), kerr.RebalanceInProgress)
		if got := d.fetch("t"); got != 7 {
			t.Errorf("the offset is %d", got)
		}
	}
}

func TestUpgradeInARebalanceRespectsWhatIsStillRead(t *testing.T) {
	d, b := newConsumerDriver(t, 2), newReader("b")
	id, _ := d.classicOwner(0, 1)
	d.join(joinRequest(9, id, "", owning(0, 1))).now()
	waiting, _ := d.enter(subscribing("t")) // this drops the assignments
	b.has(d, 0)
	code(t, waiting.now().ErrorCode, kerr.RebalanceInProgress)
}

func TestDowngradeThatFailsFailsNoMember(t *testing.T) {
	d, b := newConsumerDriver(t, 2), newReader("b")
	id, _ := d.classicOwner(0, 1)
	b.has(d, 0)
	generation, _ := d.rejoinOwning(id)
	d.fail, d.failAfter = coordinator.ErrTooLarge, 1
	b.leave(d, leaveEpoch)
	d.fail, d.now = coordinator.ErrTooLarge, d.now.Add(time.Minute)
	code(t, d.beat(id, "", generation), nil)
	d.is(Consumer, "Assigning")
}

func TestMigrationPolicy(t *testing.T) {
	d := newConsumerDriver(t, 2, "group.consumer.migration.policy", "downgrade")
	d.classicOwner(0, 1)
	code(t, newReader("b").beat(d), kerr.GroupIDNotFound)
	d.is(Classic, "Stable")

	d, b := newConsumerDriver(t, 2, "group.consumer.migration.policy", "upgrade"), newReader("b")
	id, _ := d.classicOwner(0, 1)
	b.has(d, 0)
	b.leave(d, leaveEpoch)
	d.rejoinOwning(id)
	d.is(Consumer, "Stable")
	d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: id})
	d.classicOwner(0, 1) // an empty group converts by any policy
	d.is(Classic, "Stable")
}

func TestClassicGroupTellsWhyItRebalanced(t *testing.T) {
	d := newConsumerDriver(t, 1)
	id, _ := d.classicOwner(0)
	rejoin := func(topics ...string) {
		generation := d.join(joinRequest(9, id, "", subscribing(topics...))).now().Generation
		d.advance(time.Second)
		d.sync(id, "", generation)
	}
	d.grow("t", 1)
	rejoin("t")
	rejoin("t")
	rejoin("t", "u")
	d.leave(5, kmsg.LeaveGroupRequestMember{MemberID: id, Reason: new("consumer poll timeout has expired.")})
	d.classicOwner(0)
	d.advance(time.Minute)
	c := d.reload().caused(history.PartitionsAdded, history.Rejoined, history.SubscriptionChanged, history.PollIntervalPassed, history.Joined, history.SessionTimedOut)
	if c.Standstill != time.Second || c.Detail != "topic t has 2 partitions, and had 1" {
		t.Errorf("the change is %+v", c)
	}
}
