package replication

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestOnlyLargeMachinesHaveSeveralStreams(t *testing.T) {
	got := []int{ShardsFor(2, 3), ShardsFor(4, 3), ShardsFor(8, 3), ShardsFor(32, 3), ShardsFor(32, 30), ShardsFor(192, 1)}
	if want := []int{1, 1, 2, 8, 1, shardsMax}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A node leads every n-th partition of a topic, and n may be a multiple of the number of shards.
func TestShardsGetEvenPartsOfALeadersPartitions(t *testing.T) {
	for count := 2; count <= shardsMax; count++ {
		for nodes := 2; nodes <= 8; nodes++ {
			parts := make([]int, count)
			for i := range 20 * count {
				parts[shardOf(topicID, model.Partition(i*nodes), count)]++
			}
			if slices.Min(parts) < 15 {
				t.Errorf("with %d nodes the shards have %v", nodes, parts)
			}
		}
	}
}

// The number of streams changes with a follower's cores, with the cluster's size, and when a leader goes back to an earlier release.
func TestRecordsAreReplicatedWhileTheNumberOfStreamsChanges(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		const partitions = 20
		c.create(partitions, 1, 2)
		var want []string
		for _, step := range []struct{ asked, open int32 }{{3, 3}, {shardsMax, shardsMax}, {4, 1}, {2, 2}, {2, 2}, {1, 1}} {
			c.disconnectDuring(2, func() {
				c.shards.Store(step.asked)
				c.unsharded.Store(step.open < step.asked)
			})
			want = append(want, fmt.Sprint(len(want)))
			for number := range model.Partition(partitions) {
				c.nodes[1].produce(number, want[len(want)-1])
				c.wantIdentical(number, want)
			}
			ends := c.nodes[1].streams.ends.Load().allLeading()
			if len(ends) != int(step.open) {
				t.Fatalf("%d streams are open after %+v", len(ends), step)
			}
			for _, f := range ends {
				f.mu.Lock()
				if len(f.mu.partitions) == 0 {
					t.Errorf("shard %v carries nothing", f.shard)
				}
				f.mu.Unlock()
			}
		}
	})
}
