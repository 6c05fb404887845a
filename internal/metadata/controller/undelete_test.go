package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// deleted creates and deletes a topic on three brokers, and returns the command that undeletes it.
func (c *cluster) deleted(name string, configs map[string]*string) UndeleteTopic {
	c.t.Helper()
	created := c.create(CreateTopic{Name: name, Partitions: 1, ReplicationFactor: 3, Configs: configs})[0]
	must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: name}}})
	return UndeleteTopic{Topic: name, ID: created.ID}
}

func softDeletingCluster(t *testing.T) *cluster {
	c := newCluster(t, 3)
	c.now, c.grace = time.Unix(1000, 0), time.Hour
	return c
}

func TestUndeleteCountsWhatReplicasHaveLostMeanwhile(t *testing.T) {
	c := softDeletingCluster(t)
	synced, relaxed := c.deleted("synced", nil), c.deleted("relaxed", map[string]*string{"flush.messages": new("1000")})
	emptied, rebooted := register(1, 9), register(2, 9)
	emptied.Directory, rebooted.Unclean = model.NewUUID(), true
	must[RegisteredBroker](c, emptied)
	must[RegisteredBroker](c, rebooted)
	c.wantRefused(relaxed, kerr.InvalidReplicaAssignment, "may lack acknowledged records")
	must[CreateTopicsResult](c, synced)
	topic := c.image.Topics.ByName("synced")
	if p := topic.Partitions[0]; p.Leader != model.NoNode || len(p.Lost) != 1 || p.Lost[0] != 1 || topic.UndeletedIn(0) != p.LeaderEpoch {
		t.Errorf("%+v", topic)
	}
}

func TestUndeleteRefuses(t *testing.T) {
	c := softDeletingCluster(t)
	back := c.deleted("a.b", nil)
	c.wantRefused(UndeleteTopic{Topic: "other", ID: back.ID}, kerr.UnknownTopicID, "delete.topic.grace.ms")
	must[CreateTopicsResult](c, UndeleteTopic{Topic: back.Topic, ID: back.ID, ValidateOnly: true})
	c.create(topicOf("a_b", 1, 1))
	c.wantRefused(back, kerr.TopicAlreadyExists, "a_b")
	must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: "a_b"}}})
	must[BrokerChanged](c, UnregisterBroker{Node: 2})
	c.wantRefused(back, kerr.InvalidReplicaAssignment, "node 2")
}

func TestDeletionsThatAreNotSoft(t *testing.T) {
	f := func(name string, grace time.Duration) {
		t.Helper()
		c := softDeletingCluster(t)
		c.grace = grace
		if id := c.deleted(name, nil).ID; id.IsZero() || c.image.Holds(id) {
			t.Error("the topic was soft-deleted")
		}
	}
	f("__consumer_offsets", 0)
	f("t", 0)
}

var internalNames = []string{"__consumer_offsets", "__transaction_state", "__share_group_state"}

func TestAnUndeletedInternalTopicReplacesTheRecreatedOne(t *testing.T) {
	for _, name := range internalNames {
		c := softDeletingCluster(t)
		back := c.deleted(name, map[string]*string{"cleanup.policy": new("compact")})
		others := map[string]*string{"segment.ms": new("9")}
		recreated := c.create(CreateTopic{Name: name, Partitions: 2, ReplicationFactor: 1, Configs: others})[0]
		must[CreateTopicsResult](c, back)
		topic, settings := c.image.Topics.ByName(name), c.image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: name})
		if topic.ID != back.ID || !topic.Internal || len(settings) != 1 || settings["cleanup.policy"] != "compact" {
			t.Errorf("%+v has the settings %v", topic, settings)
		}
		c.wantRefused(UndeleteTopic{Topic: name, ID: recreated.ID}, kerr.TopicAlreadyExists, "undeleted already")
	}
}

func TestInternalTopicsGetNoPartitions(t *testing.T) {
	c := newCluster(t, 3)
	for _, name := range internalNames {
		c.create(topicOf(name, 1, 1))
		for _, grow := range []GrowTopic{{Name: name, Count: 2}, {Name: name, Count: 2, Assignments: [][]model.NodeID{{1}}}} {
			result := must[CreatePartitionsResult](c, CreatePartitions{Topics: []GrowTopic{grow}})
			fails(t, result.Topics[0].Err, kerr.InvalidRequest, "by the number of partitions")
		}
	}
}

func TestPurgeTakesExpiredTopicsAndThoseNeededForSpace(t *testing.T) {
	c := softDeletingCluster(t)
	old := c.deleted("old", nil)
	c.now = c.now.Add(time.Minute)
	large, young := c.deleted("large", nil), c.deleted("young", nil)
	at, _ := NextPurge(c.image)
	c.now = at.Time().Add(-time.Millisecond)
	must[TopicsPurged](c, PurgeTopics{ForRoom: large.ID})
	if c.image.Holds(large.ID) || !c.image.Holds(old.ID) {
		t.Errorf("before its time: %v", c.image.SoftDeleted.Sorted())
	}
	c.now = at.Time()
	must[CreateTopicsResult](c, young)
	must[TopicsPurged](c, PurgeTopics{ForRoom: young.ID})
	if c.image.Holds(old.ID) || !c.image.Holds(young.ID) {
		t.Errorf("at its time: %v", c.image.SoftDeleted.Sorted())
	}
	if _, ok := NextPurge(c.image); ok {
		t.Error("a purge is due, and no topic is soft-deleted")
	}
}

func TestAnUndeletedTopicFollowsItsMirrorOnlyIfThatIsStillThere(t *testing.T) {
	c := softDeletingCluster(t)
	id := model.TopicID{1}
	must[MirrorChanged](c, CreateMirror{Mirror: "m"})
	must[TopicsMirrored](c, MirrorTopics{Mirror: "m", Topics: []MirrorTopic{{Name: "t", ID: id, Partitions: 1, ReplicationFactor: 3}}})
	for _, mirrored := range []bool{true, false} {
		must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: "t"}}})
		if !mirrored {
			must[MirrorChanged](c, DeleteMirror{Mirror: "m"})
		}
		must[CreateTopicsResult](c, UndeleteTopic{Topic: "t", ID: id})
		if topic := c.image.Topics.ByID(id); topic.ReadOnly() != mirrored || topic.MirroredOf(0).Floor == 0 {
			t.Errorf("got %+v", topic.Mirror)
		}
	}
}

func TestATieredTopicIsUndeletedWithoutItsReplicas(t *testing.T) {
	c := newTiered(t, false)
	must[DeleteTopicsResult](c.cluster, DeleteTopics{Topics: []DeleteTopic{{Name: "t"}}})
	for node := range model.NodeID(3) {
		emptied := register(node+1, 9)
		emptied.Directory = model.NewUUID()
		must[RegisteredBroker](c.cluster, emptied)
	}
	back := UndeleteTopic{Topic: "t", ID: c.id}
	must[CreateTopicsResult](c.cluster, back)
	if topic := c.topic(); topic.Partitions[0].Leader != model.NoNode || topic.RemoteOf(0).End != 100 {
		t.Errorf("got %+v with %+v", topic.Partitions[0], topic.RemoteOf(0))
	}
}
