package harness

import (
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// Kcat runs kcat against the broker and returns its standard output.
func (c *Check) Kcat(stdin string, args ...string) string {
	all := append([]string{c.Tools.Kcat, "-b", c.Broker.Addr}, args...)
	return c.Exec(command.Line{Name: "kcat " + strings.Join(args, " "), Args: all, Stdin: stdin})
}

// KcatProduce writes lines to a topic with acks=all.
func (c *Check) KcatProduce(topic, lines string, args ...string) {
	c.Kcat(lines, append([]string{"-P", "-t", topic, "-X", "topic.request.required.acks=-1"}, args...)...)
}

// KcatConsume reads a topic from its beginning to its end.
func (c *Check) KcatConsume(topic string, args ...string) string {
	return c.Kcat("", append([]string{"-C", "-t", topic, "-o", "beginning", "-e", "-q"}, args...)...)
}

// ReadCommitted reads a topic's committed records with kcat. Nothing may be produced meanwhile, or kcat would not reach
// the end.
func (c *Check) ReadCommitted(topic, format string) string {
	return c.KcatConsume(topic, "-X", "isolation.level=read_committed", "-f", format+`\n`)
}

// AwaitCommittedRecords waits until a topic has count committed records.
func (c *Check) AwaitCommittedRecords(topic string, count int) {
	c.Exec(command.Line{
		Name: fmt.Sprintf("%d records of %s", count, topic), Limit: 2 * time.Minute,
		Args: []string{
			c.Tools.Kcat, "-b", c.Broker.Addr, "-C", "-t", topic, "-o", "beginning", "-c", fmt.Sprint(count), "-q",
			"-X", "isolation.level=read_committed", "-f", ".",
		},
	})
}

// KcatSend produces lines with kcat. It returns an error and fails no check, so that it can run in the background.
func (s *Suite) KcatSend(topic, lines string, args ...string) error {
	all := append([]string{s.Tools.Kcat, "-b", s.Broker.Addr, "-P", "-t", topic, "-X", "topic.request.required.acks=-1"}, args...)
	return command.Succeed(s.Ctx, command.Line{Args: all, Stdin: lines})
}
