package interop

import (
	"encoding/json"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// kafkaLine is the command line of one of Kafka's tools against the broker.
func (s *suiteRun) kafkaLine(name string, args ...string) line {
	return s.tools.kafka.Line(s.broker.addr, kafka.Tool{Name: name, Args: args})
}

// kafka runs a tool that must succeed and returns what it printed.
func (c *check) kafka(name string, args ...string) string { return c.Exec(c.kafkaLine(name, args...)) }

// kafkaFails runs a tool that must fail and returns all that it printed.
func (c *check) kafkaFails(name string, args ...string) string {
	return c.Fails(c.kafkaLine(name, args...))
}

// produce sends lines to a topic with the console producer.
func (c *check) produce(topic, lines string, args ...string) {
	args = append([]string{"--topic", topic}, args...)
	c.Exec(c.tools.kafka.Line(c.broker.addr, kafka.Tool{Name: "console-producer", Args: args, Stdin: lines}))
}

// createTopic creates a topic with Kafka's tool.
func (c *check) createTopic(topic string, args ...string) {
	out := c.kafka("topics", append([]string{"--create", "--topic", topic}, args...)...)
	c.Matches(out, "^Created topic "+topic+`\.$`)
}

// consume reads count records of a topic from its beginning with the console
// consumer, and fails if there are fewer within ten seconds.
func (c *check) consume(topic, count string, args ...string) string {
	return c.kafka("console-consumer", append([]string{"--topic", topic, "--max-messages", count,
		"--timeout-ms", "10000", "--from-beginning"}, args...)...)
}

// dumpLog runs dump-log, and returns its output.
func (c *check) dumpLog(args ...string) string {
	return c.Exec(c.tools.kafka.Line("", kafka.Tool{Name: "dump-log", Args: args, Local: true}))
}

// logDirsOutput is what kafka-log-dirs prints.
type logDirsOutput struct {
	Brokers []struct {
		LogDirs []struct {
			LogDir     string
			Error      *string
			Partitions []struct {
				Partition       string
				Size, OffsetLag int64
				IsFuture        bool
			}
		}
	}
}

func (c *check) describeLogDirs(args ...string) (described logDirsOutput) {
	lines := strings.Split(strings.TrimSpace(c.kafka("log-dirs", append([]string{"--describe"}, args...)...)), "\n")
	c.NoError(json.Unmarshal([]byte(lines[len(lines)-1]), &described))
	return described
}

// assignment is what Kafka's tool reads and prints.
type assignment struct {
	Version    int        `json:"version"`
	Partitions []assigned `json:"partitions"`
}

type assigned struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	Replicas  []int  `json:"replicas"`
	// LogDirs are of each replica; none: any.
	LogDirs []string `json:"log_dirs,omitempty"`
}
