package interop

import (
	"strconv"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
)

// line is a command line; there are many.
type line = command.Line

// suiteRun is one suite while it runs.
type suiteRun struct {
	*checks.Suite
	tools   *tools
	broker  *broker
	options options
}

// clone returns a copy of the suite whose options, broker and Explain function can be changed independently.
func (s *suiteRun) clone() *suiteRun {
	return &suiteRun{Suite: new(*s.Suite), tools: s.tools, broker: new(*s.broker), options: s.options}
}

// topic returns a name that this suite alone uses in this run.
func (s *suiteRun) topic(name string) string {
	return "interop-" + s.broker.runID + "-" + s.Name + "-" + name
}

// check is one check of a suite while it runs.
type check struct {
	*checks.Check
	*suiteRun
}

// check runs f, records its result, and reports whether it passed.
func (s *suiteRun) check(name string, f func(c *check)) (passed bool) {
	s.Suite.Check(name, func(c *checks.Check) {
		f(&check{Check: c, suiteRun: s})
		passed = true
	})
	return passed
}

// numbers and text make records for the console producer.
func numbers(first, last int) []string { return checks.Numbers(first, last) }
func text(lines []string) string       { return checks.Text(lines) }

// arguments returns a client program's arguments: the bootstrap server, the prefix of its topics, and the number of
// brokers.
func (s *suiteRun) arguments() []string {
	return []string{s.broker.addr, s.topic(""), strconv.Itoa(s.broker.brokers)}
}
