package nodetest_test

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// handoverCluster has the topic "t" on two nodes, of which neither is the controller, and a producer with acks=1.
type handoverCluster struct {
	*virtual.Cluster
	t                            *testing.T
	admin                        *kadm.Client
	leader, follower, controller int
	// finish stops the producer, and returns the values that were acknowledged.
	finish func() map[string]bool
}

func startHandoverCluster(t *testing.T) *handoverCluster {
	c := &handoverCluster{Cluster: virtual.StartCluster(t, new(logtest.Buffer).Logger(slog.LevelWarn), nil), t: t}
	client := c.Client()
	c.admin = client.Admin
	describe := kmsg.NewPtrDescribeQuorumRequest()
	describe.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	quorum, err := describe.RequestWith(t.Context(), client)
	require.NoError(t, err)
	c.controller = int(quorum.Topics[0].Partitions[0].LeaderID)
	c.leader, c.follower = c.controller%3+1, (c.controller+1)%3+1
	client.CreateTopicOn("t", [][]int32{{int32(c.leader), int32(c.follower)}}, "min.insync.replicas=2")

	producer := c.Client(testclient.Prompt(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())...)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan map[string]bool, 1)
	go func() {
		acknowledged := map[string]bool{}
		for i := 0; ctx.Err() == nil; i++ {
			if r, err := producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte(strconv.Itoa(i))}).First(); err == nil {
				acknowledged[string(r.Value)] = true
			}
			time.Sleep(20 * time.Millisecond)
		}
		done <- acknowledged
	}()
	c.finish = func() map[string]bool { cancel(); return <-done }
	time.Sleep(500 * time.Millisecond)
	return c
}

// fallBehind keeps records from the follower for a while, and returns when it lacks some.
func (c *handoverCluster) fallBehind(during time.Duration) {
	c.SetCut(c.leader, c.follower, true)
	time.AfterFunc(during, func() { c.SetCut(c.leader, c.follower, false) })
	time.Sleep(200 * time.Millisecond)
}

func (c *handoverCluster) partition() *meta.Partition {
	return &c.Nodes[c.controller-1].Image().Topics.ByName("t").Partitions[0]
}

func (c *handoverCluster) wantLeader(node int) {
	c.t.Helper()
	if p := c.partition(); p.Leader != model.NodeID(node) {
		c.t.Fatalf("%+v, want leader %d", p, node)
	}
}

func (c *handoverCluster) reassign(to ...int32) {
	var request kadm.AlterPartitionAssignmentsReq
	request.Assign("t", 0, to)
	_, err := c.admin.AlterPartitionAssignments(c.t.Context(), request)
	require.NoError(c.t, err)
}

// wantNothingLost reads the topic until it has found every acknowledged record.
func (c *handoverCluster) wantNothingLost() {
	c.t.Helper()
	time.Sleep(time.Second)
	missing := c.finish()
	if len(missing) < 20 {
		c.t.Fatalf("only %d records were acknowledged", len(missing))
	}
	consumer := c.Client(kgo.ConsumeTopics("t"))
	consumer.Timeout = 20 * time.Second
	consumer.ReadUntil(func() bool { return len(missing) == 0 }, func(r *kgo.Record) { delete(missing, string(r.Value)) })
}

func TestPlannedWorkKeepsWhatAcksOneHasAcknowledged(t *testing.T) {
	virtual.Run(t, "the leader stops", func(t *testing.T) {
		c := startHandoverCluster(t)
		c.fallBehind(time.Second)
		c.Stop(c.leader)
		c.wantLeader(c.follower)
		c.Start(c.leader)
		c.wantNothingLost()
	})
	virtual.Run(t, "the leader stops, and its follower never catches up", func(t *testing.T) {
		c := startHandoverCluster(t)
		c.fallBehind(10 * time.Second)
		began := time.Now()
		c.Stop(c.leader)
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("the stop took %s", took)
		}
		time.Sleep(10 * time.Second)
		c.wantLeader(int(model.NoNode))
		c.Start(c.leader)
		c.wantNothingLost()
	})
	virtual.Run(t, "the follower returns, and the leader stops at once", func(t *testing.T) {
		c := startHandoverCluster(t)
		c.Stop(c.follower)
		time.Sleep(500 * time.Millisecond)
		c.fallBehind(10 * time.Second)
		c.Start(c.follower)
		if p := c.partition(); slices.Contains(p.ISR, model.NodeID(c.follower)) {
			t.Errorf("the follower is in sync without the records: %+v", p)
		}
		c.Stop(c.leader)
		c.Start(c.leader)
		c.wantNothingLost()
	})
	virtual.Run(t, "all stop, and the leader starts last", func(t *testing.T) {
		c := startHandoverCluster(t)
		c.fallBehind(10 * time.Second)
		c.Stop(1, 2, 3)
		c.Start(c.follower, c.controller)
		time.Sleep(10 * time.Second)
		c.Start(c.leader)
		c.wantNothingLost()
	})
	virtual.Run(t, "the follower is preferred", func(t *testing.T) {
		c := startHandoverCluster(t)
		c.reassign(int32(c.follower), int32(c.leader))
		c.fallBehind(time.Second)
		results, err := c.admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{"t": {0: {}}})
		require.NoError(t, err)
		require.NoError(t, results["t"][0].Err)
		time.Sleep(100 * time.Millisecond)
		c.wantLeader(c.follower)
		c.wantNothingLost()
	})
	virtual.Run(t, "the leader's replica is removed", func(t *testing.T) {
		c := startHandoverCluster(t)
		c.fallBehind(time.Second)
		c.reassign(int32(c.follower))
		time.Sleep(2 * time.Second)
		c.wantLeader(c.follower)
		c.wantNothingLost()
	})
}
