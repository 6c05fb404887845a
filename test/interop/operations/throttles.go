package operations

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// throttles starts a reassignment with a throttle too low to finish, adds a second one with a high throttle, and
// checks that both complete and that --verify clears the throttles.
func (m *reassignments) throttles(c *harness.Check) {
	first, second := c.Topic("throttled"), c.Topic("throttled-too")
	m.createAssigned(c, first, 1, 2)
	m.createAssigned(c, second, 2, 1)
	line := strings.Repeat("x", 1000)
	for _, topic := range []string{first, second} {
		c.KcatProduce(topic, strings.Repeat(line+"\n", 2000), "-p", "0", "-X", "batch.size=20000")
	}
	toThird := m.assignment(c, first, [][]int{{1, 3}})
	out := m.throttled(c, toThird, 1)
	c.Matches(out, `^The inter-broker throttle limit was set to 1 B/s$`, `^Successfully started partition reassignment for `+first+`-0$`)
	m.awaitThrottledReplicas(c, first, "0:1,0:2", "0:3")
	for node := 1; node <= 3; node++ {
		m.awaitRates(c, strconv.Itoa(node), "1")
	}

	c.Matches(c.Kafka("reassign-partitions", "--verify", "--reassignment-json-file", toThird),
		`^Reassignment of partition `+first+`-0 is still in progress\.$`)
	c.KcatProduce(first, checks.Text(checks.Numbers(1, 100)), "-p", "0") // replicas in the ISR are not throttled
	c.Matches(c.Kafka("reassign-partitions", "--list"), `^`+first+`-0: replicas: 1,3,2\. adding: 3\. removing: 2\.$`)

	beside := m.assignment(c, second, [][]int{{2, 3}})
	out = m.throttled(c, beside, 100_000_000, "--additional")
	c.Matches(out, `^The inter-broker throttle limit was set to 100000000 B/s$`)
	m.awaitThrottledReplicas(c, second, "0:1,0:2", "0:3")
	m.awaitReplicas(c, first, [][]int{{1, 3}})
	m.awaitReplicas(c, second, [][]int{{2, 3}})
	out = c.Kafka("reassign-partitions", "--verify", "--reassignment-json-file", beside)
	c.Matches(out, `^Reassignment of partition `+second+`-0 is completed\.$`, `^Clearing broker-level throttles on brokers 1,2,3$`,
		`^Clearing topic-level throttles on topic `+second+`$`)
	out = c.Kafka("reassign-partitions", "--verify", "--reassignment-json-file", toThird)
	c.Matches(out, `^Clearing topic-level throttles on topic `+first+`$`)
	m.unthrottled(c, first, second)
}

// throttlesCancelled checks that canceling a reassignment clears its throttles.
func (m *reassignments) throttlesCancelled(c *harness.Check) {
	topic := c.Topic("throttled-cancel")
	m.createAssigned(c, topic, 1, 2)
	c.Kcat(strings.Repeat(strings.Repeat("x", 1000)+"\n", 2000), "-P", "-t", topic, "-p", "0", "-X", "batch.size=20000")
	file := m.assignment(c, topic, [][]int{{1, 3}})
	m.throttled(c, file, 1)
	m.awaitThrottledReplicas(c, topic, "0:1,0:2", "0:3")
	out := c.Kafka("reassign-partitions", "--cancel", "--reassignment-json-file", file)
	c.Matches(out, `^Successfully cancelled partition reassignment for: `+topic+`-0$`,
		`^Clearing topic-level throttles on topic `+topic+`$`)
	m.awaitReplicas(c, topic, [][]int{{1, 2}})
	m.unthrottled(c, topic)
}

// throttlesByHand sets the throttle rates of one broker and of all with kafka-configs.
func (m *reassignments) throttlesByHand(c *harness.Check) {
	configs := func(args ...string) string {
		return c.Kafka("configs", append([]string{"--entity-type", "brokers"}, args...)...)
	}
	const rates = "leader.replication.throttled.rate=%[1]d,follower.replication.throttled.rate=%[1]d"
	configs("--entity-name", "1", "--alter", "--add-config", fmt.Sprintf(rates, 1_000_000))
	configs("--entity-default", "--alter", "--add-config", fmt.Sprintf(rates, 2_000_000))
	m.awaitRates(c, "1", "1000000")
	c.Matches(configs("--entity-name", "2", "--describe", "--all"), `^ *follower\.replication\.throttled\.rate=2000000 `,
		`^ *leader\.replication\.throttled\.rate=2000000 `)
	c.Matches(configs("--entity-default", "--describe"),
		`^ *leader\.replication\.throttled\.rate=2000000 sensitive=false `+
			`synonyms=\{DYNAMIC_DEFAULT_BROKER_CONFIG:leader\.replication\.throttled\.rate=2000000`)
	c.Matches(c.KafkaFails("configs", "--entity-type", "brokers", "--entity-name", "1", "--alter", "--add-config",
		"leader.replication.throttled.rate=-1"),
		`InvalidRequestException`)
	const names = "leader.replication.throttled.rate,follower.replication.throttled.rate"
	configs("--entity-name", "1", "--alter", "--delete-config", names)
	configs("--entity-default", "--alter", "--delete-config", names)
	m.unthrottled(c)
}

// throttled executes a move with a throttle.
func (m *reassignments) throttled(c *harness.Check, file string, rate int, args ...string) string {
	args = append([]string{"--execute", "--throttle", strconv.Itoa(rate), "--reassignment-json-file", file}, args...)
	return c.Kafka("reassign-partitions", args...)
}

// awaitThrottledReplicas waits until a topic's throttled replicas are these.
func (m *reassignments) awaitThrottledReplicas(c *harness.Check, topic, leaders, followers string) {
	c.Eventually(func() error {
		out := c.Kafka("configs", "--describe", "--entity-type", "topics", "--entity-name", topic)
		for side, want := range map[string]string{"leader": leaders, "follower": followers} {
			if !strings.Contains(out, fmt.Sprintf("%s.replication.throttled.replicas=%s sensitive=false", side, want)) {
				return fmt.Errorf("%s replicas of %s are not %s:\n%s", side, topic, want, out)
			}
		}
		return nil
	})
}

// awaitRates waits until both throttle rates of a broker have the wanted value.
func (m *reassignments) awaitRates(c *harness.Check, node, want string) {
	c.Eventually(func() error {
		out := c.Kafka("configs", "--describe", "--entity-type", "brokers", "--entity-name", node)
		for _, side := range []string{"leader", "follower"} {
			if !strings.Contains(out, fmt.Sprintf("%s.replication.throttled.rate=%s sensitive=false", side, want)) {
				return fmt.Errorf("node %s's rate as a %s is not %s:\n%s", node, side, want, out)
			}
		}
		return nil
	})
}

// unthrottled waits until nothing is left of throttles.
func (m *reassignments) unthrottled(c *harness.Check, topics ...string) {
	c.Eventually(func() error {
		var out strings.Builder
		for _, topic := range topics {
			out.WriteString(c.Kafka("configs", "--describe", "--entity-type", "topics", "--entity-name", topic))
		}
		for node := 1; node <= 3; node++ {
			out.WriteString(c.Kafka("configs", "--describe", "--entity-type", "brokers", "--entity-name", strconv.Itoa(node)))
		}
		if strings.Contains(out.String(), ".replication.throttled.") {
			return fmt.Errorf("throttles are left:\n%s", &out)
		}
		return nil
	})
}
