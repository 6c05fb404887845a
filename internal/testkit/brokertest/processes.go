package brokertest

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Processes is a cluster of three chronik-server processes, with the command line that
// the documentation names. They are killed when the test ends.
type Processes struct {
	Nodes  [ClusterSize]*Process // nil: not started
	Binary string                // the path of chronik-server
	Specs  []cluster.Spec        // by id - 1; a change applies from the next start on

	t   testing.TB
	all []*Process // that were ever started
}

// NewProcesses makes a cluster of processes that are not started yet. Settings are
// name=value, as for --override.
func NewProcesses(t testing.TB, settings ...string) *Processes {
	t.Helper()
	binary := Build(t)
	specs, err := cluster.NewSpecs(ClusterSize, t.TempDir())
	must(t, err)
	for i := range specs {
		specs[i].Flags = []string{"--admin-addr", "none", "--log-format", "text"}
		specs[i].Settings = append([]string{LongSessionTimeout}, settings...)
	}
	return &Processes{t: t, Binary: binary, Specs: specs}
}

// Arguments is a node's command line.
func (c *Processes) Arguments(id int) []string { return c.Specs[id-1].ChronikArgs() }

// Launch starts nodes, one right after the other.
func (c *Processes) Launch(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.Nodes[id-1] = Launch(c.t, c.Binary, c.Arguments(id)...)
		c.all = append(c.all, c.Nodes[id-1])
	}
}

// Await waits until nodes serve clients.
func (c *Processes) Await(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.Nodes[id-1].AwaitReady()
	}
}

// Start starts nodes, and waits until they serve clients.
func (c *Processes) Start(ids ...int) {
	c.t.Helper()
	c.Launch(ids...)
	c.Await(ids...)
}

// Kill is kill -9 of nodes; it returns when they are gone.
func (c *Processes) Kill(ids ...int) {
	for _, id := range ids {
		c.Nodes[id-1].Kill()
	}
}

// Addr is where clients find a node.
func (c *Processes) Addr(id int) string { return c.Specs[id-1].Addr() }

// Client is a client that knows all nodes; closed with the test.
func (c *Processes) Client(opts ...kgo.Opt) *testclient.Client {
	c.t.Helper()
	return Client(c.t, "", append(opts, kgo.SeedBrokers(c.Addr(1), c.Addr(2), c.Addr(3)))...)
}

// ExpectNoErrors fails the test if any run of a node has logged an error or a panic.
func (c *Processes) ExpectNoErrors(t *testing.T) {
	t.Helper()
	for _, p := range c.all {
		for line := range strings.Lines(p.Log()) {
			if strings.Contains(line, " ERR ") || strings.Contains(line, "panic") {
				t.Errorf("%s: %s", p.command, line)
			}
		}
	}
}
