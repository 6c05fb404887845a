package kafkatools

import (
	"context"
	"fmt"
	"regexp"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// groupChecks drive Kafka's consumer-groups tool.
func groupChecks(s *harness.Suite) {
	topic, group := s.Topic("groups"), s.Topic("group")
	groups := func(c *harness.Check, args ...string) string {
		return c.Kafka("consumer-groups", args...)
	}
	s.Check("consumer-groups: describe and list an empty group", func(c *harness.Check) {
		c.CreateTopic(topic, "--partitions", "2")
		c.Produce(topic, checks.Text(checks.Numbers(1, 20)), "--sync", "--command-property",
			"partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner")
		c.Consume(topic, "20", "--group", group)
		c.Matches(groups(c, "--list"), "^"+group+"$")
		c.Matches(groups(c, "--list", "--state"), "^"+group+`\s+Empty\s*$`)
		c.Matches(groups(c, "--list", "--type"), "^"+group+`\s+Classic\s*$`)
		c.Matches(c.Kafka("groups", "--list"), "^"+group+`\s+Classic\s+consumer\s*$`)
		describesGroup(c, group, topic, 10, 0)
		c.Matches(groups(c, "--describe", "--group", group, "--state"),
			"^"+group+`\s+(127\.0\.0\.1|localhost):\d+\s+\(\d+\)\s+(-\s+)?Empty\s+0$`)
		out := c.AnyCode(c.KafkaLine("consumer-groups", "--describe", "--group", group, "--members"))
		c.Matches(out.All(), "has no active members")
	})
	s.Check("configs: a group's settings", func(c *harness.Check) {
		entity := []string{"--entity-type", "groups", "--entity-name", group}
		c.Matches(c.Kafka("configs", append(entity, "--describe")...), "^Dynamic configs for group "+group+" are:$")
		out := c.KafkaFails("configs", append(entity, "--alter", "--add-config", "no.such.setting=1")...)
		c.Matches(out, `Invalid(Configuration|Request)Exception: .*no\.such\.setting`)
	})
	resets := []struct {
		name string
		args []string
		to   int
	}{
		{"to-earliest", []string{"--to-earliest"}, 0},
		{"shift-by", []string{"--shift-by", "3"}, 3},
		{"to-latest", []string{"--to-latest"}, 10},
		{"to-offset", []string{"--to-offset", "7"}, 7},
		{"to-datetime", []string{"--to-datetime", "2020-01-01T00:00:00.000"}, 0},
		{"by-duration", []string{"--by-duration", "PT24H"}, 0},
	}
	for _, r := range resets {
		s.Check("consumer-groups: reset-offsets "+r.name, func(c *harness.Check) {
			out := groups(c, append(r.args, "--reset-offsets", "--group", group, "--topic", topic, "--execute")...)
			c.Matches(out, "^"+group+`\s+`+topic+`\s+0\s+\d+$`, "^"+group+`\s+`+topic+`\s+1\s+\d+$`)
			describesGroup(c, group, topic, r.to, 10-r.to)
		})
	}
	s.Check("consumer-groups: members of a running group", func(c *harness.Check) { runningGroup(c, topic, s.Topic("running")) })
	s.Check("consumer-groups: delete offsets", func(c *harness.Check) {
		c.Matches(groups(c, "--delete-offsets", "--group", group, "--topic", topic+":1"), "^"+topic+`\s+1\s+Successful\s*$`)
		out := groups(c, "--describe", "--group", group)
		c.Matches(out, "^"+group+`\s+`+topic+`\s+0\s`)
		c.Lacks(out, "^"+group+`\s+`+topic+`\s+1\s+\d`)
	})
	s.Check("consumer-groups: delete", func(c *harness.Check) {
		c.Matches(groups(c, "--delete", "--group", group), "was successful")
		c.Lacks(groups(c, "--list"), "^"+group+"$")
		out := c.AnyCode(c.KafkaLine("consumer-groups", "--delete", "--group", group))
		c.Matches(out.All(), "GroupIdNotFoundException")
	})
}

// describesGroup checks that both partitions have the given committed offset and lag.
func describesGroup(c *harness.Check, group, topic string, offset, lag int) {
	out := c.Kafka("consumer-groups", "--describe", "--group", group)
	row := regexp.MustCompile("(?m)^" + group + `\s+` + topic + `\s+([01])\s+(\d+)\s+10\s+(\d+)\s`)
	rows := row.FindAllStringSubmatch(out, -1)
	c.Equal("partitions described", len(rows), 2)
	for _, r := range rows {
		c.Equal("committed offset and lag of partition "+r[1], r[2]+" "+r[3], fmt.Sprint(offset, lag))
	}
}

// runningGroup describes a group that has a member, and checks that it cannot be deleted or reset.
func runningGroup(c *harness.Check, topic, group string) {
	ctx, cancel := context.WithCancel(c.Ctx)
	defer cancel()
	cmd := c.KafkaLine("console-consumer", "--topic", topic, "--group", group,
		"--command-property", "client.id=interop-member", "--command-property", "group.instance.id=static-1")
	ended := make(chan error, 1)
	go func() {
		_, err := command.Run(ctx, cmd)
		ended <- err
	}()
	defer func() {
		cancel()
		<-ended // cancelled, as it says
	}()
	c.Eventually(func() error { // each attempt starts a JVM, and the member joins within about two
		out := c.Kafka("consumer-groups", "--describe", "--group", group, "--state")
		stable := regexp.MustCompile(`(?m)^` + group + `\s.*\srange\s+Stable\s+1$`).MatchString(out)
		return harness.ErrorUnless(stable, "group is not stable with one member:\n%s", out)
	})
	out := c.Kafka("consumer-groups", "--describe", "--group", group, "--members", "--verbose")
	c.Matches(out, "^"+group+`\s+static-1-\S+\s+static-1\s+/127\.0\.0\.1\s+interop-member\s+2\s.*`+topic+`(\(|:)0,\s?1`)
	out = c.Kafka("consumer-groups", "--describe", "--group", group, "--offsets")
	c.Matches(out, "^"+group+`\s+`+topic+`\s+0\s+\S+\s+10\s+\S+\s+static-1-\S+\s+/127\.0\.0\.1\s+interop-member`)
	refused := c.AnyCode(c.KafkaLine("consumer-groups", "--delete", "--group", group))
	c.Matches(refused.All(), "GroupNotEmptyException")
	refused = c.AnyCode(c.KafkaLine("consumer-groups", "--reset-offsets", "--to-earliest", "--group", group, "--topic", topic, "--execute"))
	c.Matches(refused.All(), `only be reset if the group .*is inactive|current state is Stable`)
}
