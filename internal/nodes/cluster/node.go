package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/nodes"
)

const (
	// listenMax is far above what the start of a JVM takes.
	listenMax = 60 * time.Second
	// exitMax is how long a node may take to hand over, flush and exit.
	exitMax = 30 * time.Second
)

// Node is one node of a cluster, running or not.
type Node struct {
	ID   int
	Addr string // for clients: host and port
	// SecureAddr is the same by TLS, once the cluster is secured.
	SecureAddr string
	// ClusterAddr is where chronik's nodes connect to each other.
	ClusterAddr string
	DataDir     string
	LogPath     string // what it prints, of all its runs

	program nodes.Program
	server  int                                   // where in the program's arguments that of a node of chronik's is
	flags   []string                              // what it is given before its other arguments
	secure  func(protocol, keystore string) error // has it listen at SecureAddr as well, from its next start on
	process *nodes.Process                        // nil where it was not started, or was ended
}

// CommandLine is what starts the node, as one types it.
func (n *Node) CommandLine() string {
	return strings.Join(n.arguments(), " ")
}

func (n *Node) arguments() []string {
	return slices.Concat(n.program.Args[:1], n.flags, n.program.Args[1:])
}

// Configure gives a node of chronik's flags for its next start, in place of those that
// were given here before.
func (n *Node) Configure(flags ...string) { n.flags = flags }

// Use has a node of chronik's run another build, from its next start on.
func (n *Node) Use(server string) { n.program.Args[n.server] = server }

// PID is the process of a node that runs.
func (n *Node) PID() int { return n.process.PID() }

// Running reports whether the node was started and has not been ended.
func (n *Node) Running() bool { return n.process != nil }

// Gone is nil where the node runs, or was ended from here; otherwise it says how the node
// has ended by itself, and what it has logged last.
func (n *Node) Gone() error {
	if n.process == nil {
		return nil
	}
	return n.process.Gone()
}

// Start runs the node's process, and does not wait for it.
func (n *Node) Start() (err error) {
	p := n.program
	p.Name, p.Args, p.Log = fmt.Sprint("node ", n.ID), n.arguments(), n.LogPath
	n.process, err = p.Start()
	return err
}

// AwaitListening returns when the node accepts connections of clients.
func (n *Node) AwaitListening(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, listenMax)
	defer cancel()
	err := n.process.AwaitListening(ctx, n.Addr)
	if !n.process.Runs() {
		n.process = nil
	}
	return err
}

// Kill ends the process with SIGKILL, and returns when it is gone. That it was gone before
// is an error.
func (n *Node) Kill() error {
	if n.process == nil {
		return nil
	}
	err := n.process.Kill()
	n.process = nil
	return err
}

// Pause stops the process with SIGSTOP; its connections stay open.
func (n *Node) Pause() error { return n.process.Pause() }

// Resume lets a paused process go on.
func (n *Node) Resume() error { return n.process.Resume() }

// Interrupt asks the process to stop, as Ctrl+C does, and does not wait for it.
func (n *Node) Interrupt() error { return n.process.Interrupt() }

// AwaitExit waits for the end of a process that was asked to stop, and demands
// the exit code of one that has stopped in order.
func (n *Node) AwaitExit() error {
	p := n.process
	n.process = nil
	return p.AwaitEnd(exitMax)
}

// Stop interrupts the node and returns how long it took to exit.
func (n *Node) Stop() (time.Duration, error) {
	if n.process == nil {
		return 0, nil
	}
	began := time.Now()
	if err := n.Interrupt(); err != nil {
		return 0, fmt.Errorf("stop node %d: %w", n.ID, err)
	}
	err := n.AwaitExit()
	return time.Since(began), err
}
