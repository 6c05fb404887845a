package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// adminAt returns a client whose bootstrap server is one node.
func adminAt(t *testing.T, n *virtual.Node) *client.Cluster {
	c, err := client.New(n.Options())
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// startWithCoordinators starts a cluster that has groups and a transactional id, and in which each node leads one partition of both
// coordinators' topics.
func startWithCoordinators(t *testing.T, replicas int) *virtual.Cluster {
	cluster := virtual.StartCluster(t, brokertest.Logger(t), nil, "transaction.state.log.min.isr=1",
		"offsets.topic.num.partitions=3", fmt.Sprint("offsets.topic.replication.factor=", replicas),
		"transaction.state.log.num.partitions=3", fmt.Sprint("transaction.state.log.replication.factor=", replicas))
	c := cluster.Client(kgo.TransactionalID("id"))
	defer c.Close()
	c.EnsureTopic("t", 1, 3)
	for i := range 6 {
		require.NoError(t, c.Admin.CommitAllOffsets(t.Context(), fmt.Sprint("g", i), kadm.Offsets{"t": {0: {Topic: "t", LeaderEpoch: -1}}}))
	}
	_, _, err := c.ProducerID(t.Context())
	require.NoError(t, err)
	return cluster
}

func TestACutOffCoordinatorDoesNotAnswerWithAnEmptyList(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := startWithCoordinators(t, 3)
		node := adminAt(t, cluster.Nodes[2]).Seed()
		want := func(code int16) {
			t.Helper()
			listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(t.Context(), node)
			require.NoError(t, err)
			ids, err := kmsg.NewPtrListTransactionsRequest().RequestWith(t.Context(), node)
			require.NoError(t, err)
			if listed.ErrorCode != code || ids.ErrorCode != code || code == 0 && len(listed.Groups) == 0 {
				t.Errorf("got %+v and %+v, want the error code %d", listed, ids, code)
			}
		}
		time.Sleep(time.Second) // the coordinators load
		want(0)
		cutOff(cluster, 3, true)
		defer cutOff(cluster, 3, false)
		time.Sleep(5 * time.Second)
		want(kerr.CoordinatorLoadInProgress.Code)
	})
}

func TestOurListsFailIfACoordinatorHasNoSuccessor(t *testing.T) {
	f := func(name string, replicas int, want error) {
		virtual.Run(t, name, func(t *testing.T) {
			cluster := startWithCoordinators(t, replicas)
			cluster.Stop(3)
			time.Sleep(time.Second)
			c := adminAt(t, cluster.Nodes[0])
			listed, ofGroups := c.ListGroups(t.Context())
			_, ofTransactions := c.ListTransactions(t.Context(), nil, nil)
			_, failures := groups.Client{Cluster: c, Timeout: time.Minute}.List(t.Context(), []int32{1, 2}, groups.ListOptions{})
			for i, err := range []error{ofGroups, ofTransactions, errors.Join(failures...)} {
				if !errors.Is(err, want) {
					t.Errorf("list %d: got %v, want %v", i, err, want)
				}
			}
			if len(listed) == 0 || len(listed) == 6 != (want == nil) {
				t.Errorf("listed %v", listed.Groups())
			}
		})
	}
	f("three replicas", 3, nil)
	f("one replica", 1, kerr.CoordinatorNotAvailable)
}

// startWithOneVoter starts a cluster in which only node 1 votes, and only the other nodes have the topic t.
func startWithOneVoter(t *testing.T) *virtual.Cluster {
	cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
	c := adminAt(t, cluster.Nodes[0])
	for _, node := range []model.NodeID{3, 2} {
		require.Eventually(t, func() error { return c.RemoveVoter(t.Context(), node) })
	}
	cluster.Client().EnsureTopicOn("t", [][]int32{{2, 3}})
	return cluster
}

func describeConfigsOf(topic string) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}},
	}
}

func TestATopicIsKnownEverywhereOnceItIsCreated(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := startWithOneVoter(t)
		far := adminAt(t, cluster.Nodes[2]).Seed()
		near := cluster.Nodes[0].Client().SeedBrokers()[0]
		_, err := describeConfigsOf("t").RequestWith(t.Context(), far) // connects
		require.NoError(t, err)
		cluster.SetCut(1, 3, true) // the metadata arrives after the question
		time.AfterFunc(100*time.Millisecond, func() { cluster.SetCut(1, 3, false) })
		create := kmsg.NewPtrCreateTopicsRequest()
		create.Topics = []kmsg.CreateTopicsRequestTopic{{
			Topic: "new", NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}},
		}}
		_, err = create.RequestWith(t.Context(), near)
		require.NoError(t, err)
		if cluster.Nodes[2].Image().Topics.ByName("new") != nil {
			t.Fatal("node 3 has the topic already")
		}
		described, err := describeConfigsOf("new").RequestWith(t.Context(), far)
		require.NoError(t, err)
		require.NoError(t, kerr.ErrorForCode(described.Resources[0].ErrorCode))
	})
}

