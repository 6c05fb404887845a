package cluster

import (
	"fmt"
	"path/filepath"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes"
)

// terminatedJVM is the JVM's exit code after SIGTERM, once its shutdown hooks have run.
const terminatedJVM = 128 + int(syscall.SIGTERM)

// Terminate asks the process to stop with SIGTERM, as a service manager does, and does not wait for the exit.
func (n *Node) Terminate() error { return n.process.Signal(syscall.SIGTERM) }

// AwaitExitWithin waits for a node that was asked to stop, and checks that it shut down cleanly. After limit, it kills the
// node and returns an error.
func (n *Node) AwaitExitWithin(limit time.Duration) error {
	p := n.process
	n.process = nil
	return p.AwaitEnd(limit)
}

// KafkaService prepares an Apache Kafka node that has the given command line, and is to be stopped with Terminate. The node
// logs to the cluster's directory. It is not added to Nodes, and not started.
func (c *Cluster) KafkaService(id int, args []string) *Node {
	return &Node{
		ID:      id,
		LogPath: filepath.Join(c.Dir, fmt.Sprintf("kafka%d.log", id)),
		program: nodes.Program{Args: args, CleanExitCode: terminatedJVM},
	}
}
