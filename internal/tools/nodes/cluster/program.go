package cluster

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/tools/nodes"
)

// ProgramNode prepares a node with a literal command line, without starting it. The node runs at the place, and with the
// environment, working directory and log file, of s. No argument is derived from s.
func ProgramNode(s Spec, args ...string) *Node {
	return &Node{
		ID: s.ID, Addr: s.Addr(), ClusterAddr: s.ClusterAddr(), DataDir: s.DataDir, LogPath: s.LogPath,
		program:   nodes.Program{Args: slices.Concat(s.Inside, args), Env: s.Env, Dir: s.WorkDir},
		serverArg: len(s.Inside),
	}
}

// Custom prepares three nodes with the given command lines, without starting them. The nodes have no Addr or ClusterAddr.
func Custom(commandLine func(id int, dataDir string) []string) (*Cluster, error) {
	return newCluster("custom", Size, localhost, func(s Spec) (*Node, error) {
		return ProgramNode(Spec{ID: s.ID, DataDir: s.DataDir, LogPath: s.LogPath}, commandLine(s.ID, s.DataDir)...), nil
	})
}

// Bare returns a cluster that has a directory but no nodes yet. AddProgram adds them.
func Bare() (*Cluster, error) { return newCluster("bare", 0, nil, nil) }

// AddProgram adds a node with an arbitrary command line, which runs in the cluster's directory with env added to the
// environment. addr is the address at which it will listen for clients, if any.
func (c *Cluster) AddProgram(addr string, env []string, args ...string) *Node {
	id := len(c.Nodes) + 1
	log := filepath.Join(c.Dir, fmt.Sprintf("program%d.log", id))
	n := ProgramNode(Spec{ID: id, LogPath: log, WorkDir: c.Dir, Env: env}, args...)
	n.Addr = addr
	c.Nodes = append(c.Nodes, n)
	return n
}

// FreePorts finds count consecutive free ports, and returns the first.
func FreePorts(count int) (first int, err error) {
	for row := 0; row < count; row++ {
		port, err := nodes.FreePort()
		if err != nil {
			return 0, err
		}
		if port != first+row {
			first, row = port, 0
		}
	}
	return first, nil
}
