package harness

import (
	"strconv"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// Suite is one suite while it runs.
type Suite struct {
	*checks.Suite
	Tools   *toolchain.Tools
	Broker  *Broker
	Options Options
}

// Clone returns a copy of the suite whose options, broker and Explain function can be changed independently.
func (s *Suite) Clone() *Suite {
	return &Suite{Suite: new(*s.Suite), Tools: s.Tools, Broker: new(*s.Broker), Options: s.Options}
}

// Topic returns a name that this suite alone uses in this run.
func (s *Suite) Topic(name string) string {
	return "interop-" + s.Broker.RunID + "-" + s.Name + "-" + name
}

// Check is one check of a suite while it runs.
type Check struct {
	*checks.Check
	*Suite
}

// Check runs f, records its result, and reports whether it passed.
func (s *Suite) Check(name string, f func(c *Check)) (passed bool) {
	s.Suite.Check(name, func(c *checks.Check) {
		f(&Check{Check: c, Suite: s})
		passed = true
	})
	return passed
}

// ClientArguments returns a client program's arguments: the bootstrap server, the prefix of its topics, and the number of
// brokers.
func (s *Suite) ClientArguments() []string {
	return []string{s.Broker.Addr, s.Topic(""), strconv.Itoa(s.Broker.Brokers)}
}
