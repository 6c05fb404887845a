package nodetest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// rolesCluster is nodes with the files that Kafka's have, for any roles.
type rolesCluster struct {
	t            *testing.T
	binary, root string
	voters       string
	variables    []string
	command      []string // of chronik-server; nil runs the node
	// By node id.
	clientAddr, clusterAddr [7]string
	nodes                   [7]*brokertest.Process
}

func newRolesCluster(t *testing.T, voters ...int) *rolesCluster {
	t.Helper()
	c := &rolesCluster{t: t, binary: brokertest.Build(t), root: t.TempDir()}
	for id := range c.nodes {
		c.clientAddr[id], c.clusterAddr[id] = "127.0.0.1:"+brokertest.FreePort(t), "127.0.0.1:"+brokertest.FreePort(t)
	}
	for _, id := range voters {
		c.voters += fmt.Sprintf("%d@%s,", id, c.clusterAddr[id])
	}
	return c
}

func (c *rolesCluster) dir(id int) string { return filepath.Join(c.root, fmt.Sprint(id)) }

// launch starts a node with the listeners of its roles. Later settings replace earlier ones.
func (c *rolesCluster) launch(id int, roles string, settings ...string) *brokertest.Process {
	c.t.Helper()
	clients, controllers := "PLAINTEXT://"+c.clientAddr[id], "CONTROLLER://"+c.clusterAddr[id]
	listeners := map[string]string{"broker": clients + "\nraft.addr=" + c.clusterAddr[id], "controller": controllers,
		"broker,controller": clients + "," + controllers}
	file := fmt.Sprintf("process.roles=%s\nnode.id=%d\ncontroller.quorum.voters=%s\ncontroller.listener.names=CONTROLLER\nlog.dirs=%s\n"+
		"listeners=%s\noffsets.topic.num.partitions=1\n", roles, id, strings.TrimSuffix(c.voters, ","), c.dir(id), listeners[roles])
	args := []string{"--config", writeProperties(c.t, file), "--admin-addr", "none", "--log-format", "text", "-o", brokertest.LongSessionTimeout}
	for _, s := range settings {
		args = append(args, "-o", s)
	}
	c.nodes[id] = brokertest.Launch(c.t, "env", slices.Concat(c.variables, []string{c.binary}, c.command, args)...)
	return c.nodes[id]
}

func (c *rolesCluster) awaitReady(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.nodes[id].AwaitReady()
	}
}

