package nodetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// outageLinesMax is how many lines a node may log while another goes and comes back: a few for
// each step, and none for each partition.
const outageLinesMax = 60

// loggedSince returns the log without its first lines.
func loggedSince(p *brokertest.Process, lines int) []string {
	return strings.Split(p.Log(), "\n")[lines:]
}

// awaitLoggedSince waits until one of those has text in it.
func awaitLoggedSince(p *brokertest.Process, lines int, text string) {
	p.T.Helper()
	require.Eventually(p.T, func() error {
		if log := strings.Join(loggedSince(p, lines), "\n"); !strings.Contains(log, text) {
			return fmt.Errorf("%q is not in\n%s", text, log)
		}
		return nil
	})
}

// Goal: when a node with a hundred replicas goes down, each other node logs one warning, and one line when it is back.
func TestANodeOutageLogsOneWarning(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	c := brokertest.NewProcesses(t)
	c.Start(1, 2, 3)
	c.Client().CreateTopic("many", 100, 3)
	f := func(reason string, goes func(*brokertest.Process) error) {
		t.Helper()
		var lines [2]int
		for i, p := range c.Nodes[:2] {
			lines[i] = len(loggedSince(p, 0))
		}
		require.NoError(t, goes(c.Nodes[2]))
		for i, p := range c.Nodes[:2] {
			awaitLoggedSince(p, lines[i], `Node is down node=3 reason=`+reason+` partitions=100 unavailable=0`)
		}
		c.Start(3)
		for i, p := range c.Nodes[:2] {
			awaitLoggedSince(p, lines[i], "Node is back node=3")
			read := loggedSince(p, lines[i])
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
	f(`"silent, gone, or stuck"`, func(p *brokertest.Process) error { p.Kill(); return nil })
	f("stopped", func(p *brokertest.Process) error { return p.Interrupt(brokertest.Context(t)) })
}
