package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// membership runs checks in which nodes join and leave a cluster of three.
type membership struct{ *reassignments }

// RunMembership adds and removes voters, and unregisters nodes, with Kafka's tools.
func RunMembership(s *harness.Suite) {
	s.OnOwnNodes(nil, func(own *harness.OwnCluster) {
		n := &membership{&reassignments{own}}
		var fourth *cluster.Node
		own.Check("a fourth node joins by any member's address", func(c *harness.Check) {
			fourth = n.joins(c, 4, filepath.Join(own.Dir, "node4"))
		})
		if fourth == nil || !fourth.Running() {
			return
		}
		defer fourth.Kill() //nolint:errcheck // it has left, where all went well
		own.Check("metadata-quorum: add-controller", func(c *harness.Check) { n.addVoter(c, fourth) })
		own.Check("cluster unregister: refused while there are partitions and a vote", n.refusesUnregister)
		own.Check("metadata-quorum: remove-controller of the leader, and back", n.removesLeader)
		own.Check("cluster unregister: once nothing is left", func(c *harness.Check) { n.leaves(c, fourth) })
		own.Check("a node whose disk is lost comes back under its id", n.replaced)
	})
}

// joins starts a node with an empty directory, and waits until it serves clients.
func (n *membership) joins(c *harness.Check, id int, dir string) *cluster.Node {
	member := n.Node(id%cluster.Size + 1)
	node, err := n.Join(c.Options.Server, id, dir, member)
	c.NoError(err)
	c.NoError(node.Start())
	c.NoError(node.AwaitListening(c.Ctx))
	c.Eventually(func() error { return n.hasRole(c, id, "Observer") })
	c.Eventually(func() error { // its port is bound before it serves
		out := c.Kafka("cluster", "list-endpoints")
		return harness.ErrorUnless(regexp.MustCompile(fmt.Sprintf(`(?m)^%d\s+\S+\s+\d+\s+\S+\s+unfenced\s+broker\s*$`,
			id)).MatchString(out),
			"broker %d does not serve:\n%s", id, out)
	})
	return node
}

// hasRole returns an error unless a node has one of the roles in the metadata quorum.
func (n *membership) hasRole(c *harness.Check, id int, roles ...string) error {
	out := c.Kafka("metadata-quorum", "describe", "--replication")
	found := regexp.MustCompile(fmt.Sprintf(`(?m)^%d\s+\S{22}\s.*\s(%s)\s*$`, id, strings.Join(roles, "|"))).MatchString(out)
	return harness.ErrorUnless(found, "node %d is not %v:\n%s", id, roles, out)
}

// addVoter makes a node a voter. The tool reads the node's properties, for its directory id and its controller listener.
func (n *membership) addVoter(c *harness.Check, node *cluster.Node) {
	properties := n.file(c, "controller.properties", fmt.Sprintf(
		"process.roles=broker,controller\nnode.id=%d\nlog.dirs=%s\nlisteners=PLAINTEXT://%s,CONTROLLER://%s\n"+
			"controller.listener.names=CONTROLLER\ninter.broker.listener.name=PLAINTEXT\nlistener.security.protocol.map="+
			"CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"+
			"controller.quorum.bootstrap.servers=%s\n", node.ID, node.DataDir, node.Addr, node.ClusterAddr, node.ClusterAddr))
	out := c.Kafka("metadata-quorum", "--command-config", properties, "add-controller")
	c.Matches(out, `^Added controller 4 with directory id \S{22} and endpoints`)
	c.Eventually(func() error { return n.hasRole(c, 4, "Follower", "Leader") })
}

// refusesUnregister checks that a voter, or a node with replicas, cannot be unregistered.
func (n *membership) refusesUnregister(c *harness.Check) {
	c.Matches(c.KafkaFails("cluster", "unregister", "--id", "4"), `node 4 is a voter of the metadata quorum; take its vote first`)
	n.removeVoter(c, 4)
	topic := c.Topic("stays")
	c.CreateTopic(topic, "--replica-assignment", "4:1:2")
	c.Matches(c.KafkaFails("cluster", "unregister", "--id", "4"), `broker 4 has replicas of 1 partitions, `+topic+`-0 among them`)
	file := n.assignment(c, topic, [][]int{{1, 2, 3}})
	n.execute(c, file)
	n.awaitVerified(c, topic, file, 1)
}

