package tiering_test

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// Every replica removes what is copied, also the active segment of a quiet partition. The log start stays through a restart
// and a change of leader (KAFKA-15351).
func TestCopiedRecordsLeaveAllDisks(t *testing.T) {
	f := newFixture(t)
	c := brokertest.StartTieredCluster(t, f.logger(), f.store, nodeSettings()...)
	f.node = c.Nodes[0]
	f.connect(c.Client)
	f.create(1, 3, "local.retention.ms=1")
	f.produce(25)
	f.awaitEvicted()
	for _, node := range c.Nodes {
		f.await("an empty log", func() bool { return slices.Equal(f.segments(node), []int{25}) })
	}
	f.checkRecords(0)

	leader := int(f.topic().Partitions[0].Leader)
	c.Stop(leader)
	c.Start(leader)
	f.node = c.Nodes[leader-1]
	f.connect(c.Client)
	f.produce(3)
	f.awaitEvicted()
	f.checkRecords(0)
	if epochs := f.remote().Epochs; len(epochs) < 2 || epochs[0].Start != 0 || epochs[1].Start != 25 {
		t.Errorf("epochs %v", epochs)
	}
}
