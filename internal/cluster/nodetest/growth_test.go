package nodetest_test

import (
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// growingCluster is a cluster of processes that starts as one node and grows.
type growingCluster struct {
	*testing.T
	*brokertest.Processes
}

func newGrowingCluster(t *testing.T) *growingCluster {
	return &growingCluster{T: t, Processes: brokertest.NewProcesses(t, "offsets.topic.num.partitions=3")}
}

// startStandalone starts node 1 without a Raft listener.
func (g *growingCluster) startStandalone() {
	g.Helper()
	spec := g.Specs[0]
	spec.ClusterPort = 0
	g.Nodes[0] = brokertest.StartProcess(g, g.Binary, spec.ChronikArgs()...)
}

// startMember starts a node with a Raft listener and the given peers, but without --bootstrap.
func (g *growingCluster) startMember(id int, peers ...string) {
	g.Helper()
	g.Specs[id-1].Peers = peers
	g.Specs[id-1].Bootstrap = false
	g.Start(id)
}

func (g *growingCluster) servers() []string { return []string{g.Addr(1), g.Addr(2), g.Addr(3)} }

// grow starts one node, fills it, and has two others join and vote.
func grow(t *testing.T) *growingCluster {
	t.Helper()
	g := newGrowingCluster(t)
	g.startStandalone()
	one := brokertest.Client(t, g.servers()[0], kgo.AllowAutoTopicCreation()).Admin
	brokertest.Client(t, g.servers()[0], kgo.AllowAutoTopicCreation()).CreateTopic("old", 2, -1)
	brokertest.Client(t, g.servers()[0]).Write("old", "v")
	require.NoError(t, one.CommitAllOffsets(brokertest.Context(t), "readers", kadm.OffsetsFromRecords(kgo.Record{Topic: "old", Offset: 0})))
	require.NoError(t, g.Nodes[0].Interrupt(brokertest.Context(t)))
	g.startMember(1)
	cluster, err := client.Open(brokertest.Context(t), client.Options{Servers: g.servers()[:1]})
	require.NoError(t, err)
	defer cluster.Close()
	for id := 2; id <= brokertest.ClusterSize; id++ {
		g.startMember(id, g.Specs[0].AsPeer())
		require.NoError(t, cluster.AddVoter(brokertest.Context(t), model.NodeID(id)))
	}
	return g
}

func (g *growingCluster) balance(o rebalance.Options) string {
	g.Helper()
	var out strings.Builder
	o.Servers, o.Out = g.servers(), io.MultiWriter(&out, g.Output())
	require.NoError(g, rebalance.Run(brokertest.Context(g), o))
	return out.String()
}

// Goal: one node that grew to three is safe after one "balance", which says first what it is
// going to do; until then it is warned. Method: the first node dies, and everything is there.
func TestAClusterThatGrewOutlivesItsFirstNode(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	g := grow(t)
	for _, p := range g.Nodes {
		p.Await("chronik-server balance makes more partitions=")
	}
	admin := brokertest.Client(t, g.servers()[0]).Admin
	require.Until(t, "the offsets have three replicas by themselves", func() bool {
		topics, err := admin.ListTopicsWithInternal(brokertest.Context(t))
		partitions := topics["__consumer_offsets"].Partitions.Sorted()
		return err == nil && len(partitions) > 0 && !slices.ContainsFunc(partitions, func(p kadm.PartitionDetail) bool { return len(p.ISR) < 3 })
	})
	planned := g.balance(rebalance.Options{DryRun: true})
	if !strings.HasPrefix(planned, "These topics have too few replicas, and get more:") || !strings.Contains(planned, "1 -> 3") {
		t.Errorf("planned is\n%s", planned)
	}
	g.balance(rebalance.Options{})
	if again := g.balance(rebalance.Options{}); !strings.Contains(again, "Nothing is to be done") {
		t.Errorf("another run plans\n%s", again)
	}
	g.Nodes[1].Await("All partitions have several replicas")
	g.Nodes[0].Kill()

	client := brokertest.Client(t, "", kgo.SeedBrokers(g.servers()[1:]...), kgo.ConsumeTopics("old"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if read := client.PollFetches(brokertest.Context(t)); read.NumRecords() != 1 || read.Err() != nil {
		t.Errorf("%d records are left, %v", read.NumRecords(), read.Err())
	}
	if err := client.ProduceSync(brokertest.Context(t), &kgo.Record{Topic: "old", Value: []byte("w")}).FirstErr(); err != nil {
		t.Error(err)
	}
	offsets, err := client.Admin.FetchOffsets(brokertest.Context(t), "readers")
	if err != nil || len(offsets) == 0 {
		t.Errorf("the group has %v, %v", offsets, err)
	}
}

// Goal: balance keeps a replication factor of 1 that a user has chosen, unless it is asked for more, and says so.
func TestBalanceKeepsAChosenReplicationFactor(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t)
	client := c.Client()
	client.CreateTopic("scratch", 6, 1)
	for _, node := range c.Nodes { // "balance" asks any of them, and a slow one learns of the topic later
		describeAt(t, node, "scratch")
	}
	run := func(o rebalance.Options) string {
		t.Helper()
		var out strings.Builder
		o.Servers, o.Out = []string{c.Nodes[0].Addr}, &out
		require.NoError(t, rebalance.Run(brokertest.Context(t), o))
		return out.String()
	}
	copies := func() int { return len(describeAt(t, c.Nodes[0], "scratch")[0].isr) }
	before := copies()
	if out := run(rebalance.Options{}); !strings.Contains(out,
		"Note: topics that keep a low replication factor, by choice or by the settings: scratch;") || copies() != before {
		t.Errorf("it says\n%s", out)
	}
	if out := run(rebalance.Options{ReplicationFactor: 3}); !strings.Contains(out, "1 -> 3") || copies() <= before {
		t.Errorf("asked for three copies, it says\n%s", out)
	}
}

// Goal: both nodes of a cluster of two warn that neither may fail, and a producer is told why it is refused while one
// is down.
func TestAClusterOfTwoSaysWhatItCannotDo(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	g := newGrowingCluster(t)
	cluster.Connect(g.Specs[:2])
	g.Launch(1, 2)
	for _, p := range g.Nodes[:2] {
		p.Await("A cluster of two nodes cannot lose one")
	}
	topics := []string{"a", "b"} // the leader of one of them has to change
	if _, err := brokertest.Client(t, g.servers()[0]).Admin.CreateTopics(brokertest.Context(t), 1, -1, nil, topics...); err != nil {
		t.Fatal(err)
	}
	require.NoError(t, g.Nodes[1].Interrupt(brokertest.Context(t)))
	g.Nodes[0].Await("The active controller is unreachable")
	for _, topic := range topics {
		answer := brokertest.ProduceTo((&brokertest.Broker{Addr: g.servers()[0]}).Raw(t), topic, brokertest.GoodBatch(record.CodecNone, []byte("v")))
		if answer.ErrorCode != kerr.NotEnoughReplicas.Code || answer.ErrorMessage == nil ||
			!strings.Contains(*answer.ErrorMessage, "1 of 2 in-sync replicas is there") ||
			!strings.Contains(*answer.ErrorMessage, "a cluster of two nodes") {
			t.Errorf("%s: %+v", topic, answer)
		}
	}
}

// The only voter has nobody to hand the quorum to. Waiting for that would hold up each stop for three seconds.
func TestTheOnlyVoterWaitsForNoSuccessor(t *testing.T) {
	t.Parallel()
	var log logtest.Buffer
	c := brokertest.StartCluster(t, log.Logger(slog.LevelInfo), []int{1, 2, 3})
	r := changingCluster{client: c.Client()}
	require.NoError(t, r.remove(brokertest.Context(t), 2))
	require.NoError(t, r.remove(brokertest.Context(t), 3))
	c.Stop(2, 3)
	log.Take()
	c.Stop(1)
	if log.Has("No other voter") || !log.Has("Handed leadership over") {
		t.Error(log.String())
	}
}
