package nodetest_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// servedBy returns a function that reports whether a node answers as the leader of a topic's first partition.
func servedBy(t *testing.T, node *virtual.Node, topic string) func() bool {
	seed := node.Client().SeedBrokers()[0]
	return func() bool {
		request := kmsg.NewPtrListOffsetsRequest()
		request.Topics = []kmsg.ListOffsetsRequestTopic{{
			Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1, CurrentLeaderEpoch: -1}},
		}}
		response, err := request.RequestWith(t.Context(), seed)
		return err == nil && kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode) == nil
	}
}

// during calls check in short intervals of virtual time.
func during(d time.Duration, check func()) {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-ticker.C {
		check()
	}
}

func TestClientsGoOnForTenMinutesWithoutAController(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		log := new(logtest.Buffer)
		cluster := virtual.StartDedicatedCluster(t, log.Logger(slog.LevelInfo), "transaction.state.log.num.partitions=1")
		client := cluster.Client(kgo.TransactionalID("payments"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
		client.EnsureTopicOn("t", [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}})
		var slowest time.Duration
		work := func(round int) {
			began := time.Now()
			require.NoError(t, client.BeginTransaction())
			client.Write("t", "a", "b", "c")
			require.NoError(t, client.EndTransaction(t.Context(), kgo.TryCommit))
			var offsets kadm.Offsets
			offsets.AddOffset("t", 0, int64(round), -1)
			require.Eventually(t, func() error { return client.Admin.CommitAllOffsets(t.Context(), "g", offsets) })
			slowest = max(slowest, time.Since(began))
		}
		register := func(schema string) error {
			_, err := rest.Call[rest.Schema](t.Context(), schemaclient.Over(client), "POST", "/subjects/s/versions", map[string]string{"schema": schema})
			return err
		}
		work(0)
		require.NoError(t, register(`"int"`))
		slowest = 0
		cluster.Controller.Stop()
		rounds := 1
		during(4*time.Second, func() { work(rounds); rounds++ })
		<-time.After(10 * time.Minute)
		work(rounds)
		require.NoError(t, register(`"int"`)) // as a serializer does that starts
		require.NoError(t, register(`"long"`))
		for _, node := range cluster.Nodes { // only one of them has given out a producer id before
			id, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(t.Context(), node.Client().SeedBrokers()[0])
			require.NoError(t, err)
			require.NoError(t, kerr.ErrorForCode(id.ErrorCode))
		}
		member := cluster.Client(kgo.ConsumeTopics("t"), kgo.ConsumerGroup("new"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		member.Read(3 * (rounds + 1))
		cluster.StartController()
		during(4*time.Second, func() { work(rounds) })
		if slowest > 300*time.Millisecond || log.Count("Leader timeout") > 0 || log.Count("controller is unreachable") != 3 {
			t.Errorf("the slowest round took %v of virtual time\n%s", slowest, log)
		}
	})
}

func TestWithoutAControllerEachPartitionNeedsAMajorityOfItsISR(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartDedicatedCluster(t, brokertest.Logger(t))
		client := cluster.Client()
		topics := map[string][]int32{"all": {1, 2, 3}, "with-2": {1, 2}, "with-3": {1, 3}, "alone": {1}}
		served := make(map[string]func() bool)
		for name, replicas := range topics {
			client.EnsureTopicOn(name, [][]int32{replicas})
			client.Write(name, "a")
			served[name] = servedBy(t, cluster.Nodes[0], name)
		}
		expect := func(situation string, want map[string]bool) {
			t.Helper()
			<-time.After(1500 * time.Millisecond)
			for name := range topics {
				if served[name]() != want[name] {
					t.Errorf("%s: %s is served: %t", situation, name, !want[name])
				}
			}
		}
		cluster.Controller.Stop()
		expect("all brokers are well", map[string]bool{"all": true, "with-2": true, "with-3": true, "alone": true})
		cluster.SetCut(1, 3, true)
		expect("node 3 is cut off", map[string]bool{"all": true, "with-2": true, "alone": true})
		client.Write("all", "b")
		cluster.SetCut(1, 2, true)
		expect("the leader is cut off from all", nil)
		cluster.SetCut(1, 2, false)
		cluster.SetCut(1, 3, false)
		require.Until(t, "the leader serves again", served["with-3"])
		cluster.Stop(2, 3)
		expect("the others have stopped", map[string]bool{"alone": true})
		time.AfterFunc(time.Second, func() {
			expect("another broker waits to register", map[string]bool{"alone": true})
			cluster.StartController()
		})
		cluster.Start(2)
	})
}

// The leader keeps its followers, and so its backing, until they learn that it is fenced.
func TestALeaderThatLosesOnlyTheControllerStopsBeforeItsSuccessorBegins(t *testing.T) {
	for offset := range 4 {
		virtual.Run(t, fmt.Sprint(offset), func(t *testing.T) {
			cluster := virtual.StartDedicatedCluster(t, brokertest.Logger(t))
			client := cluster.Client()
			client.EnsureTopicOn("t", [][]int32{{1, 2, 3}})
			client.Write("t", "a")
			old, second, third := servedBy(t, cluster.Nodes[0], "t"), servedBy(t, cluster.Nodes[1], "t"), servedBy(t, cluster.Nodes[2], "t")
			<-time.After(2*time.Second + time.Duration(offset)*100*time.Millisecond)
			cluster.SetCut(1, virtual.ControllerID, true)
			defer cluster.SetCut(1, virtual.ControllerID, false)
			cut := time.Now()
			var stopped, succeeded time.Duration
			during(4*time.Second, func() {
				if succeeded == 0 && (second() || third()) {
					succeeded = time.Since(cut)
				}
				if old() {
					stopped = time.Since(cut)
				}
			})
			if stopped < time.Second || succeeded < stopped || succeeded > stopped+100*time.Millisecond || succeeded > 2300*time.Millisecond {
				t.Errorf("in virtual time, the leader has served for %v, and its successor from %v on", stopped, succeeded)
			}
		})
	}
}

func TestASlowNetworkFencesNobodyAndKeepsItsController(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		log := new(logtest.Buffer)
		cluster := virtual.StartCluster(t, log.Logger(slog.LevelInfo), nil)
		client := cluster.Client(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.RecordRetries(0))
		client.EnsureTopic("t", 3, 3)
		client.Write("t", "a", "b", "c")
		elected := log.Count("state=Leader")
		for node := 1; node <= 3; node++ {
			cluster.SetDelay(node, 125*time.Millisecond) // half a second for a round trip between two nodes
			defer cluster.SetDelay(node, 0)
		}
		during(40*time.Second, func() {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			require.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
		})
		if log.Count("Node is down") > 0 || log.Count("state=Leader") > elected {
			t.Error(log.String())
		}
	})
}
