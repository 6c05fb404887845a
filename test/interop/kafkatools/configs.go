package kafkatools

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
)

// configChecks drive Kafka's configs tool.
func configChecks(s *harness.Suite) {
	topic := s.Topic("configs")
	s.Check("configs: a topic's settings with their synonyms", func(c *harness.Check) {
		c.CreateTopic(topic)
		c.Kafka("configs", of("topics", topic, "--alter", "--add-config", "retention.ms=60000,cleanup.policy=[compact,delete]")...)
		c.Matches(c.Kafka("configs", of("topics", topic, "--describe")...),
			`^  cleanup\.policy=compact,delete sensitive=false synonyms=\{DYNAMIC_TOPIC_CONFIG:cleanup\.policy=compact,delete, `+
				`DEFAULT_CONFIG:log\.cleanup\.policy=delete\}$`,
			`^  retention\.ms=60000 sensitive=false synonyms=\{DYNAMIC_TOPIC_CONFIG:retention\.ms=60000\b`)
		all := c.Kafka("configs", of("topics", topic, "--describe", "--all")...)
		c.Matches(all, `^  segment\.bytes=1073741824 sensitive=false synonyms=\{DEFAULT_CONFIG:log\.segment\.bytes=1073741824\}$`,
			`^  max\.message\.bytes=1048588 `, fmt.Sprintf(`^  min\.insync\.replicas=%d `,
				c.Broker.Replicas()/2+1), `^  compression\.type=producer `)
	})
	s.Check("configs: a topic's setting deleted", func(c *harness.Check) {
		c.Kafka("configs", of("topics", topic, "--alter", "--delete-config", "cleanup.policy,retention.ms")...)
		c.Lacks(c.Kafka("configs", of("topics", topic, "--describe")...), `retention\.ms`, `cleanup\.policy=compact`)
		c.Matches(c.Kafka("configs", of("topics", topic, "--describe", "--all")...), `^  retention\.ms=604800000 `,
			`^  cleanup\.policy=delete `)
	})
	s.Check("configs: what is refused", func(c *harness.Check) {
		c.Matches(c.KafkaFails("configs", of("topics", topic, "--alter", "--add-config", "retention.ms=abc")...),
			`InvalidConfigurationException: .*retention\.ms`)
		c.Matches(c.KafkaFails("configs", of("topics", topic, "--alter", "--add-config", "no.such.setting=1")...),
			`InvalidConfigurationException: .*no\.such\.setting`)
		c.Matches(c.KafkaFails("configs", of("topics", s.Topic("absent"), "--alter", "--add-config", "retention.ms=1000")...),
			`UnknownTopicOrPartitionException`)
		c.Lacks(c.Kafka("configs", of("topics", topic, "--describe")...), `retention\.ms`)
	})
	s.Check("configs: a broker's read-only setting", func(c *harness.Check) {
		out := c.KafkaFails("configs", of("brokers", brokerID(c), "--alter", "--add-config", "log.dirs=/tmp")...)
		c.Matches(out, `InvalidRequestException|InvalidConfigurationException|Cannot update these configs dynamically`)
	})
	s.Check("configs: max.message.bytes takes effect", func(c *harness.Check) {
		c.Kafka("configs", of("topics", topic, "--alter", "--add-config", "max.message.bytes=2000")...)
		out := c.AnyCode(c.Tools.Kafka.Line(c.Broker.Addr, kafka.Tool{Name: "console-producer", Args: []string{"--topic", topic},
			Stdin: strings.Repeat("x", 4000) + "\n"}))
		c.Matches(out.All(), `RecordTooLargeException`)
		c.Produce(topic, "small\n")
		c.SameLines(c.Consume(topic, "1"), "small")
	})
	s.Check("configs: a group's settings, within the broker's bounds", func(c *harness.Check) {
		group := s.Topic("configured")
		c.Kafka("configs", of("groups", group, "--alter", "--add-config",
			"consumer.session.timeout.ms=50000,share.auto.offset.reset=by_duration:PT1H")...)
		c.Matches(c.KafkaFails("configs", of("groups", group, "--alter", "--add-config", "consumer.session.timeout.ms=60001")...),
			`InvalidConfigurationException: .*consumer\.session\.timeout\.ms.*60000`)
		c.Matches(c.Kafka("configs", of("groups", group, "--describe", "--all")...),
			`^  consumer\.session\.timeout\.ms=50000 sensitive=false `+
				`synonyms=\{DYNAMIC_GROUP_CONFIG:consumer\.session\.timeout\.ms=50000\b`,
			`^  share\.auto\.offset\.reset=by_duration:PT1H `, `^  share\.delivery\.count\.limit=5 `)
	})
}

// of returns the configs tool's arguments for one entity.
func of(entity, name string, args ...string) []string {
	return append([]string{"--entity-type", entity, "--entity-name", name}, args...)
}

// brokerID asks for the id of a broker.
func brokerID(c *harness.Check) string {
	m := regexp.MustCompile(`\(id: (\d+) rack`).FindStringSubmatch(c.Kafka("broker-api-versions"))
	if m == nil {
		c.Failf("no broker id")
	}
	return m[1]
}
