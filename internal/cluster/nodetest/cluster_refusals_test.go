package nodetest_test

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// withOption returns a copy of a command line with another value for an option.
func withOption(args []string, option, value string) []string {
	args = slices.Clone(args)
	args[slices.Index(args, option)+1] = value
	return args
}

// expectRefusedStart starts a process that must exit with code 1, and with one of the reasons in its last line.
func expectRefusedStart(t *testing.T, binary string, args []string, why ...string) {
	t.Helper()
	p := brokertest.Launch(t, binary, args...)
	err := p.Ended(brokertest.Context(t))
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok || exit.ExitCode() != 1 {
		t.Errorf("it ended with %v:\n%s", err, p.Log())
	}
	said := p.Log()
	said = said[strings.LastIndex(said, "\n")+1:]
	if !strings.HasPrefix(said, "chronik-server: ") || !slices.ContainsFunc(why, func(w string) bool { return strings.Contains(said, w) }) {
		t.Errorf("it said:\n%s", p.Log())
	}
}

// A node that does not belong to a cluster is told so, and stops; the cluster goes on,
// and lets the right one in again.
func TestForeignNodesAreRefused(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	c, others := brokertest.NewProcesses(t), brokertest.NewProcesses(t)
	others.Start(1, 2, 3)
	others.Kill(1, 2, 3)
	c.Start(1, 2, 3)
	c.Kill(3)
	right := c.Arguments(3)
	t.Run("the directory of another node", func(t *testing.T) {
		expectRefusedStart(t, c.Binary, withOption(right, "--node-id", "4"), "belongs to node 3, and this node is 4")
	})
	t.Run("a node that is not one of the peers", func(t *testing.T) {
		stranger := withOption(withOption(right, "--node-id", "4"), "--data-dir", filepath.Join(t.TempDir(), "node4"))
		expectRefusedStart(t, c.Binary, stranger,
			"node 4 was to begin one with the voters [1 2 4]: start it without --bootstrap to have it join")
	})
	t.Run("neither a cluster to begin nor one to join", func(t *testing.T) {
		fresh := withOption(right, "--data-dir", filepath.Join(t.TempDir(), "node3"))
		fresh = slices.DeleteFunc(slices.Delete(fresh, slices.Index(fresh, "--peers"), slices.Index(fresh, "--peers")+2),
			func(arg string) bool { return arg == "--bootstrap" })
		expectRefusedStart(t, c.Binary, fresh,
			"is empty: give --bootstrap to begin a cluster, --peers that name a node of the cluster to join")
	})
	t.Run("a voter with an emptied directory", func(t *testing.T) {
		for range 3 {
			expectRefusedStart(t, c.Binary, withOption(right, "--data-dir", filepath.Join(t.TempDir(), "node3")),
				"comes with an empty data directory")
		}
	})
	t.Run("another cluster's directory", func(t *testing.T) {
		expectRefusedStart(t, c.Binary, withOption(right, "--data-dir", others.Specs[2].DataDir), "data directory is of cluster")
	})
	t.Run("another cluster's directory when all start", func(t *testing.T) {
		c.Kill(1, 2)
		c.Launch(1, 2)
		expectRefusedStart(t, c.Binary, withOption(right, "--data-dir", others.Specs[2].DataDir), "data directory is of cluster")
		c.Await(1, 2)
	})
	t.Run("a voter with an emptied directory when all start", func(t *testing.T) {
		c.Kill(1, 2)
		c.Launch(1, 2)
		expectRefusedStart(t, c.Binary, withOption(right, "--data-dir", filepath.Join(t.TempDir(), "node3")),
			"comes with an empty data directory")
		c.Await(1, 2)
	})
	c.Start(3)
	c.ExpectNoErrors(t)
}

// A node of another cluster, with the same id, may have taken a registered address. A starting node that knows the
// address only from its metadata is refused there, and keeps waiting for its own cluster.
func TestForeignNodeAtARegisteredAddressDoesNotStopAStart(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	c := brokertest.NewProcesses(t)
	c.Start(1, 2, 3)
	c.Kill(1, 2, 3)
	foreign := c.Arguments(1)
	foreign = slices.Delete(foreign, slices.Index(foreign, "--peers"), slices.Index(foreign, "--peers")+2)
	foreign = withOption(foreign, "--data-dir", filepath.Join(t.TempDir(), "foreign"))
	// Without an id of its own, it would take itself for node 1 on an emptied disk, and stop.
	brokertest.StartProcess(t, "env", append([]string{"CLUSTER_ID=" + otherID, c.Binary}, foreign...)...)
	third := brokertest.Launch(t, c.Binary, withOption(c.Arguments(3), "--peers", c.Specs[1].AsPeer())...)
	third.Await("A node does not accept this one")
	brokertest.Launch(t, c.Binary, withOption(c.Arguments(2), "--peers", c.Specs[2].AsPeer())...).AwaitReady()
	third.AwaitReady()
	if at := fmt.Sprint("address=127.0.0.1:", c.Specs[0].ClusterPort); !strings.Contains(third.Log(), at) {
		t.Errorf("it has not said %s:\n%s", at, third.Log())
	}
}

// A node that waits for others stops when it is asked to, and has broken nothing.
func TestNodeThatWaitsForOthersStops(t *testing.T) {
	t.Parallel()
	c := brokertest.NewProcesses(t)
	for range 2 {
		alone := brokertest.Launch(t, c.Binary, c.Arguments(1)...)
		alone.Await("Raft cluster initialized")
		if err := alone.Interrupt(brokertest.Context(t)); err != nil {
			t.Errorf("it stopped with %v:\n%s", err, alone.Log())
		}
	}
	c.Start(2, 1) // a majority suffices
	c.Start(3)
}
