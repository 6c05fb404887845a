package operations

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// reassignments runs checks that reassign partitions.
type reassignments struct{ *harness.OwnCluster }

// RunMoves reassigns partitions and elects preferred leaders with Kafka's tools.
func RunMoves(s *harness.Suite) {
	// A paused node must stay registered for longer than the tool needs to assign it a replica.
	// A killed node is noticed at once.
	flags := func(int) []string { return []string{"-o", "broker.session.timeout.ms=30000"} }
	s.OnOwnNodes(flags, func(own *harness.OwnCluster) {
		m := &reassignments{own}
		own.Check("reassign-partitions: generate", m.generates)
		own.Check("reassign-partitions: execute and verify", m.movesAll)
		own.Check("reassign-partitions: a replication factor of 3, and of 1", m.changesFactor)
		own.Check("reassign-partitions: throttles", m.throttles)
		own.Check("reassign-partitions: throttles of a cancelled move", m.throttlesCancelled)
		own.Check("configs: throttles of one broker and of all", m.throttlesByHand)
		own.Check("reassign-partitions: list and cancel what waits for a node", m.cancels)
		own.Check("leader-election: preferred", m.electsPreferred)
		own.Check("balance: Kafka's tools see what it did", m.balances)
	})
}

// generates has the tool propose replicas, for which it asks for racks and settings.
func (m *reassignments) generates(c *harness.Check) {
	topic := c.Topic("generate")
	now := m.createSpread(c, topic, 3, 2)
	topics := m.file(c, topic, fmt.Sprintf(`{"version":1,"topics":[{"topic":%q}]}`, topic))
	out := c.Kafka("reassign-partitions", "--generate", "--topics-to-move-json-file", topics, "--broker-list", "1,2,3")
	c.Matches(out, `^Current partition replica assignment$`, `^Proposed partition reassignment configuration$`)
	printed := assignments(c, out)
	c.Equal("assignments", len(printed), 2)
	c.Equal("current assignment", replicas(printed[0], topic), now)
	proposed := replicas(printed[1], topic)
	c.Equal("proposed partitions", len(proposed), 3)
	for p, nodes := range proposed {
		if len(nodes) != 2 || nodes[0] == nodes[1] || slices.Min(nodes) < 1 || slices.Max(nodes) > cluster.Size {
			c.Failf("partition %d: replicas %v are proposed", p, nodes)
		}
	}
}

// movesAll gives each partition another replica, and another preferred leader.
func (m *reassignments) movesAll(c *harness.Check) {
	topic := c.Topic("all")
	before := m.createSpread(c, topic, 3, 2)
	records := m.fill(c, topic, 3)
	target := make([][]int, len(before))
	for p, nodes := range before {
		for _, n := range nodes {
			target[p] = append(target[p], n%cluster.Size+1)
		}
	}
	file := m.assignment(c, topic, target)
	out := m.execute(c, file)
	c.Equal("assignment to roll back to", replicas(assignments(c, out)[0], topic), before)
	c.Matches(out, fmt.Sprintf(`^Successfully started partition reassignments for %[1]s-0,%[1]s-1,%[1]s-2$`, topic))
	m.awaitVerified(c, topic, file, 3)
	m.awaitReplicas(c, topic, target)
	c.Equal("records", m.read(c, topic, 3), records)

	// What moved away can come back.
	back := m.assignment(c, topic, before)
	m.execute(c, back)
	m.awaitVerified(c, topic, back, 3)
	m.awaitReplicas(c, topic, before)
	c.Equal("records after the way back", m.read(c, topic, 3), records)
}

// changesFactor raises the replication factor to 3, and then leaves only the new replica, which must take over as
// leader.
func (m *reassignments) changesFactor(c *harness.Check) {
	topic := c.Topic("factor")
	m.createAssigned(c, topic, 1, 2)
	records := m.fill(c, topic, 1)
	for _, replicas := range [][]int{{1, 2, 3}, {3}} {
		file := m.assignment(c, topic, [][]int{replicas})
		c.Matches(m.execute(c, file), `^Successfully started partition reassignment for `+topic+`-0$`)
		m.awaitVerified(c, topic, file, 1)
		m.awaitReplicas(c, topic, [][]int{replicas})
		c.Equal(fmt.Sprint("records on ", replicas), m.read(c, topic, 1), records)
	}
	for _, node := range harness.OtherNodes(3) { // whose disks are to be free again
		c.Eventually(func() error {
			size, err := m.View.Bytes(c.Ctx, node, topic)
			if err == nil && size > 0 {
				err = fmt.Errorf("node %d is no replica, and has %d bytes", node, size)
			}
			return err
		})
	}
}

