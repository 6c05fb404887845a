package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// deleted creates and deletes a topic on three brokers, and returns what brings it back.
func (c *cluster) deleted(name string, configs map[string]*string) UndeleteTopic {
	c.t.Helper()
	created := c.create(CreateTopic{Name: name, Partitions: 1, ReplicationFactor: 3, Configs: configs})[0]
	must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: name}}})
	return UndeleteTopic{Topic: name, ID: created.ID}
}

func keepingCluster(t *testing.T) *cluster {
	c := newCluster(t, 3)
	c.now, c.grace = time.Unix(1000, 0), time.Hour
	return c
}

func TestUndeleteCountsWhatReplicasHaveLostMeanwhile(t *testing.T) {
	c := keepingCluster(t)
	synced, relaxed := c.deleted("synced", nil), c.deleted("relaxed", map[string]*string{"flush.messages": text("1000")})
	emptied, rebooted := register(1, 9), register(2, 9)
	emptied.Directory, rebooted.Unclean = model.NewUUID(), true
	must[RegisteredBroker](c, emptied)
	must[RegisteredBroker](c, rebooted)
	_, err := c.do(relaxed)
	fails(t, err, kerr.InvalidReplicaAssignment, "may lack acknowledged records")
	must[CreateTopicsResult](c, synced)
	topic := c.image.Topics.ByName("synced")
	if p := topic.Partitions[0]; p.Leader != model.NoNode || len(p.Lost) != 1 || p.Lost[0] != 1 || topic.UndeletedIn(0) != p.LeaderEpoch {
		t.Errorf("%+v", topic)
	}
}

func TestUndeleteRefuses(t *testing.T) {
	c := keepingCluster(t)
	back := c.deleted("a.b", nil)
	_, err := c.do(UndeleteTopic{Topic: "other", ID: back.ID})
	fails(t, err, kerr.UnknownTopicID, "delete.topic.grace.ms")
	must[CreateTopicsResult](c, UndeleteTopic{Topic: back.Topic, ID: back.ID, ValidateOnly: true})
	c.create(topicOf("a_b", 1, 1))
	_, err = c.do(back)
	fails(t, err, kerr.TopicAlreadyExists, "a_b")
	must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: "a_b"}}})
	must[BrokerChanged](c, UnregisterBroker{Node: 2})
	_, err = c.do(back)
	fails(t, err, kerr.InvalidReplicaAssignment, "node 2")
}

func TestWhatIsNotKept(t *testing.T) {
	f := func(name string, grace time.Duration, version meta.Version) {
		t.Helper()
		c := keepingCluster(t)
		c.grace, c.image.Version = grace, version
		if id := c.deleted(name, nil).ID; id.IsZero() || c.image.Holds(id) {
			t.Error("it is kept")
		}
	}
	f("__consumer_offsets", time.Hour, meta.Newest)
	f("t", 0, meta.Newest)
	f("t", time.Hour, meta.Version2)
}

func TestPurgeTakesWhatIsDueOrInTheWay(t *testing.T) {
	c := keepingCluster(t)
	old := c.deleted("old", nil)
	c.now = c.now.Add(time.Minute)
	large, young := c.deleted("large", nil), c.deleted("young", nil)
	at, _ := NextPurge(c.image)
	c.now = at.Time().Add(-time.Millisecond)
	if must[TopicsPurged](c, PurgeTopics{ForRoom: large.ID}); c.image.Holds(large.ID) || !c.image.Holds(old.ID) {
		t.Errorf("before its time: %v", c.image.Kept.Sorted())
	}
	c.now = at.Time()
	must[CreateTopicsResult](c, young)
	if must[TopicsPurged](c, PurgeTopics{ForRoom: young.ID}); c.image.Holds(old.ID) || !c.image.Holds(young.ID) {
		t.Errorf("at its time: %v", c.image.Kept.Sorted())
	}
	if _, ok := NextPurge(c.image); ok {
		t.Error("a purge is due, and nothing is kept")
	}
}
