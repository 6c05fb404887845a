package acceptance

import (
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/checks"
)

// agreementTimeout is how long nodes may take to agree on a change. They need milliseconds, but each query starts a JVM.
const agreementTimeout = 30 * time.Second

// phase is a running suite of checks.
type phase struct {
	*checks.Suite
	*acceptance
}

// check is one check of a phase while it runs.
type check struct {
	*checks.Check
	*phase
}

// check runs f and records how it ended.
func (s *phase) check(name string, f func(c *check)) {
	s.Check(name, func(c *checks.Check) { f(&check{Check: c, phase: s}) })
}

// kafka runs one of Kafka's tools, which must succeed, with a node as its bootstrap
// server, and returns what it printed.
func (c *check) kafka(n *cluster.Node, tool string, args ...string) string {
	return c.Exec(c.tools.Line(n.Addr, kafka.Tool{Name: tool, Args: args}))
}

// produce sends lines through a node with the console producer, and returns its output. The tool logs failed records, but
// still exits with 0.
func (c *check) produce(n *cluster.Node, topic string, lines []string, args ...string) string {
	args = append([]string{"--topic", topic, "--request-required-acks", "-1"}, args...)
	out := c.AnyCode(c.tools.Line(n.Addr, kafka.Tool{Name: "console-producer", Args: args, Stdin: checks.Text(lines)}))
	c.Equal("exit code", out.Code, 0)
	return out.All()
}

// consume reads so many records of a topic through a node, from the beginning.
func (c *check) consume(n *cluster.Node, topic string, count int, args ...string) string {
	return c.kafka(n, "console-consumer", append([]string{"--topic", topic, "--max-messages", fmt.Sprint(count),
		"--timeout-ms", "20000", "--from-beginning"}, args...)...)
}

// awaitAgreement queries each running node until all give the same answer and holds accepts it. It returns that answer.
func (c *check) awaitAgreement(ask func(*cluster.Node) string, holds func(answer string) error) string {
	var answer string
	c.eventually(func() error {
		for i, n := range c.cluster.Running() {
			said := strings.TrimSpace(ask(n))
			if i > 0 && said != answer {
				return fmt.Errorf("node %d says\n%s\nand another\n%s", n.ID, said, answer)
			}
			answer = said
		}
		return holds(answer)
	})
	return answer
}

// eventually retries ask until it succeeds. On timeout it fails the check with the last error.
func (c *check) eventually(ask func() error) {
	for began := time.Now(); ; {
		err := ask()
		if err == nil {
			return
		}
		if time.Since(began) > agreementTimeout || c.Ctx.Err() != nil {
			c.Failf("not after %s: %v", time.Since(began).Round(time.Second), err)
		}
	}
}

// awaitFullISR waits until all running nodes report every replica of a topic in the ISR, and returns its partitions.
func (c *check) awaitFullISR(topic string) []cluster.Partition {
	partitions, err := c.view.AwaitTopic(c.Ctx, topic, c.runningIDs(), cluster.FullISR)
	c.NoError(err)
	return partitions
}

func (c *check) runningIDs() []int {
	var ids []int
	for _, n := range c.cluster.Running() {
		ids = append(ids, n.ID)
	}
	return ids
}

// leader is the node that leads partition 0 of a topic.
func (c *check) leader(topic string) *cluster.Node {
	return c.cluster.Node(c.awaitFullISR(topic)[0].Leader)
}

// others returns the running nodes except one.
func (c *check) others(than *cluster.Node) []*cluster.Node {
	var all []*cluster.Node
	for _, n := range c.cluster.Running() {
		if n != than {
			all = append(all, n)
		}
	}
	return all
}

// createWithReplicas creates a topic with one partition on the given replicas. The first is the leader.
func (c *check) createWithReplicas(topic string, replicas []int, args ...string) {
	var ids []string
	for _, id := range replicas {
		ids = append(ids, fmt.Sprint(id))
	}
	args = append([]string{"--create", "--topic", topic, "--replica-assignment", strings.Join(ids, ":")}, args...)
	c.kafka(c.cluster.Running()[0], "topics", args...)
	c.awaitFullISR(topic)
}
