package nodetest_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// No consumer reads until both replicas are whole again, so only the background check can have found the damage.
func TestTheBackgroundCheckRepairsAFollowerAndALeader(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3}, "log.scrub.interval.ms=50")
	c.Client().CreateTopicOn("t", [][]int32{{1, 2, 3}})
	c.Client().Write("t", testclient.Numbers(30)...)
	for _, node := range []*brokertest.Broker{c.Nodes[1], c.Nodes[0]} {
		flipFirstBatch(t, node)
		require.Until(t, "the segment is set aside, and the replica is in sync", func() bool {
			aside, _ := filepath.Glob(filepath.Join(node.Dir, "t-0.*-damaged", "*.log"))
			p := node.Image().Topics.ByName("t").Partitions[0]
			return len(aside) == 1 && len(p.ISR) == brokertest.ClusterSize && len(p.Lost) == 0
		})
	}
	wantThirtyOnEach(t, c)
}

// Whichever is found first, it may ask the other first.
func TestOneWholeReplicaRepairsTwoDamagedOnes(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3}, "log.scrub.interval.ms=50")
	c.Client().CreateTopicOn("t", [][]int32{{1, 2, 3}})
	c.Client().Write("t", testclient.Numbers(30)...)
	flipFirstBatch(t, c.Nodes[0])
	flipFirstBatch(t, c.Nodes[1])
	require.Until(t, "both are set aside, and in sync again", func() bool {
		first, _ := filepath.Glob(filepath.Join(c.Nodes[0].Dir, "t-0.*-damaged", "*.log"))
		second, _ := filepath.Glob(filepath.Join(c.Nodes[1].Dir, "t-0.*-damaged", "*.log"))
		return len(first) > 0 && len(second) > 0 && !slices.ContainsFunc(c.Nodes[:], func(node *brokertest.Broker) bool {
			p := node.Image().Topics.ByName("t").Partitions[0]
			return len(p.ISR) < brokertest.ClusterSize || len(p.Lost) > 0
		})
	})
	wantThirtyOnEach(t, c)
}

func flipFirstBatch(t *testing.T, node *brokertest.Broker) {
	t.Helper()
	require.Until(t, "the replica has the records", func() bool { return brokertest.RecordsInSegments(t, node.Dir) == 30 })
	f, err := os.OpenFile(filepath.Join(node.Dir, "t-0", "00000000000000000000.log"), os.O_RDWR, 0)
	require.NoError(t, err)
	var one [1]byte
	_, err = f.ReadAt(one[:], record.HeaderSize)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte{one[0] ^ 1}, record.HeaderSize)
	require.NoError(t, err)
	require.NoError(t, f.Close())
}

func wantThirtyOnEach(t *testing.T, c *brokertest.Cluster) {
	t.Helper()
	c.Stop(1, 2, 3)
	for _, node := range c.Nodes {
		if records := brokertest.RecordsInSegments(t, node.Dir); records != 30 {
			t.Errorf("%s has %d of 30 records", node.Dir, records)
		}
	}
}
