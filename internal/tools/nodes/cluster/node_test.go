package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes"
)

// run starts a cluster whose nodes run a shell script and have no addresses.
func run(t *testing.T, script string) *Cluster {
	t.Helper()
	c, err := Custom(func(int, string) []string { return []string{"sh", "-c", script} })
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(false) })
	for _, n := range c.Nodes {
		require.NoError(t, n.Start())
	}
	return c
}

// wantError fails the test unless err contains all texts, in that order.
func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	rest := fmt.Sprint(err)
	var found bool
	for _, text := range texts {
		if _, rest, found = strings.Cut(rest, text); err == nil || !found {
			t.Fatalf("%q is missing or out of order in\n%v", text, err)
		}
	}
}

func TestUnexpectedExitsAreReported(t *testing.T) {
	c := run(t, "seq 1 100; exit 7")
	for _, n := range c.Nodes {
		<-n.process.Ended()
	}
	wantError(t, c.UnexpectedExits(), "node 1 has ended by itself, with exit status 7; it has printed last:\n41\n", "\n100\n",
		"node 2 has", "node 3 has")
	wantError(t, c.Node(1).Kill(), "node 1 has ended by itself, with exit status 7", "\n100")
	wantError(t, c.Node(2).Interrupt(), "node 2 has ended by itself, with exit status 7", "\n100")
	wantError(t, c.Node(3).Pause(), "node 3 has ended by itself, with exit status 7", "\n100")
	if c.Node(1).Running() || c.Node(1).UnexpectedExit() != nil {
		t.Error("node 1 still runs, or its exit is reported twice")
	}
}

func TestLogIsQuotedAfterItsDirectoryIsGone(t *testing.T) {
	c := run(t, "echo why >&2; read -r wait")
	<-c.Node(1).process.Ended() // there is nothing to read
	require.NoError(t, os.RemoveAll(c.Dir))
	wantError(t, c.Node(1).UnexpectedExit(), "node 1 has ended by itself, with exit status 1", "\nwhy")
}

func TestRequestedExitsAreNotReported(t *testing.T) {
	c := run(t, "trap 'exit 0' INT; echo ready; while :; do sleep 0.01; done")
	require.NoError(t, c.UnexpectedExits())
	if err := c.Node(1).Kill(); err != nil {
		t.Error(err)
	}
	if err := c.Node(2).Interrupt(); err != nil {
		t.Error(err)
	}
	<-c.Node(2).process.Ended()
	if err := c.UnexpectedExits(); err != nil {
		t.Error(err)
	}
}

// Close removes the cluster's directory and ends its processes.
func TestAClusterLeavesNothing(t *testing.T) {
	c := run(t, "sleep 1000")
	var processes []*nodes.Process
	for _, n := range c.Nodes {
		processes = append(processes, n.process)
	}
	if err := c.Close(false); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(c.Dir); !os.IsNotExist(err) {
		t.Errorf("%s is there: %v", c.Dir, err)
	}
	for _, p := range processes {
		if p.Running() {
			t.Errorf("process %d runs", p.PID())
		}
	}
}

// All runs of a node share one log file, but only the current run counts.
func TestAnEarlierRunDoesNotMakeANodeReady(t *testing.T) {
	dir := t.TempDir()
	n := ProgramNode(Spec{ID: 1, WorkDir: dir, LogPath: filepath.Join(dir, "log")}, "sh", "-c", "mkdir once && echo "+ReadyMessage)
	require.NoError(t, n.Start())
	require.NoError(t, n.AwaitReady(t.Context()))
	<-n.Process().Ended()
	require.NoError(t, n.Start())
	wantError(t, n.AwaitReady(t.Context()), "node 1 has ended with exit status 1, and has not logged", "mkdir")
}
