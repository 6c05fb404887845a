package kafkatools

import "github.com/chronik/chronik/test/interop/harness"

// RunAlone has the checks that no other suite may run beside. A change of the broker's settings shows in what the other
// suites describe. A tool that lists all topics and then describes them fails if one is deleted between the two requests.
func RunAlone(s *harness.Suite) {
	topic := s.Topic("alone")
	s.Check("topics: those with overrides", func(c *harness.Check) {
		c.CreateTopic(topic, "--config", "retention.ms=3600000")
		c.Matches(c.Kafka("topics", "--describe", "--topics-with-overrides"), "^Topic: "+topic+`\t.*Configs:.*\bretention\.ms=3600000\b`)
	})
	s.Check("get-offsets: internal topics on demand", func(c *harness.Check) {
		c.Lacks(c.Kafka("get-offsets", "--exclude-internal-topics"), "^__consumer_offsets:")
	})
	s.Check("configs: cluster-wide message.max.bytes reaches brokers and topics", func(c *harness.Check) {
		brokers := []string{"--entity-type", "brokers", "--entity-default"}
		c.Kafka("configs", append(brokers, "--alter", "--add-config", "message.max.bytes=1048599")...)
		c.Matches(c.Kafka("configs", append(brokers, "--describe")...),
			`^  message\.max\.bytes=1048599 sensitive=false synonyms=\{DYNAMIC_DEFAULT_BROKER_CONFIG:message\.max\.bytes=1048599`)
		c.Matches(c.Kafka("configs", of("topics", topic, "--describe", "--all")...),
			`^  max\.message\.bytes=1048599 .*DYNAMIC_DEFAULT_BROKER_CONFIG:message\.max\.bytes=1048599`)
		c.Kafka("configs", append(brokers, "--alter", "--delete-config", "message.max.bytes")...)
		c.Lacks(c.Kafka("configs", append(brokers, "--describe")...), `message\.max\.bytes`)
	})
	s.Check("configs: one broker's setting", func(c *harness.Check) {
		id := brokerID(c)
		c.Kafka("configs", of("brokers", id, "--alter", "--add-config", "message.max.bytes=1048600")...)
		c.Matches(c.Kafka("configs", of("brokers", id, "--describe")...),
			`^  message\.max\.bytes=1048600 sensitive=false synonyms=\{DYNAMIC_BROKER_CONFIG:message\.max\.bytes=1048600`)
		c.Kafka("configs", of("brokers", id, "--alter", "--delete-config", "message.max.bytes")...)
		all := c.Kafka("configs", of("brokers", id, "--describe", "--all")...)
		c.Matches(all, `^  message\.max\.bytes=1048588 .*DEFAULT_CONFIG:message\.max\.bytes=1048588`, `^  num\.partitions=1 `)
	})
}