// removeVoter removes a node from the voters.
func (n *membership) removeVoter(c *harness.Check, id int) {
	directory := n.directory(c, id)
	out := c.Kafka("metadata-quorum", "remove-controller", "--controller-id", strconv.Itoa(id), "--controller-directory-id", directory)
	c.Matches(out, fmt.Sprintf(`^Removed +KRaft controller %d with directory id %s`, id, regexp.QuoteMeta(directory)))
	c.Eventually(func() error { return n.hasRole(c, id, "Observer") })
}

// directory is the id of a node's data directory, as the tool shows it.
func (n *membership) directory(c *harness.Check, id int) string {
	out := c.Kafka("metadata-quorum", "describe", "--replication")
	found := regexp.MustCompile(fmt.Sprintf(`(?m)^%d\s+(\S{22})\s`, id)).FindStringSubmatch(out)
	if found == nil {
		c.Failf("node %d is not in the quorum:\n%s", id, out)
	}
	return found[1]
}

// removesLeader removes the Raft leader from the voters, and adds it again with chronik-server quorum.
func (n *membership) removesLeader(c *harness.Check) {
	leader, err := n.View.AwaitController(c.Ctx, 1, 2, 3)
	c.NoError(err)
	topic := c.Topic("led")
	n.createAssigned(c, topic, 1, 2, 3) // and none on the fourth
	n.removeVoter(c, leader)
	c.Produce(topic, checks.Text(checks.Numbers(1, 10)))
	c.Matches(n.quorumCommand(c, "add-controller", "--controller-id", strconv.Itoa(leader)), fmt.Sprintf(`^Node %d votes\.$`, leader))
	c.Eventually(func() error { return n.hasRole(c, leader, "Follower", "Leader") })
	c.Matches(n.quorumCommand(c, "describe"), `^NODE\s+ROLE\s+LOG END\s+LAG\s+DIRECTORY$`, `^4\s+non-voter\s+\d+\s+\d+\s+\S{22}$`)
}

// quorumCommand runs chronik-server quorum.
func (n *membership) quorumCommand(c *harness.Check, args ...string) string {
	line := []string{c.Options.Server, "quorum"}
	return c.Exec(command.Line{Name: "chronik-server quorum",
		Args: slices.Concat(line, args, []string{"--bootstrap-servers", c.Broker.Addr})})
}

// leaves unregisters a node, which must then exit.
func (n *membership) leaves(c *harness.Check, node *cluster.Node) {
	c.Matches(c.Kafka("cluster", "unregister", "--id", "4"), `^Broker 4 is no longer registered\.$`)
	if err := node.AwaitExit(); err == nil {
		c.Failf("the node that was forgotten ended as if it had been asked to")
	}
	c.Matches(c.KafkaFails("cluster", "unregister", "--id", "4"), `No broker with id 4 found`)
	if out := c.Kafka("metadata-quorum", "describe", "--replication"); regexp.MustCompile(`(?m)^4\s`).MatchString(out) {
		c.Failf("the quorum still has it:\n%s", out)
	}
}

// replaced kills a node, deletes its directory, and adds it again under the same id.
func (n *membership) replaced(c *harness.Check) {
	topic := c.Topic("replaced")
	n.createAssigned(c, topic, 1, 2, 3)
	records := n.fill(c, topic, 1)
	lost := n.Node(3)
	c.NoError(lost.Kill())
	c.NoError(os.RemoveAll(lost.DataDir))
	n.removeVoter(c, 3)
	n.Rejoin(lost, n.Node(1))
	c.NoError(n.Start(c.Ctx, 3))
	n.AwaitFullISR(c, topic)
	c.Matches(n.quorumCommand(c, "add-controller", "--controller-id", "3"), `^Node 3 votes\.$`)
	c.Equal("records", n.read(c, topic, 1), records)
	c.NoError(n.Node(1).Kill()) // what the new node has counts
	c.Eventually(func() error {
		p, err := n.View.Topic(c.Ctx, 3, topic)
		if err == nil && (p[0].Leader == 1 || p[0].Leader < 1) {
			err = fmt.Errorf("%+v", p[0])
		}
		return err
	})
	c.Equal("records of the new copy", n.read(c, topic, 1), records)
	c.NoError(n.Start(c.Ctx, 1))
	n.AwaitFullISR(c, topic)
}
