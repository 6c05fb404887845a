package brokertest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// outageLinesMax is how many lines a node may log while another goes and comes back: a few for
// each step, and none for each partition.
const outageLinesMax = 60

// since returns the log without its first lines.
func (p *Process) since(lines int) []string { return strings.Split(p.Log(), "\n")[lines:] }

// awaitSince waits until one of those has text in it.
func (p *Process) awaitSince(lines int, text string) {
	p.t.Helper()
	require.Eventually(p.t, func() error {
		if log := strings.Join(p.since(lines), "\n"); !strings.Contains(log, text) {
			return fmt.Errorf("%q is not in\n%s", text, log)
		}
		return nil
	})
}

// Goal: when a node with a hundred replicas goes down, each other node logs one warning, and one line when it is back.
func TestANodeOutageLogsOneWarning(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	c := NewProcesses(t)
	c.Start(1, 2, 3)
	c.Client().CreateTopic("many", 100, 3)
	f := func(reason string, goes func(*Process) error) {
		t.Helper()
		var lines [2]int
		for i, p := range c.Nodes[:2] {
			lines[i] = len(p.since(0))
		}
		must(t, goes(c.Nodes[2]))
		for i, p := range c.Nodes[:2] {
			p.awaitSince(lines[i], `Node is down node=3 reason=`+reason+` partitions=100 unavailable=0`)
		}
		c.Start(3)
		for i, p := range c.Nodes[:2] {
			p.awaitSince(lines[i], "Node is back node=3")
			read := p.since(lines[i])
			warnings := 0
			for _, line := range read {
				if strings.Contains(line, " WRN ") {
					warnings++
				}
			}
			if warnings != 1 || len(read) > outageLinesMax {
				t.Errorf("node %d has %d warnings in %d lines:\n%s", i+1, warnings, len(read), strings.Join(read, "\n"))
			}
		}
	}
	f(`"silent, gone, or stuck"`, func(p *Process) error { p.Kill(); return nil })
	f("stopped", func(p *Process) error { return p.Interrupt(Context(t)) })
}
