package interop

import (
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// kcat runs kcat against the broker and returns its standard output.
func (c *check) kcat(stdin string, args ...string) string {
	all := append([]string{c.tools.kcat, "-b", c.broker.addr}, args...)
	return c.Exec(line{Name: "kcat " + strings.Join(args, " "), Args: all, Stdin: stdin})
}

// kcatProduce writes lines to a topic with acks=all.
func (c *check) kcatProduce(topic, lines string, args ...string) {
	c.kcat(lines, append([]string{"-P", "-t", topic, "-X", "topic.request.required.acks=-1"}, args...)...)
}

// kcatConsume reads a topic from its beginning to its end.
func (c *check) kcatConsume(topic string, args ...string) string {
	return c.kcat("", append([]string{"-C", "-t", topic, "-o", "beginning", "-e", "-q"}, args...)...)
}

// readCommitted reads a topic's committed records with kcat. Nothing may be produced meanwhile, or kcat would not reach
// the end.
func (c *check) readCommitted(topic, format string) string {
	return c.kcatConsume(topic, "-X", "isolation.level=read_committed", "-f", format+`\n`)
}

// awaitCommittedRecords waits until a topic has count committed records.
func (c *check) awaitCommittedRecords(topic string, count int) {
	c.Exec(line{
		Name: fmt.Sprintf("%d records of %s", count, topic), Limit: 2 * time.Minute,
		Args: []string{
			c.tools.kcat, "-b", c.broker.addr, "-C", "-t", topic, "-o", "beginning", "-c", fmt.Sprint(count), "-q",
			"-X", "isolation.level=read_committed", "-f", ".",
		},
	})
}

// kcatSend produces lines with kcat. It returns an error and fails no check, so that it can run in the background.
func (s *suiteRun) kcatSend(topic, lines string, args ...string) error {
	all := append([]string{s.tools.kcat, "-b", s.broker.addr, "-P", "-t", topic, "-X", "topic.request.required.acks=-1"}, args...)
	return command.Succeed(s.Ctx, line{Args: all, Stdin: lines})
}
