package kafkatools

import (
	"fmt"
	"strings"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// recordChecks produce and consume with the console tools.
func recordChecks(s *harness.Suite) {
	s.Check("console: keys, values, headers, timestamps", func(c *harness.Check) {
		topic := c.Topic("keys")
		c.CreateTopic(topic)
		c.Produce(topic, "h1:v1,h2:v2\tk1\tone\nh1:v1\tk2\ttwo\nNULL\tNULL\tthree\n",
			"--reader-property", "parse.key=true", "--reader-property", "parse.headers=true", "--reader-property", "null.marker=NULL")
		out := c.Consume(topic, "3", "--formatter-property", "print.key=true", "--formatter-property", "print.headers=true",
			"--formatter-property", "print.offset=true", "--formatter-property", "print.timestamp=true", "--formatter-property",
			"print.partition=true")
		c.Matches(out, `^CreateTime:\d{13}\tPartition:0\tOffset:0\th1:v1,h2:v2\tk1\tone$`,
			`\tOffset:1\th1:v1\tk2\ttwo$`, `\tOffset:2\tNO_HEADERS\tnull\tthree$`)
	})
	for _, acks := range []string{"-1", "1", "0"} {
		s.Check("console: acks="+acks, func(c *harness.Check) {
			topic := c.Topic("acks" + acks)
			c.CreateTopic(topic)
			args := []string{"--request-required-acks", acks}
			if acks != "-1" {
				args = append(args, "--command-property", "enable.idempotence=false")
			}
			c.Produce(topic, checks.Text(checks.Numbers(1, 500)), args...)
			c.Equal("records in order", c.Consume(topic, "500"), checks.Text(checks.Numbers(1, 500)))
		})
	}
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		s.Check("console: compression "+codec, func(c *harness.Check) { consoleCodec(c, codec) })
	}
	s.Check("console: compression.type of the topic recompresses", func(c *harness.Check) {
		topic := c.Topic("recompress")
		c.CreateTopic(topic, "--config", "compression.type=lz4")
		c.Produce(topic, checks.Text(checks.Numbers(1, 500)), "--compression-codec", "gzip")
		c.Equal("records in order", c.Consume(topic, "500"), checks.Text(checks.Numbers(1, 500)))
	})
	s.Check("console: one partition from an offset", func(c *harness.Check) {
		topic := c.Topic("from")
		c.CreateTopic(topic, "--partitions", "2")
		c.Produce(topic, checks.Text(checks.Numbers(1, 10)), "--sync", "--command-property",
			"partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner")
		out := c.Kafka("console-consumer", "--topic", topic, "--partition", "1", "--offset", "2",
			"--max-messages", "3", "--timeout-ms", "10000", "--formatter-property", "print.offset=true")
		c.Matches(out, `^Offset:2\t`, `^Offset:3\t`, `^Offset:4\t`)
	})
	s.Check("console: a group goes on where it committed", func(c *harness.Check) {
		topic, group := c.Topic("resume"), c.Topic("resume")
		c.CreateTopic(topic)
		c.Produce(topic, checks.Text(checks.Numbers(1, 12)))
		c.Equal("first five", c.Consume(topic, "5", "--group", group), checks.Text(checks.Numbers(1, 5)))
		out := c.Kafka("console-consumer", "--topic", topic, "--group", group, "--max-messages", "7", "--timeout-ms", "10000")
		c.Equal("the rest", out, checks.Text(checks.Numbers(6, 12)))
	})
	s.Check("console: topics by a pattern, created by producing", func(c *harness.Check) {
		topic := c.Topic("auto")
		c.Produce(topic, "made\n")
		out := c.Kafka("console-consumer", "--include", topic+".*", "--from-beginning", "--max-messages", "1", "--timeout-ms", "10000")
		c.SameLines(out, "made")
	})
	s.Check("console: read_committed reads what is outside transactions", func(c *harness.Check) {
		topic := c.Topic("committed")
		c.CreateTopic(topic)
		c.Produce(topic, checks.Text(checks.Numbers(1, 3)))
		c.SameLines(c.Consume(topic, "3", "--isolation-level", "read_committed"), checks.Numbers(1, 3)...)
	})
}

// consoleCodec produces records that compress well, and one too large for a first guess at a
// buffer's size.
func consoleCodec(c *harness.Check, codec string) {
	topic := c.Topic("codec-" + codec)
	c.CreateTopic(topic)
	var lines []string
	for n := range 300 {
		lines = append(lines, fmt.Sprintf("%d %s", n, strings.Repeat("chronik ", n%50)))
	}
	lines = append(lines, strings.Repeat("0123456789", 30_000))
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	c.Produce(topic, checks.Text(lines), "--compression-codec", codec)
	got := strings.Split(strings.TrimSuffix(c.Consume(topic, fmt.Sprint(len(lines))), "\n"), "\n")
	c.Equal("records", len(got), len(lines))
	for i := range lines {
		if got[i] != lines[i] {
			c.Failf("record %d: got %.80q, want %.80q", i, got[i], lines[i])
		}
	}
}