// cancels cancels a reassignment to a node that never catches up. The tool refuses nodes that are known to be down, so
// the node is paused first and killed later.
func (m *reassignments) cancels(c *harness.Check) {
	stays, err := m.View.AwaitController(c.Ctx, 1, 2, 3)
	c.NoError(err)
	// The active controller sends admin clients to the node after it, so that one must not be the paused one.
	goes := stays%3 + 1
	comes := goes%3 + 1
	topic := c.Topic("cancel")
	m.createAssigned(c, topic, stays, goes)
	records := m.fill(c, topic, 1)
	file := m.assignment(c, topic, [][]int{{stays, comes}})
	list := func() string { return c.Kafka("reassign-partitions", "--list") }
	under := fmt.Sprintf(`^%s-0: replicas: %d,%d,%d\. adding: %[3]d\. removing: %[4]d\.$`, topic, stays, comes, goes)

	c.NoError(m.Node(comes).Pause())
	// If the tool asks the paused node first, it must time out before that node's session does.
	impatient := m.file(c, "impatient", "request.timeout.ms=3000\n")
	execute := kafka.Tool{Name: "reassign-partitions",
		Args: []string{"--command-config", impatient, "--execute", "--reassignment-json-file", file}}
	c.Matches(c.Exec(c.Tools.Kafka.Line(m.Node(stays).Addr, execute)), `^Successfully started partition reassignment for `+topic+`-0$`)
	c.NoError(m.Node(comes).Kill())
	c.Matches(list(), `^Current partition reassignments:$`, under)
	c.Matches(c.Kafka("reassign-partitions", "--verify", "--reassignment-json-file", file),
		`^Reassignment of partition `+topic+`-0 is still in progress\.$`)
	c.Matches(c.Kafka("topics", "--describe", "--topic", topic), fmt.Sprintf(`\tAdding Replicas: %d\tRemoving Replicas: %d\t`, comes, goes))

	// The tool waits a minute for a node that is down to clear the throttles there, and fails.
	cancel := []string{"--cancel", "--preserve-throttles", "--reassignment-json-file", file}
	c.Matches(c.Kafka("reassign-partitions", cancel...), `^Successfully cancelled partition reassignment for: `+topic+`-0$`)
	c.Matches(list(), `^No partition reassignments found\.$`)
	c.Matches(c.Kafka("reassign-partitions", cancel...), `^None of the specified partition reassignments are active\.$`)
	m.awaitReplicas(c, topic, [][]int{{stays, goes}})
	c.Equal("records after the cancelled move", m.read(c, topic, 1), records)

	c.NoError(m.Start(c.Ctx, comes))
	m.AwaitFullISRs(c, topic)
	m.execute(c, file)
	m.awaitVerified(c, topic, file, 1)
	m.awaitReplicas(c, topic, [][]int{{stays, comes}})
	c.Equal("records after the move", m.read(c, topic, 1), records)
}

// electsPreferred kills a preferred leader, restarts it, and elects it again.
func (m *reassignments) electsPreferred(c *harness.Check) {
	topic := c.Topic("preferred")
	replicas := m.createSpread(c, topic, 3, 3)
	records := m.fill(c, topic, 3)
	first := replicas[0][0]
	named := []string{"--election-type", "preferred", "--topic", topic, "--partition", "0"}
	c.NoError(m.Node(first).Kill())
	_, err := m.View.AwaitTopic(c.Ctx, topic, harness.OtherNodes(first), func(p []cluster.Partition) error {
		if p[0].Leader < 1 || p[0].Leader == first || slices.Contains(p[0].ISR, first) {
			return fmt.Errorf("node %d is down: %+v", first, p[0])
		}
		return nil
	})
	c.NoError(err)
	c.Matches(c.KafkaFails("leader-election", named...), `PreferredLeaderNotAvailableException`)

	c.NoError(m.Start(c.Ctx, first))
	m.AwaitFullISRs(c, topic)
	if leaders := m.awaitReplicas(c, topic, replicas); leaders[0] == first {
		c.Failf("node %d leads before it is elected", first)
	}
	all := []string{"--election-type", "preferred", "--all-topic-partitions"}
	c.Matches(c.Kafka("leader-election", all...), `^Successfully completed leader election \(PREFERRED\) for partitions .*\b`+topic+`-0\b`)
	c.Eventually(func() error {
		for p, leader := range m.awaitReplicas(c, topic, replicas) {
			if leader != replicas[p][0] {
				return fmt.Errorf("partition %d: node %d leads, of %v", p, leader, replicas[p])
			}
		}
		return nil
	})
	c.Matches(c.Kafka("leader-election", named...), `^Valid replica already elected for partitions `+topic+`-0$`)
	c.Equal("records", m.read(c, topic, 3), records)
}

// createSpread creates a topic, and returns the replicas that the broker has chosen.
func (m *reassignments) createSpread(c *harness.Check, topic string, partitions, factor int) [][]int {
	c.CreateTopic(topic, "--partitions", strconv.Itoa(partitions), "--replication-factor", strconv.Itoa(factor))
	var replicas [][]int
	for _, p := range m.AwaitFullISRs(c, topic) {
		replicas = append(replicas, p.Replicas)
	}
	return replicas
}

