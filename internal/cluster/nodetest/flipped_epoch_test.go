package nodetest_test

import (
	"encoding/binary"
	"log/slog"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// killAll ends the nodes, and leaves their disks as they were just before.
func killAll(c *virtual.Cluster) {
	var disks []vfs.FS
	for _, n := range c.Nodes {
		disks = append(disks, n.Disk.(*vfs.Mem).Clone())
	}
	c.Stop(1, 2, 3)
	for i, n := range c.Nodes {
		n.Disk = disks[i]
	}
}

// flipLastEpoch flips bits in the leader epoch of the last batch of t-0.
func flipLastEpoch(t *testing.T, disk vfs.FS, bits uint32) {
	data, err := vfs.ReadFile(disk, segmentAt(0), 1<<30)
	require.NoError(t, err)
	var last record.Batch
	for b, rest, err := record.Split(data); err == nil; b, rest, err = record.Split(rest) {
		last = b
	}
	const epochAt = 12
	binary.BigEndian.PutUint32(last[epochAt:], uint32(last.LeaderEpoch())^bits)
	require.NoError(t, vfs.WriteFileAtomically(disk, segmentAt(0), data))
}

// A batch's CRC does not cover its leader epoch. After a crash only the batch itself has that, if it is above the recovery point and no
// longer in the journal. A replica that believed a wrong epoch would take the sound ones for leaders that have lost its record.
func TestAFlippedLeaderEpochCostsOnlyItsOwnReplica(t *testing.T) {
	// The batch has epoch 2, after one of epoch 0. Its partition reaches epoch 4, and node 1 wins an election among equal logs.
	f := func(name string, node int, bits uint32, remove ...string) {
		virtual.Run(t, name, func(t *testing.T) {
			logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
			c := &segmented{Cluster: virtual.StartCluster(t, logger, nil), t: t}
			c.Client().EnsureTopicOn("t", [][]int32{{1, 2, 3}})
			write := func() {
				c.client = c.Client(testclient.Prompt()...)
				c.write(1)
			}
			for range 2 {
				write()
				killAll(c.Cluster)
				c.Start(1, 2, 3)
				time.Sleep(time.Second) // the nodes note how far the partition is committed
			}
			killAll(c.Cluster)
			flipLastEpoch(t, c.Nodes[node-1].Disk, bits)
			removeMatching(t, c.Nodes[node-1].Disk, remove...)
			c.Start(1, 2, 3)
			write()
			c.awaitWhole(1, 2, 3)
		})
	}
	f("later, on the leader", 1, 1)
	f("earlier, on a follower", 2, 2)
	f("beyond the partition's, on a follower", 2, 1<<23)
	f("beyond the partition's, and not known to be committed", 1, 1<<23, virtual.Dir+"/replica-checkpoint")
}

// A replica that has left the ISR follows its leader, whatever that cuts. It must not report the record with the wrong epoch as a lost one.
func TestAFlippedLeaderEpochOutsideTheISRIsNoLossOfRecords(t *testing.T) {
	f := func(name string, bits uint32) {
		virtual.Run(t, name, func(t *testing.T) {
			logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
			c := &segmented{Cluster: virtual.StartCluster(t, logger, nil), t: t}
			c.Client().EnsureTopicOn("t", [][]int32{{1, 2, 3}})
			for range 2 {
				c.client = c.Client(testclient.Prompt()...)
				c.write(1)
				killAll(c.Cluster)
				c.Start(1, 2, 3)
				time.Sleep(time.Second) // the nodes note how far the partition is committed
			}
			killed := c.Nodes[2].Disk.(*vfs.Mem).Clone()
			c.Stop(3)
			require.Until(t, "node 3 has left the ISR", func() bool { return !c.Nodes[0].Image().Topics.ByName("t").Partitions[0].Trusts(3) })
			flipLastEpoch(t, killed, bits)
			c.Nodes[2].Disk = killed
			c.Start(3)
			require.Until(t, "node 3 is in the ISR", func() bool { return c.Nodes[0].Image().Topics.ByName("t").Partitions[0].Trusts(3) })
			c.awaitWhole(1, 2, 3)
			if damaged := virtual.Glob(killed, virtual.Dir+"/t-0.*-damaged"); len(damaged) > 0 != (bits != 0) {
				t.Errorf("set aside as damaged: %q", damaged)
			}
		})
	}
	f("sound", 0)
	f("later", 1)
	f("earlier", 2)
	f("beyond the partition's", 1<<20)
}
