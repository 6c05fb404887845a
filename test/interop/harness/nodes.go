package harness

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// StartCluster starts three nodes, each with the flags for its id. flags may be nil.
func StartCluster(ctx context.Context, o Options, flags func(id int) []string) (*cluster.Cluster, error) {
	c, err := cluster.Chronik(o.Server)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		if flags != nil {
			n.Configure(flags(n.ID)...)
		}
	}
	if err := c.Start(ctx, 1, 2, 3); err != nil {
		return nil, errors.Join(err, c.Close(o.Keep))
	}
	return c, nil
}

// AwaitBrokers returns when all nodes serve. A node listens before it has registered, and a topic
// with a replica on each is refused until then.
func AwaitBrokers(ctx context.Context, c *cluster.Cluster) error {
	return cluster.Await(ctx, StartTimeout, 10*time.Millisecond, func(ctx context.Context) error {
		for _, n := range c.Nodes {
			if known, err := cluster.Brokers(ctx, n.Addr); known != len(c.Nodes) {
				return errors.Join(fmt.Errorf("node %d knows %d brokers", n.ID, known), err)
			}
		}
		return nil
	})
}

// StopsCleanly interrupts all running nodes at once. It checks that they exit with code 0, and have logged no error
// but those that contain an expected text.
func (s *Suite) StopsCleanly(c *cluster.Cluster, expected ...string) {
	s.Check("stop cleanly and log no ERROR", func(check *Check) {
		running := slices.Clone(c.Running())
		for _, n := range running {
			check.NoError(n.Interrupt())
		}
		for _, n := range running {
			check.NoError(n.AwaitExit())
		}
		for _, n := range c.Nodes {
			check.NoError(errorsInLog(n.LogPath, expected...))
		}
	})
}

// StopNodes shuts processes down gracefully, one after the other.
func (c *Check) StopNodes(processes ...*cluster.Node) {
	for _, n := range processes {
		_, err := n.Stop()
		c.NoError(err)
	}
}

// OtherNodes returns the ids of the other nodes.
func OtherNodes(id int) []int {
	var ids []int
	for other := 1; other <= cluster.Size; other++ {
		if other != id {
			ids = append(ids, other)
		}
	}
	return ids
}

// NodeName is the name of a node in certificates and file names.
func NodeName(id int) string { return fmt.Sprint("node-", id) }

// ServerPath returns the absolute path of chronik-server.
func (c *Check) ServerPath() string {
	path, err := filepath.Abs(c.Options.Server)
	c.NoError(err)
	return path
}

// ChronikLine returns a command line of the chronik that is beside a chronik-server.
func ChronikLine(server, brokers string, args ...string) command.Line {
	return command.Line{Args: append([]string{filepath.Join(filepath.Dir(server), "chronik"), "--brokers", brokers}, args...)}
}
