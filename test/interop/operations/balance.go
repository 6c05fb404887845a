package operations

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// balances runs chronik-server balance on a topic that is on two of three nodes, and then drains one node. Kafka's
// tools must show the assignment that the command printed, and no reassignment in progress.
func (m *reassignments) balances(c *harness.Check) {
	const partitions = 6
	// With the default of three replicas, none of the three nodes could be drained.
	two := []string{"--replication-factor", "2"}
	topic := c.Topic("balance")
	c.CreateTopic(topic, "--replica-assignment", strings.TrimSuffix(strings.Repeat("1:2,2:1,", partitions/2), ","))
	var replicas [][]int
	for _, p := range m.AwaitFullISRs(c, topic) {
		replicas = append(replicas, p.Replicas)
	}
	records := m.fill(c, topic, partitions)
	out := m.balance(c, topic, append(two, "--dry-run")...)
	if changed := m.printedAssignment(c, topic, out, replicas); slices.EqualFunc(changed, replicas, slices.Equal) {
		c.Failf("nothing is to move:\n%s", out)
	}
	m.awaitReplicas(c, topic, replicas) // still
	for _, args := range [][]string{two, {"--empty", "1"}} {
		out := m.balance(c, topic, args...)
		replicas = m.printedAssignment(c, topic, out, replicas)
		m.awaitReplicas(c, topic, replicas)
		c.Matches(c.Kafka("reassign-partitions", "--list"), `^No partition reassignments found\.$`)
		c.Equal(fmt.Sprint("records after ", args), m.read(c, topic, partitions), records)
	}
	for p, nodes := range replicas {
		if slices.Contains(nodes, 1) {
			c.Failf("partition %d is on %v, after node 1 was emptied", p, nodes)
		}
	}
	c.Matches(m.balance(c, topic, "--empty", "1"), `^Nothing is to be done: `)
}

// balance runs chronik-server balance for a topic.
func (m *reassignments) balance(c *harness.Check, topic string, args ...string) string {
	line := []string{c.Options.Server, "balance", "--bootstrap-servers", c.Broker.Addr, "--sample", "0s", "--topics", topic}
	return c.Exec(command.Line{Name: "chronik-server balance", Args: slices.Concat(line, args)})
}

// printedAssignment applies the moves that balance printed to a topic's earlier assignment.
func (m *reassignments) printedAssignment(c *harness.Check, topic, out string, before [][]int) [][]int {
	after := slices.Clone(before)
	for _, move := range regexp.MustCompile(`(?m)^  `+topic+`-(\d+) +([\d,]+) -> ([\d,]+) `).FindAllStringSubmatch(out, -1) {
		p := c.Number(move[1])
		c.Equal("moved from", move[2], joined(before[p], ","))
		after[p] = nil
		for id := range strings.SplitSeq(move[3], ",") {
			after[p] = append(after[p], c.Number(id))
		}
	}
	return after
}
