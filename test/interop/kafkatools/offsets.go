package kafkatools

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// offsetChecks ask for offsets in all ways, and delete records.
func offsetChecks(s *harness.Suite) {
	topic := s.Topic("offsets")
	at := func(p0, p1 int) []string {
		return []string{fmt.Sprintf("%s:0:%d", topic, p0), fmt.Sprintf("%s:1:%d", topic, p1)}
	}
	s.Check("get-offsets: the special times", func(c *harness.Check) {
		c.CreateTopic(topic, "--partitions", "2")
		c.Produce(topic, checks.Text(checks.Numbers(1, 20)), "--sync", "--command-property",
			"partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner")
		for _, time := range []string{"-1", "latest"} {
			c.SameLines(c.Kafka("get-offsets", "--topic", topic, "--time", time), at(10, 10)...)
		}
		for _, time := range []string{"-2", "earliest", "-4", "earliest-local", "0"} {
			c.SameLines(c.Kafka("get-offsets", "--topic", topic, "--time", time), at(0, 0)...)
		}
		// Each record was a request of its own, so that the last one is the latest.
		for _, time := range []string{"-3", "max-timestamp"} {
			c.Matches(c.Kafka("get-offsets", "--topic", topic, "--time", time), "^"+topic+`:0:\d$`, "^"+topic+`:1:\d$`)
		}
		// Nothing is tiered: no offset, which the tool prints as no line.
		for _, time := range []string{"-5", "latest-tiered", "-6", "earliest-pending-upload"} {
			c.Equal("offsets at "+time, c.Kafka("get-offsets", "--topic", topic, "--time", time), "")
		}
	})
	s.Check("get-offsets: a time after the last record, partitions by pattern", func(c *harness.Check) {
		c.SameLines(c.Kafka("get-offsets", "--topic-partitions", topic+":1"), at(10, 10)[1])
		out := c.Kafka("get-offsets", "--topic", topic, "--time", "32503680000000")
		c.Lacks(out, `:\d+:[1-9]`)
	})
	s.Check("delete-records", func(c *harness.Check) {
		request := filepath.Join(c.Tools.Cache, "delete-records-"+c.Broker.RunID+".json")
		defer os.Remove(request)
		deleteTo := func(offset int) string {
			json := fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0,"offset":%d}]}`, topic, offset)
			c.WriteFile(request, json)
			return c.Kafka("delete-records", "--offset-json-file", request)
		}
		c.Matches(deleteTo(4), `^partition: `+topic+`-0\s+low_watermark: 4$`)
		c.SameLines(c.Kafka("get-offsets", "--topic", topic, "--time", "earliest"), at(4, 0)...)
		c.Matches(c.Consume(topic, "6", "--formatter-property", "print.offset=true", "--partition", "0"), `^Offset:4\t`)
		c.Matches(deleteTo(-1), `low_watermark: 10$`)
		c.SameLines(c.Kafka("get-offsets", "--topic", topic, "--time", "earliest"), at(10, 0)...)
		c.Matches(deleteTo(99), `OffsetOutOfRangeException`)
	})
}