// expectBrokers waits until a node lists these brokers. It must name one of them as the controller.
func (c *rolesCluster) expectBrokers(at int, want ...int32) {
	c.t.Helper()
	client := brokertest.Client(c.t, c.clientAddr[at])
	require.Eventually(c.t, func() error {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(brokertest.Context(c.t), client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		var got []int32
		for _, b := range m.Brokers {
			got = append(got, b.NodeID)
		}
		if !slices.Equal(got, want) || !slices.Contains(want, m.ControllerID) {
			return fmt.Errorf("the brokers are %v with the controller %d, want %v", got, m.ControllerID, want)
		}
		return nil
	})
}

func (c *rolesCluster) expectRecords(at int, want ...string) {
	c.t.Helper()
	got := brokertest.Client(c.t, c.clientAddr[at], kgo.ConsumeTopics("orders")).ReadSorted(len(want))
	if !slices.Equal(got, want) {
		c.t.Errorf("read %q, want %q", got, want)
	}
}

func expectRefusal(t *testing.T, p *brokertest.Process, text string) {
	t.Helper()
	if err := p.Ended(brokertest.Context(t)); err == nil || !strings.Contains(p.Log(), text) {
		t.Errorf("ended with %v, and not with %q:\n%s", err, text, p.Log())
	}
}

func TestDedicatedControllersVoteAndHoldNothing(t *testing.T) {
	t.Parallel()
	c := newRolesCluster(t, 1, 2, 3)
	for id := 1; id <= 3; id++ {
		c.launch(id, "controller")
		c.launch(id+3, "broker")
	}
	c.awaitReady(1, 2, 3, 4, 5, 6)
	c.expectBrokers(4, 4, 5, 6)
	client := brokertest.Client(t, c.clientAddr[4])
	client.CreateTopic("orders", 6, -1)
	client.Write("orders", "a")
	admin := kadm.NewClient(client.Client)
	topics, err := admin.ListTopics(brokertest.Context(t), "orders")
	require.NoError(t, err)
	for _, p := range topics["orders"].Partitions {
		if !slices.Equal(slices.Sorted(slices.Values(p.Replicas)), []int32{4, 5, 6}) {
			t.Errorf("partition %d is on %v", p.Partition, p.Replicas)
		}
	}
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("orders", 0, []int32{1, 4, 5})
	if moved, err := admin.AlterPartitionAssignments(brokertest.Context(t), move); err != nil || moved.Error() == nil {
		t.Errorf("a move to a controller: %v, %v", moved, err)
	}
	if _, err := admin.CreateTopic(brokertest.Context(t), 1, 4, nil, "four"); err == nil {
		t.Error("three brokers hold four replicas")
	}

	c.nodes[1].Kill() // the first active controller
	c.nodes[6].Kill()
	c.expectBrokers(4, 4, 5)
	brokertest.Client(t, c.clientAddr[4]).Write("orders", "b")
	c.expectRecords(5, "a", "b")

	expectRefusal(t, c.launch(6, "controller"), "cannot be a dedicated controller, since it has replicas of 6 partitions")
}

// The commands for mirrors run on the active controller, which no client reaches here.
func TestAMirrorIsRunByADedicatedController(t *testing.T) {
	t.Parallel()
	source := brokertest.Start(t, t.TempDir())
	source.Client().CreateTopic("orders", 1, 1)
	source.Client().Write("orders", "a")
	c := newRolesCluster(t, 1)
	c.launch(1, "controller")
	c.launch(2, "broker").AwaitReady()
	jobs, ctx := brokertest.Mirrors(t, c.clientAddr[2]), brokertest.Context(t)
	_, err := jobs.Create(ctx, "old", mirrorjob.Create{Spec: model.MirrorSpec{Source: []string{source.Addr}}}, nil)
	require.NoError(t, err)
	c.expectRecords(2, "a")
	if _, err := jobs.Status(ctx, "other"); !errors.Is(err, mirrors.ErrNoMirror) {
		t.Errorf("a mirror that does not exist: %v", err)
	}
	_, err = jobs.Promote(ctx, "old", mirrorjob.Promote{})
	require.NoError(t, err)
	brokertest.Client(t, c.clientAddr[2]).Write("orders", "b")
	c.expectRecords(2, "a", "b")
}

func TestABrokerRefusesTheRoleOfAControllerAndKeepsItsPartitions(t *testing.T) {
	t.Parallel()
	c := newRolesCluster(t, 1, 2)
	c.launch(1, "broker,controller")
	c.launch(2, "broker,controller", "process.roles=controller")
	c.awaitReady(1, 2)
	c.expectBrokers(2, 1) // a new node takes the role, although it has a listener
	brokertest.Client(t, c.clientAddr[1]).CreateTopic("orders", 1, -1)
	brokertest.Client(t, c.clientAddr[1]).Write("orders", "a")
	c.nodes[1].Kill()
	c.launch(1, "broker,controller", "process.roles=controller").Await("this node has been a broker")
	c.nodes[1].Kill()
	c.launch(1, "broker,controller").AwaitReady()
	c.expectRecords(2, "a")
}

func TestABrokerJoinsASingleNodeThatIsItsOwnVoter(t *testing.T) {
	t.Parallel()
	c := newRolesCluster(t, 1)
	c.launch(1, "broker,controller").AwaitReady()
	client := brokertest.Client(t, c.clientAddr[1])
	client.CreateTopic("orders", 1, 1)
	client.Write("orders", "a")
	if strings.Contains(c.nodes[1].Log(), "Active controller") {
		t.Error("a node that is alone runs as a cluster")
	}
	c.launch(2, "broker").AwaitReady()
	c.expectBrokers(1, 1, 2)
	c.expectRecords(2, "a")

	c.nodes[1].Kill()
	c.nodes[2].Kill()
	c.launch(1, "broker,controller").Await("Active controller") // also while the other is down
	c.launch(2, "broker").AwaitReady()
	c.expectRecords(2, "a")

	c.nodes[1].Kill()
	c.nodes[2].Kill()
	require.NoError(t, os.RemoveAll(c.dir(1)))
	c.launch(1, "broker,controller").AwaitReady()
	c.launch(2, "broker")
	expectRefusal(t, c.nodes[1], secondCluster)
}

func TestOnlyABrokerWithTheSecretJoinsASecuredSingleNode(t *testing.T) {
	t.Parallel()
	const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	c := newRolesCluster(t, 1)
	c.launch(1, "broker,controller", authorizer).AwaitReady()
	expectRefusal(t, c.launch(2, "broker"), "the same cluster.secret=")
	c.nodes[1].Kill()
	c.launch(1, "broker,controller", authorizer, brokertest.ClusterSecret).AwaitReady()
	c.launch(2, "broker", brokertest.ClusterSecret).AwaitReady()

	c.nodes[1].Kill()
	expectRefusal(t, c.launch(1, "broker,controller", authorizer), "other brokers have joined this node")
}

func TestANodeWithoutTheSecretIsToldWhyItCannotJoin(t *testing.T) {
	t.Parallel()
	c := newRolesCluster(t, 1)
	c.launch(1, "controller", brokertest.ClusterSecret)
	c.launch(2, "broker", brokertest.ClusterSecret).AwaitReady()
	expectRefusal(t, c.launch(3, "broker"), "node 3 has no secret or certificate")
	expectRefusal(t, c.launch(3, "broker", "cluster.secret=that of another cluster"), "different secrets")
	c.launch(3, "broker", brokertest.ClusterSecret).AwaitReady()
}

// Kafka's files often give only the brokers a login. Their records must not go to a controller that admits anybody.
func TestABrokerWithASecretRefusesAnOpenController(t *testing.T) {
	t.Parallel()
	c := newRolesCluster(t, 1)
	c.launch(1, "controller")
	expectRefusal(t, c.launch(2, "broker", brokertest.ClusterSecret), "node 1 has no secret or certificate")
}

// Goal: after the loss of all controllers, the printed steps give one cluster with the old records, and controllers with their old
// files found no second one once they have met it.
func TestControllersReturnToARecoveredBroker(t *testing.T) {
	t.Parallel()
	c := newRolesCluster(t, 1, 2, 3)
	c.variables = []string{"CHRONIK_IN_IMAGE=true", "CLUSTER_ID=AAECAwQFBgcICQoLDA0ODw"}
	for id := 1; id <= 3; id++ {
		c.launch(id, "controller")
	}
	c.launch(4, "broker").AwaitReady()
	client := brokertest.Client(t, c.clientAddr[4])
	client.CreateTopic("orders", 1, -1)
	client.Write("orders", "a")
	for id := 1; id <= 4; id++ {
		c.nodes[id].Kill()
	}
	for id := 1; id <= 3; id++ {
		require.NoError(t, os.RemoveAll(c.dir(id)))
	}
	c.command = []string{"recover", "--yes"}
	recovery := c.launch(4, "broker")
	require.NoError(t, recovery.Ended(brokertest.Context(t)))
	peers := "peers=4@" + c.clusterAddr[4]
	if !strings.Contains(recovery.Log(), peers) {
		t.Errorf("the steps lack %s:\n%s", peers, recovery.Log())
	}
	c.command = nil
	c.launch(4, "broker").AwaitReady()
	c.launch(1, "controller", peers).AwaitReady()
	c.launch(2, "controller").AwaitReady() // as long as node 3 is down, it cannot have founded a cluster
	c.launch(3, "controller").AwaitReady()
	c.nodes[4].Await("learners=\"[1 2 3]\"")
	c.expectRecords(4, "a")
}

func TestTwoBrokersOfOneZooKeeperDoNotBecomeTwoClusters(t *testing.T) {
	t.Parallel()
	binary, root := brokertest.Build(t), t.TempDir()
	launch := func(id string) *brokertest.Process {
		return brokertest.Launch(t, "env", "CHRONIK_IN_IMAGE=true", "KAFKA_BROKER_ID="+id, "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181",
			"KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:"+brokertest.FreePort(t),
			binary, "--data-dir", filepath.Join(root, id), "--admin-addr", "none", "--log-format", "text")
	}
	expectRefusal(t, launch("0"), "add KAFKA_CONTROLLER_QUORUM_VOTERS=0@localhost:9192")
	launch("1").AwaitReady()
}