// createAssigned creates a topic of one partition on certain nodes.
func (m *reassignments) createAssigned(c *harness.Check, topic string, nodes ...int) {
	c.CreateTopic(topic, "--replica-assignment", joined(nodes, ":"))
	m.AwaitFullISRs(c, topic)
}

// fill produces to each partition with acks=all, and returns all records as read back.
func (m *reassignments) fill(c *harness.Check, topic string, partitions int) string {
	var lines []string
	for p := range partitions {
		some := checks.Numbers(1000*p+1, 1000*p+1000)
		c.KcatProduce(topic, checks.Text(some), "-p", strconv.Itoa(p))
		lines = append(lines, some...)
	}
	records := m.read(c, topic, partitions)
	var values []string
	for record := range strings.Lines(records) {
		values = append(values, strings.Fields(record)[3])
	}
	c.Equal("records before", checks.Text(values), checks.Text(lines))
	return records
}

// read returns all records, one a line, with partition, offset and timestamp.
func (m *reassignments) read(c *harness.Check, topic string, partitions int) string {
	var all strings.Builder
	for p := range partitions {
		all.WriteString(c.Kcat("", "-C", "-t", topic, "-p", strconv.Itoa(p), "-o", "beginning", "-e", "-q", "-f", `%p %o %T %s\n`))
	}
	return all.String()
}

func (m *reassignments) execute(c *harness.Check, file string) string {
	return c.Kafka("reassign-partitions", "--execute", "--reassignment-json-file", file)
}

// awaitVerified waits until the tool says that all partitions have moved.
func (m *reassignments) awaitVerified(c *harness.Check, topic, file string, partitions int) {
	c.Eventually(func() error {
		out := c.Kafka("reassign-partitions", "--verify", "--reassignment-json-file", file)
		for p := range partitions {
			if !strings.Contains(out, fmt.Sprintf("\nReassignment of partition %s-%d is completed.\n", topic, p)) {
				return fmt.Errorf("partition %d has not moved:\n%s", p, out)
			}
		}
		return nil
	})
}

// awaitReplicas waits until the tool shows a topic with exactly these replicas, all in the ISR, and no reassignment. It
// returns the leaders.
func (m *reassignments) awaitReplicas(c *harness.Check, topic string, replicas [][]int) (leaders []int) {
	c.Eventually(func() error {
		leaders = nil
		out := c.Kafka("topics", "--describe", "--topic", topic)
		for p, nodes := range replicas {
			line := fmt.Sprintf(`(?m)^\tTopic: %s\tPartition: %d\tLeader: (\d+)\tReplicas: %s\tIsr: ([\d,]+)\tElr:`, topic, p,
				joined(nodes, ","))
			found := regexp.MustCompile(line).FindStringSubmatch(out)
			if found == nil {
				return fmt.Errorf("partition %d is not led, on %v alone:\n%s", p, nodes, out)
			}
			var inSync []int
			for id := range strings.SplitSeq(found[2], ",") {
				inSync = append(inSync, c.Number(id))
			}
			leader := c.Number(found[1])
			if !slices.Contains(nodes, leader) || !slices.Equal(slices.Sorted(slices.Values(inSync)), slices.Sorted(slices.Values(nodes))) {
				return fmt.Errorf("partition %d is not in sync on %v:\n%s", p, nodes, out)
			}
			leaders = append(leaders, leader)
		}
		return nil
	})
	return leaders
}

// assignment writes a reassignment file, and returns its path.
func (m *reassignments) assignment(c *harness.Check, topic string, replicas [][]int) string {
	target := harness.Assignment{Version: 1}
	for p, nodes := range replicas {
		target.Partitions = append(target.Partitions, harness.PartitionAssignment{Topic: topic, Partition: p, Replicas: nodes})
	}
	data, err := json.Marshal(target)
	c.NoError(err)
	return m.file(c, fmt.Sprint(topic, "-to-", joined(slices.Concat(replicas...), "-")), string(data))
}

func (m *reassignments) file(c *harness.Check, name, content string) string {
	return c.WriteFile(filepath.Join(m.Dir, name), content)
}

// assignments parses the assignments in the tool's output.
func assignments(c *harness.Check, out string) []harness.Assignment {
	var all []harness.Assignment
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, "{") {
			continue
		}
		var a harness.Assignment
		c.NoError(json.Unmarshal([]byte(line), &a))
		all = append(all, a)
	}
	return all
}

// replicas returns a topic's replicas by partition.
func replicas(a harness.Assignment, topic string) [][]int {
	var replicas [][]int
	for p := range a.Partitions {
		for _, of := range a.Partitions {
			if of.Topic == topic && of.Partition == p {
				replicas = append(replicas, of.Replicas)
			}
		}
	}
	return replicas
}

func joined(nodes []int, by string) string {
	var ids []string
	for _, n := range nodes {
		ids = append(ids, strconv.Itoa(n))
	}
	return strings.Join(ids, by)
}
