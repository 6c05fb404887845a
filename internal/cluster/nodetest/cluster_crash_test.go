package nodetest_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: what a cluster has acknowledged with acks=-1 survives kill -9 of any node, and
// of all of them, in order and once, and all nodes serve the same. Method: one
// idempotent producer writes numbers to three partitions without pause while, at random
// moments, leaders are killed, stopped in order, and killed with another node, and
// started again; in the end all are killed at once. Then everything is read back through
// each node alone.
func TestCrashOfLeadersKeepsEveryAcknowledgedRecordOnceAndInOrder(t *testing.T) {
	t.Parallel()
	rng := crashRandom(t, 1)
	c := brokertest.NewProcesses(t, "num.partitions=3", "log.segment.bytes=1048576")
	c.Start(1, 2, 3)
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(*crashRounds)*20*time.Second+time.Minute)
	defer cancel()

	load := startCrashLoad(ctx, c.Client(crashLoadOptions()...))
	admin := c.Client().Admin
	load.awaitAcks(ctx, t, 500) // the topic is there
	for round := range *crashRounds {
		leader := brokertest.LeaderOf(ctx, t, admin, "crash", int32(round%crashPartitions))
		down := []int{leader}
		switch round % 3 {
		case 0:
			c.Kill(leader)
		case 1:
			if err := c.Nodes[leader-1].Interrupt(ctx); err != nil {
				t.Errorf("stop node %d: %v", leader, err)
			}
		case 2: // and nobody is left to acknowledge
			down = append(down, leader%brokertest.ClusterSize+1)
			c.Kill(down...)
		}
		if len(down) == 1 {
			load.awaitAcks(ctx, t, 200+rng.IntN(3000)) // by those that are left
		}
		c.Start(down...)
		load.awaitAcks(ctx, t, rng.IntN(1000))
	}
	c.Kill(1, 2, 3)
	c.Start(1, 2, 3)
	load.awaitAcks(ctx, t, 500)
	acked := load.finish(ctx, t)
	for id := range brokertest.ClusterSize {
		readBackCrashed(ctx, t, c.Addr(id+1), acked)
	}
	for id, p := range c.Nodes {
		if err := p.Interrupt(ctx); err != nil {
			t.Errorf("stop node %d: %v", id+1, err)
		}
	}
	c.ExpectNoErrors(t)
}

// A group's offsets are committed by the quorum of their partition: they outlive their
// coordinator.
func TestCommittedOffsetsOutliveTheirCoordinator(t *testing.T) {
	t.Parallel()
	c := brokertest.NewProcesses(t, "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0")
	c.Start(1, 2, 3)
	ctx := brokertest.Context(t)
	client := c.Client()
	client.EnsureTopic("t", 3, brokertest.ClusterSize)
	c.Client(kgo.DefaultProduceTopic("t")).SendCopies(30, kgo.Record{Value: []byte("value")})
	// A member that has read and committed, one group for each partition of the offsets.
	groups := []string{"group-a", "group-b", "group-c", "group-d"}
	for _, group := range groups {
		member := c.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		member.ReadValues(30)
		require.NoError(t, member.CommitUncommittedOffsets(ctx))
		member.Close()
	}
	committed := func() {
		t.Helper()
		for _, group := range groups {
			offsets, err := fetchOffsets(ctx, c, group)
			for err != nil && ctx.Err() == nil { // another is just being elected
				offsets, err = fetchOffsets(ctx, c, group)
			}
			require.NoError(t, err)
			var sum int64
			offsets.Each(func(o kadm.OffsetResponse) { sum += o.At })
			if sum != 30 {
				t.Errorf("%s has committed %d records of 30", group, sum)
			}
		}
	}
	committed()
	coordinator := client.Admin.FindGroupCoordinators(ctx, groups[0])[groups[0]]
	if coordinator.Err != nil {
		t.Fatal(coordinator.Err)
	}
	first := int(coordinator.NodeID)
	c.Kill(first)
	committed()
	c.Start(first)
	c.Kill(first%brokertest.ClusterSize + 1) // what the first has, or the third, counts
	committed()
	c.ExpectNoErrors(t)
}

// fetchOffsets fetches a group's offsets with a new client, which has no coordinator cached.
func fetchOffsets(ctx context.Context, c *brokertest.Processes, group string) (kadm.OffsetResponses, error) {
	client, err := kgo.NewClient(brokertest.ClientOptions("", kgo.SeedBrokers(c.Addr(1), c.Addr(2), c.Addr(3)))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return kadm.NewClient(client).FetchOffsets(ctx, group)
}
