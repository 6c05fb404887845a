package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// limitedCluster has three brokers with these values of max.replicas.per.user.
func limitedCluster(t *testing.T, limits ...int32) *cluster {
	c := softDeletingCluster(t)
	for i, limit := range limits {
		r := register(model.NodeID(i), 9)
		r.UserReplicasMax = limit
		must[RegisteredBroker](c, r)
	}
	return c
}

func (c *cluster) createAs(user string, topic CreateTopic) *wire.Error {
	return must[CreateTopicsResult](c, CreateTopics{Topics: []CreateTopic{topic}, User: user}).Topics[0].Err
}

func TestNoUserGetsAllReplicas(t *testing.T) {
	c := limitedCluster(t, 8, 8, 8)
	fails(t, c.createAs("a", topicOf("a", 9, 3)), kerr.PolicyViolation, "room for 8 more replicas, not for 9")
	both := must[CreateTopicsResult](c, CreateTopics{Topics: []CreateTopic{topicOf("a", 7, 3), topicOf("a2", 2, 3)}, User: "a"}).Topics
	succeeds(t, both[0].Err)
	fails(t, both[1].Err, kerr.PolicyViolation, "max.replicas.per.user")
	grow := func(count int32) *wire.Error {
		return must[CreatePartitionsResult](c, CreatePartitions{Topics: []GrowTopic{{Name: "a", Count: count}}}).Topics[0].Err
	}
	fails(t, grow(9), kerr.PolicyViolation, "room for 1 more")
	succeeds(t, grow(8))
	fails(t, c.createAs("a", assignedTo("a3", 1)), kerr.PolicyViolation, "room for 0 more")
	fails(t, c.createAs("b", topicOf("b", 5, 3)), kerr.PolicyViolation, "room for 4 more")
	succeeds(t, c.createAs("b", topicOf("b", 4, 3)))
	for _, name := range []string{"__consumer_offsets", AuditTopic} {
		succeeds(t, c.createAs("", topicOf(name, 50, 3)))
	}
	again, err := meta.DecodeSnapshot(meta.EncodeSnapshot(c.image))
	if err != nil || again.Topics.ByName("b").Creator != "b" || again.Brokers.ByID(1).UserReplicasMax != 8 {
		t.Errorf("a snapshot loses the creator or the limit: %v", err)
	}
}

func TestDeletedTopicsTakeRoomOnDisk(t *testing.T) {
	c := limitedCluster(t, 4, 4, 4)
	remove := func() UndeleteTopic {
		back := UndeleteTopic{Topic: "t", ID: c.image.Topics.ByName("t").ID}
		must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: "t"}}})
		return back
	}
	succeeds(t, c.createAs("a", topicOf("t", 4, 3)))
	first := remove()
	succeeds(t, c.createAs("a", topicOf("t", 4, 3)))
	second := remove()
	fails(t, c.createAs("a", topicOf("t", 1, 3)), kerr.PolicyViolation, "delete.topic.grace.ms")
	must[TopicsPurged](c, PurgeTopics{ForRoom: first.ID})
	succeeds(t, c.createAs("a", topicOf("u", 1, 3)))
	c.wantRefused(second, kerr.PolicyViolation, "room for 3 more replicas, not for 4")
	must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: "u"}}})
	must[CreateTopicsResult](c, second)
}

func TestASmallNodeGetsNoMoreThanItHolds(t *testing.T) {
	c := limitedCluster(t, 100, 1, 100)
	succeeds(t, c.createAs("a", topicOf("t", 60, 2)))
	var moves AlterReassignments
	for i, p := range c.image.Topics.ByName("t").Partitions {
		if len(without(p.Replicas, []model.NodeID{1})) == 2 && len(moves.Partitions) < 2 {
			moves.Partitions = append(moves.Partitions, Reassign{Topic: "t", Partition: model.Partition(i), Replicas: []model.NodeID{1, 2}})
		}
	}
	moved := must[ReassignmentsAltered](c, moves).Partitions
	succeeds(t, moved[0].Err) // an administrator may use the whole pool
	fails(t, moved[1].Err, kerr.PolicyViolation, "Node 1 has room for 0 more")
	if b := BalanceCluster(c.image).Brokers; b[0].Cordoned || !b[1].Cordoned {
		t.Errorf("the balancer sees %+v", b)
	}
	_, err := NewPlacer(c.image).Place("restored", 1, 3)
	fails(t, err, kerr.PolicyViolation, "Node 1 has room for 0 more")
	_, err = NewPlacer(c.image).Place("restored", 130, 2)
	succeeds(t, err)
}

// A broker that has not registered since a migration has no limit of its own.
func TestTheControllersLimitCountsForOlderRegistrations(t *testing.T) {
	c := newCluster(t, 3)
	env := c.env()
	env.UserReplicasMax = 2
	records, result, _ := CreateTopics{Topics: []CreateTopic{topicOf("a", 2, 3), topicOf("b", 1, 3)}, User: "a"}.Decide(c.image, env)
	fails(t, result.(CreateTopicsResult).Topics[1].Err, kerr.PolicyViolation, "room for 0 more")
	if _, err := c.image.After(records, env.Index); err != nil || len(records) == 0 {
		t.Errorf("%d records: %v", len(records), err)
	}
}

func TestATopicsSettingsAreInProportionToItsReplicas(t *testing.T) {
	const name = "leader.replication.throttled.replicas"
	c, long := newCluster(t, 3), strings.Repeat("0:1,", 2000)+"0:2"
	small, wide := topicOf("small", 1, 3), topicOf("wide", 100, 3)
	succeeds(t, c.createAs("a", small))
	fails(t, c.alter(meta.Resource{Type: meta.TopicResource, Name: "small"}, set(name, long)), kerr.InvalidConfig, "may have 4288")
	small.Name, small.Configs = "other", map[string]*string{name: &long}
	fails(t, c.createAs("a", small), kerr.InvalidConfig, "may have 4288")
	wide.Configs = small.Configs
	succeeds(t, c.createAs("a", wide))
}
