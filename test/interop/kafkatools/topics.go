package kafkatools

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// topicChecks drive Kafka's topics tool.
func topicChecks(s *harness.Suite) {
	topic := s.Topic("topics")
	s.Check("topics: create with settings, list, describe", func(c *harness.Check) {
		c.CreateTopic(topic, "--partitions", "3", "--replication-factor", fmt.Sprint(c.Broker.Replicas()),
			"--config", "retention.ms=3600000", "--config", "cleanup.policy=compact")
		c.Matches(c.Kafka("topics", "--list"), "^"+topic+"$")
		describesTopic(c, c.Kafka("topics", "--describe", "--topic", topic), topic, 3, c.Broker.Replicas())
	})
	s.Check("topics: describe by topic id", func(c *harness.Check) {
		out := c.Kafka("topics", "--describe", "--topic", topic)
		id := regexp.MustCompile(`TopicId: (\S{22})`).FindStringSubmatch(out)
		if id == nil {
			c.Failf("no topic id in %s", out)
		}
		describesTopic(c, c.Kafka("topics", "--describe", "--topic-id", id[1]), topic, 3, c.Broker.Replicas())
	})
	s.Check("topics: describe in pages", func(c *harness.Check) {
		out := c.Kafka("topics", "--describe", "--topic", topic, "--partition-size-limit-per-response", "2")
		describesTopic(c, out, topic, 3, c.Broker.Replicas())
	})
	s.Check("topics: create again", func(c *harness.Check) {
		c.Matches(c.KafkaFails("topics", "--create", "--topic", topic), `Topic '`+topic+`' already exists\.`)
		c.Kafka("topics", "--create", "--topic", topic, "--if-not-exists")
	})
	s.Check("topics: more partitions, never fewer", func(c *harness.Check) {
		c.Kafka("topics", "--alter", "--topic", topic, "--partitions", "5")
		describesTopic(c, c.Kafka("topics", "--describe", "--topic", topic), topic, 5, c.Broker.Replicas())
		out := c.KafkaFails("topics", "--alter", "--topic", topic, "--partitions", "4")
		c.Matches(out, `currently has 5 partition\(s\); 4 would not be an increase`)
	})
	s.Check("topics: what cannot be created", func(c *harness.Check) {
		tooMany := fmt.Sprint(c.Broker.Brokers + 2)
		c.Matches(c.KafkaFails("topics", "--create", "--topic", s.Topic("many"), "--replication-factor", tooMany),
			`InvalidReplicationFactorException: .*replication factor of `+tooMany)
		c.Matches(c.KafkaFails("topics", "--create", "--topic", s.Topic("zero"), "--partitions", "0"),
			`InvalidPartitionsException|greater than 0|larger than 0`)
		c.Matches(c.KafkaFails("topics", "--create", "--topic", "interop bad name"), `InvalidTopicException`)
		// The client knows this setting's name and type, the broker alone its range.
		c.Matches(c.KafkaFails("topics", "--create", "--topic", s.Topic("bad"), "--config", "min.insync.replicas=0"),
			`min\.insync\.replicas`)
	})
	s.Check("topics: replica assignment by hand", func(c *harness.Check) {
		out := c.Kafka("topics", "--describe", "--topic", topic)
		node := regexp.MustCompile(`Leader: (\d+)`).FindStringSubmatch(out)
		if node == nil {
			c.Failf("no leader in %s", out)
		}
		c.CreateTopic(s.Topic("assigned"), "--replica-assignment", node[1]+","+node[1])
		describesTopic(c, c.Kafka("topics", "--describe", "--topic", s.Topic("assigned")), s.Topic("assigned"), 2, 1)
	})
	s.Check("topics: delete", func(c *harness.Check) {
		c.Kafka("topics", "--delete", "--topic", topic)
		c.Lacks(c.Kafka("topics", "--list"), "^"+topic+"$")
		c.Matches(c.KafkaFails("topics", "--delete", "--topic", topic), "does not exist")
	})
	s.Check("topics: created anew under a deleted name is empty", func(c *harness.Check) {
		name := s.Topic("again")
		c.CreateTopic(name)
		c.Produce(name, checks.Text(checks.Numbers(1, 5)))
		c.Kafka("topics", "--delete", "--topic", name)
		c.CreateTopic(name)
		c.SameLines(c.Kafka("get-offsets", "--topic", name), name+":0:0")
		c.Produce(name, checks.Text(checks.Numbers(6, 8)))
		c.SameLines(c.Consume(name, "3"), checks.Numbers(6, 8)...)
	})
}

// describesTopic ends the check unless out describes a topic with this many partitions,
// each led by one of its so many replicas, which are in sync.
func describesTopic(c *harness.Check, out, topic string, partitions, replicas int) {
	c.Matches(out, fmt.Sprintf(`^Topic: %s\tTopicId: \S{22}\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: `, topic, partitions,
		replicas))
	for p := range partitions {
		line := fmt.Sprintf(`^\tTopic: %s\tPartition: %d\tLeader: (\d+)\tReplicas: ([\d,]+)\tIsr: ([\d,]+)\b`, topic, p)
		m := regexp.MustCompile("(?m)" + line).FindStringSubmatch(out)
		if m == nil {
			c.Failf("partition %d is not described", p)
		}
		assigned, inSync := strings.Split(m[2], ","), strings.Split(m[3], ",")
		slices.Sort(inSync)
		if len(assigned) != replicas || !slices.Contains(assigned, m[1]) || !slices.Equal(slices.Sorted(slices.Values(assigned)), inSync) {
			c.Failf("partition %d: %q is not led by one of %d replicas in sync", p, m, replicas)
		}
	}
	c.Lacks(out, fmt.Sprintf(`Partition: %d\b`, partitions))
}