func TestAdminReadsDoNotWaitForASilentController(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := startWithOneVoter(t)
		node := adminAt(t, cluster.Nodes[1]).Seed()
		cluster.SetSilent(1, true)
		defer cluster.SetSilent(1, false)
		quorum, err := client.QuorumAt(t.Context(), node) // waits until the controller counts as silent
		if err != nil || quorum.LeaderID != -1 {
			t.Errorf("the quorum is %+v: %v", quorum, err)
		}
		for _, r := range []kmsg.Request{
			describeConfigsOf("t"), describeConfigsOf("unknown"), kmsg.NewPtrDescribeACLsRequest(), kmsg.NewPtrDescribeClusterRequest(),
			kmsg.NewPtrDescribeClientQuotasRequest(), kmsg.NewPtrDescribeUserSCRAMCredentialsRequest(), kmsg.NewPtrDescribeLogDirsRequest(),
			kmsg.NewPtrDescribeTopicPartitionsRequest(), kmsg.NewPtrListConfigResourcesRequest(), kmsg.NewPtrDescribeDelegationTokenRequest(),
			kmsg.NewPtrListPartitionReassignmentsRequest(), kmsg.NewPtrListGroupsRequest(), kmsg.NewPtrListTransactionsRequest(),
		} {
			began := time.Now()
			if _, err := node.Request(t.Context(), r); err != nil || time.Since(began) > 100*time.Millisecond {
				t.Errorf("%s: %v after %s", kmsg.NameForKey(r.Key()), err, time.Since(began))
			}
		}
	})
}

// A producer that starts during the outage looks its schema up. A leader that its replicas no longer back must not answer.
func TestTheRegistryAnswersWithoutAControllerWhileItsPartitionServes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := startWithOneVoter(t)
		registry := schemaclient.Over(adminAt(t, cluster.Nodes[1]).Seed())
		_, err := rest.Call[rest.Schema](t.Context(), registry, "POST", "/subjects/s/versions", map[string]string{"schema": `"string"`})
		require.NoError(t, err)
		admin := adminAt(t, cluster.Nodes[0])
		require.Until(t, "node 2 leads the registry", func() bool {
			_, _ = admin.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"__schemas": {0: {2, 3, 1}}})
			_, _ = admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, kadm.TopicsSet{"__schemas": {0: {}}})
			return cluster.Nodes[1].Image().Topics.ByName("__schemas").Partitions[0].Leader == 2
		})
		silence := func(node int) error {
			time.Sleep(time.Second)
			cluster.SetSilent(node, true)
			t.Cleanup(func() { cluster.SetSilent(node, false) })
			time.Sleep(5 * time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			_, err := rest.Get[rest.Schema](ctx, registry, "/subjects/s/versions/latest")
			return err
		}
		require.NoError(t, silence(1))
		if silence(3) == nil {
			t.Error("a leader that is cut off has answered")
		}
	})
}

// verdictAt judges a cluster in the time that `chronik cluster health` has, with some nodes as the bootstrap servers.
func verdictAt(t *testing.T, cluster *virtual.Cluster, seeds ...int) health.Verdict {
	t.Helper()
	const limit = 4500 * time.Millisecond
	o := cluster.Nodes[0].Options()
	o.Servers, o.Timeout = nil, 2*time.Second
	for _, id := range seeds {
		o.Servers = append(o.Servers, cluster.Nodes[id-1].Addr)
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	d, err := survey.TakeDirect(ctx, o)
	if err == nil {
		err = d.Inspect(ctx)
		d.Close()
	}
	if took := time.Since(began); took > limit {
		t.Errorf("the survey took %s", took)
	}
	if err != nil {
		return health.Unreached(err)
	}
	return health.Examine(d.State)
}

func TestHealthIsJudgedInTimeWhateverHangs(t *testing.T) {
	threeVoters := func(t *testing.T) *virtual.Cluster {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		cluster.Client().EnsureTopicOn("t", [][]int32{{2, 3, 1}})
		return cluster
	}
	f := func(name string, start func(*testing.T) *virtual.Cluster, silent []int, want health.Status, served int) {
		for _, since := range []time.Duration{0, 5 * time.Second} {
			virtual.Run(t, fmt.Sprint(name, " for ", since), func(t *testing.T) {
				cluster := start(t)
				for _, id := range silent {
					cluster.SetSilent(id, true)
					defer cluster.SetSilent(id, false)
				}
				time.Sleep(since)
				v := verdictAt(t, cluster, 1, 2, 3)
				lost := slices.ContainsFunc(v.Findings, func(f health.Finding) bool { return f.Kind == health.NoQuorum })
				if v.Status != want || lost != (want == health.Unavailable) || v.Served != served {
					t.Errorf("%s with %d partitions served: %q", v.Status, v.Served, v.Reasons())
				}
			})
		}
	}
	f("no node", threeVoters, nil, health.Healthy, 1)
	f("the first node", threeVoters, []int{1}, health.Degraded, 1)
	f("the followers", threeVoters, []int{1, 3}, health.Unavailable, 0)
	f("all nodes", threeVoters, []int{1, 2, 3}, health.Unknown, 0)
	f("the only voter", startWithOneVoter, []int{1}, health.Unavailable, 1)
	f("no node, but all are cut off from each other", func(t *testing.T) *virtual.Cluster {
		cluster := threeVoters(t)
		cutOff(cluster, 1, true)
		cutOff(cluster, 2, true)
		served := servedBy(t, cluster.Nodes[1], "t")
		require.Until(t, "the leader has stopped", func() bool { return !served() })
		return cluster
	}, nil, health.Unavailable, 0)
}

func TestABootstrapServerThatIsCutOffDoesNotMeanALostQuorum(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		cutOff(cluster, 3, true)
		defer cutOff(cluster, 3, false)
		time.Sleep(5 * time.Second)
		if v := verdictAt(t, cluster, 3); v.Status != health.Degraded {
			t.Errorf("%s: %q", v.Status, v.Reasons())
		}
	})
}
