package kafkatools

import (
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
)

// RunOlderKafka drives the tools of an older release, whose requests have older versions.
func RunOlderKafka(version string, codecs ...string) func(*harness.Suite) {
	return func(s *harness.Suite) { olderKafkaChecks(s, s.Tools.OlderKafka[version], codecs) }
}

func olderKafkaChecks(s *harness.Suite, tools *kafka.Tools, codecs []string) {
	// run returns what a tool printed.
	run := func(c *harness.Check, stdin, name string, args ...string) string {
		return c.Exec(tools.Line(c.Broker.Addr, kafka.Tool{Name: name, Args: args, Stdin: stdin}))
	}
	topic, group := s.Topic("topic"), s.Topic("group")
	s.Check("topics: create, describe, more partitions", func(c *harness.Check) {
		c.Matches(run(c, "", "topics", "--create", "--topic", topic, "--partitions", "2", "--config", "retention.ms=3600000"),
			"^Created topic "+topic)
		run(c, "", "topics", "--alter", "--topic", topic, "--partitions", "3")
		describesTopic(c, run(c, "", "topics", "--describe", "--topic", topic), topic, 3, c.Broker.Replicas())
	})
	s.Check("configs: alter and describe", func(c *harness.Check) {
		entity := []string{"--entity-type", "topics", "--entity-name", topic}
		run(c, "", "configs", append(entity, "--alter", "--add-config", "segment.ms=60000")...)
		c.Matches(run(c, "", "configs", append(entity, "--describe")...), `^  segment\.ms=60000 .*DYNAMIC_TOPIC_CONFIG:segment\.ms=60000`)
	})
	for _, codec := range codecs {
		s.Check("console: produce and consume, "+codec, func(c *harness.Check) {
			name := c.Topic("codec-" + codec)
			run(c, "h:v\tk\tone\nh:v\tk\ttwo\n", "console-producer", "--topic", name, "--compression-codec", codec,
				"--property", "parse.key=true", "--property", "parse.headers=true")
			out := run(c, "", "console-consumer", "--topic", name, "--from-beginning", "--max-messages", "2", "--timeout-ms", "10000",
				"--property", "print.key=true", "--property", "print.headers=true")
			// Before them, 4.3 says that --property has another name now.
			c.Equal("records", command.Last(out, 2), "h:v\tk\tone\nh:v\tk\ttwo")
		})
	}
	s.Check("producer-perf-test, get-offsets", func(c *harness.Check) {
		out := run(c, "", "producer-perf-test", "--topic", topic, "--num-records", "10000", "--record-size", "100", "--throughput", "-1",
			"--producer-props", "bootstrap.servers="+c.Broker.Addr, "acks=all")
		c.Matches(out, `^10000 records sent, `)
		var total int
		for line := range strings.Lines(run(c, "", "get-offsets", "--topic", topic)) {
			fields := strings.Split(strings.TrimSpace(line), ":")
			total += c.Number(fields[len(fields)-1])
		}
		c.Equal("records", total, 10_000)
	})
	s.Check("consumer-groups: commit, describe, reset, delete", func(c *harness.Check) {
		run(c, "", "console-consumer", "--topic", topic, "--group", group, "--from-beginning", "--max-messages", "10000", "--timeout-ms",
			"10000")
		c.Matches(run(c, "", "consumer-groups", "--describe", "--group", group), "^"+group+`\s+`+topic+`\s+\d\s+(\d+)\s+(\d+)\s+0\s`)
		out := run(c, "", "consumer-groups", "--reset-offsets", "--to-earliest", "--group", group, "--topic", topic, "--execute")
		c.Matches(out, group+`\s+`+topic+`\s+0\s+0\b`)
		c.Matches(run(c, "", "consumer-groups", "--delete", "--group", group), "was successful")
	})
	s.Check("topics: delete", func(c *harness.Check) {
		run(c, "", "topics", "--delete", "--topic", topic)
		c.Lacks(run(c, "", "topics", "--list"), "^"+topic+"$")
	})
}
