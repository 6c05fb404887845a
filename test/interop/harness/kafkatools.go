package harness

import (
	"encoding/json"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// KafkaLine is the command line of one of Kafka's tools against the broker.
func (s *Suite) KafkaLine(name string, args ...string) command.Line {
	return s.Tools.Kafka.Line(s.Broker.Addr, kafka.Tool{Name: name, Args: args})
}

// Kafka runs a tool that must succeed and returns what it printed.
func (c *Check) Kafka(name string, args ...string) string { return c.Exec(c.KafkaLine(name, args...)) }

// KafkaFails runs a tool that must fail and returns all that it printed.
func (c *Check) KafkaFails(name string, args ...string) string {
	return c.Fails(c.KafkaLine(name, args...))
}

// Produce sends lines to a topic with the console producer.
func (c *Check) Produce(topic, lines string, args ...string) {
	args = append([]string{"--topic", topic}, args...)
	c.Exec(c.Tools.Kafka.Line(c.Broker.Addr, kafka.Tool{Name: "console-producer", Args: args, Stdin: lines}))
}

// CreateTopic creates a topic with Kafka's tool.
func (c *Check) CreateTopic(topic string, args ...string) {
	out := c.Kafka("topics", append([]string{"--create", "--topic", topic}, args...)...)
	c.Matches(out, "^Created topic "+topic+`\.$`)
}

// Consume reads count records of a topic from its beginning with the console
// consumer, and fails if there are fewer within ten seconds.
func (c *Check) Consume(topic, count string, args ...string) string {
	return c.Kafka("console-consumer", append([]string{"--topic", topic, "--max-messages", count,
		"--timeout-ms", "10000", "--from-beginning"}, args...)...)
}

// DumpLog runs dump-log, and returns its output.
func (c *Check) DumpLog(args ...string) string {
	return c.Exec(c.Tools.Kafka.Line("", kafka.Tool{Name: "dump-log", Args: args, Local: true}))
}

// LogDirsOutput is what kafka-log-dirs prints.
type LogDirsOutput struct {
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

// DescribeLogDirs runs kafka-log-dirs --describe, and parses its output.
func (c *Check) DescribeLogDirs(args ...string) (described LogDirsOutput) {
	lines := strings.Split(strings.TrimSpace(c.Kafka("log-dirs", append([]string{"--describe"}, args...)...)), "\n")
	c.NoError(json.Unmarshal([]byte(lines[len(lines)-1]), &described))
	return described
}

// Assignment is the JSON document that kafka-reassign-partitions reads and prints.
type Assignment struct {
	Version    int                   `json:"version"`
	Partitions []PartitionAssignment `json:"partitions"`
}

// PartitionAssignment lists the replicas of one partition.
type PartitionAssignment struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	Replicas  []int  `json:"replicas"`
	// LogDirs holds the log directory of each replica. If it is empty, the brokers choose.
	LogDirs []string `json:"log_dirs,omitempty"`
}
