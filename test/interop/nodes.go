package interop

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// openCluster starts three nodes, each with the flags for its id. flags may be nil.
func openCluster(ctx context.Context, o options, flags func(id int) []string) (*cluster.Cluster, error) {
	c, err := cluster.Chronik(o.server)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		if flags != nil {
			n.Configure(flags(n.ID)...)
		}
	}
	if err := c.Start(ctx, 1, 2, 3); err != nil {
		return nil, errors.Join(err, c.Close(o.keep))
	}
	return c, nil
}

// awaitBrokers returns when all nodes serve. A node listens before it has registered, and a topic
// with a replica on each is refused until then.
func awaitBrokers(ctx context.Context, c *cluster.Cluster) error {
	return cluster.Await(ctx, startMax, 10*time.Millisecond, func(ctx context.Context) error {
		for _, n := range c.Nodes {
			if known, err := cluster.Brokers(ctx, n.Addr); known != len(c.Nodes) {
				return errors.Join(fmt.Errorf("node %d knows %d brokers", n.ID, known), err)
			}
		}
		return nil
	})
}

// stopsCleanly interrupts all running nodes at once. It checks that they exit with code 0, and have logged no error
// but those that contain an expected text.
func (s *suiteRun) stopsCleanly(c *cluster.Cluster, expected ...string) {
	s.check("stop cleanly and log no ERROR", func(check *check) {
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

// stop shuts processes down gracefully, one after the other.
func (c *check) stop(processes ...*cluster.Node) {
	for _, n := range processes {
		_, err := n.Stop()
		c.NoError(err)
	}
}

// otherNodes returns the ids of the other nodes.
func otherNodes(id int) []int {
	var ids []int
	for other := 1; other <= cluster.Size; other++ {
		if other != id {
			ids = append(ids, other)
		}
	}
	return ids
}

// nodeName is the name of a node in certificates and file names.
func nodeName(id int) string { return fmt.Sprint("node-", id) }

// serverPath finds chronik-server from any directory.
func (c *check) serverPath() string {
	path, err := filepath.Abs(c.options.server)
	c.NoError(err)
	return path
}

// chronikLine returns a command line of the chronik that is beside a chronik-server.
func chronikLine(server, brokers string, args ...string) line {
	return line{Args: append([]string{filepath.Join(filepath.Dir(server), "chronik"), "--brokers", brokers}, args...)}
}
