package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Of the nodes 0 to 4, the first two are left. Each case is a partition.
func TestRecoveryGivesEachPartitionItsFate(t *testing.T) {
	type nodes = []model.NodeID
	f := func(topic string, replicas, inSync nodes, incomplete bool, want Fate, wantISR nodes) {
		t.Helper()
		c := newCluster(t, 5)
		c.grace = time.Hour
		deleted := c.deleted("deleted", nil)
		id := c.topic(topic, replicas).ID
		c.store(&meta.PartitionChangeRecord{Topic: id, ISR: inSync, Elect: true, Leader: inSync[0]})
		survivors := map[model.NodeID]Survivor{
			0: {Directory: c.image.Brokers.ByID(0).Directory, Incomplete: incomplete}, 1: {Directory: c.image.Brokers.ByID(1).Directory},
		}
		image, fates, err := Recovery{Survivors: survivors, Index: 1 << 40}.Apply(c.image)
		require.NoError(t, err)
		require.NoError(t, image.Check())
		after := image.Topics.ByID(id)
		p := after.Partitions[0]
		if len(fates) != 1 || fates[0].Fate != want || !slices.Equal(p.ISR, wantISR) || p.Leader != model.NoNode {
			t.Errorf("%+v, %+v", fates, p)
		}
		if recorded := after.UncleanIn(0).Unclean == p.LeaderEpoch; recorded != slices.Contains([]Fate{FateInSync, FateLagging, FateEmptied}, want) {
			t.Errorf("unclean election recorded: %t", recorded)
		}
		if image.Brokers.Len() != 2 || image.NextProducerID <= c.image.NextProducerID || image.SoftDeleted.ByID(deleted.ID) == nil {
			t.Errorf("%d brokers, next producer %d, or the deleted topic is gone", image.Brokers.Len(), image.NextProducerID)
		}
	}
	f("t", nodes{0, 1}, nodes{0, 1}, false, FateComplete, nodes{0, 1})
	f("t", nodes{0, 1, 2}, nodes{0, 1, 2}, false, FateComplete, nodes{0, 1, 2}) // so that the election asks both
	f("t", nodes{0, 2, 3}, nodes{0, 2, 3}, false, FateInSync, nodes{0})
	f("t", nodes{0, 2, 3}, nodes{2, 3}, false, FateLagging, nodes{0})
	f("t", nodes{0, 1, 2}, nodes{0, 2}, true, FateDoubtful, nodes{0, 1})
	f("t", nodes{2, 3}, nodes{2, 3}, false, FateOffline, nodes{0})
	f("__consumer_offsets", nodes{2, 3}, nodes{2, 3}, false, FateEmptied, nodes{0})
}

func TestRecoveryPlacesNothingOnADedicatedController(t *testing.T) {
	c := newCluster(t, 3)
	id := c.topic("t", []model.NodeID{2}).ID
	controller := *c.image.Brokers.ByID(0)
	controller.Endpoints, controller.ClusterAddress, controller.Epoch = nil, "c0:9093", model.BrokerEpoch(c.image.Index)
	c.store(&meta.RegisterBrokerRecord{Broker: controller})
	survivors := map[model.NodeID]Survivor{0: {Directory: controller.Directory}}
	if _, _, err := (Recovery{Survivors: survivors, Index: 1 << 40}).Apply(c.image); err == nil {
		t.Error("a controller alone has been recovered")
	}
	survivors[1] = Survivor{Directory: c.image.Brokers.ByID(1).Directory}
	image, _, err := Recovery{Survivors: survivors, Index: 1 << 40}.Apply(c.image)
	require.NoError(t, err)
	if got := image.Topics.ByID(id).Partitions[0].Replicas; !slices.Equal(got, []model.NodeID{1}) {
		t.Errorf("the replicas are %v", got)
	}
}

// Version 32 cannot hold the record by which other survivors know that they have to set their newest records aside.
func TestARecoveryMigratesOldMetadata(t *testing.T) {
	c := newCluster(t, 3)
	c.create(topicOf("t", 1, 3))
	old := *c.image
	old.Version = meta.Version4
	image, _, err := Recovery{Survivors: map[model.NodeID]Survivor{0: {Directory: old.Brokers.ByID(0).Directory}}, Index: 1 << 40}.Apply(&old)
	if err != nil || image.Version != meta.Required || len(image.Topics.ByName("t").Unclean) == 0 {
		t.Errorf("got %+v, %v", image, err)
	}
}
