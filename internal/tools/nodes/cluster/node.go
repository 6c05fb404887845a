package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/command"
)

const (
	// listenTimeout is far above a JVM's start time.
	listenTimeout = 60 * time.Second
	// exitTimeout is how long a node may take to hand over leadership, flush and exit.
	exitTimeout = 30 * time.Second
)

// Node is one node of a cluster, running or not.
type Node struct {
	ID   int
	Addr string // host and port of the plaintext listener
	// SecureAddr is the address of the TLS listener, once the cluster is secured.
	SecureAddr string
	// ClusterAddr is where the other nodes connect to this one.
	ClusterAddr string
	DataDir     string
	LogPath     string // the output of all its runs

	program   nodes.Program
	serverArg int                                   // index of the chronik-server executable in program.Args
	flags     []string                              // inserted before the other arguments
	secure    func(protocol, keystore string) error // adds a listener at SecureAddr, from the next start on
	format    *command.Line                         // formats the data directory; only Kafka needs that
	process   *nodes.Process                        // nil if the node was not started, or was stopped
}

// AdminAddr returns the default address of a chronik node's admin listener.
func (n *Node) AdminAddr() string {
	host, port, _ := net.SplitHostPort(n.Addr) // Addr is always host:port
	number, _ := strconv.Atoi(port)
	return net.JoinHostPort(host, strconv.Itoa(number+nodes.AdminPortOffset))
}

// CommandLine returns the command that starts the node.
func (n *Node) CommandLine() string {
	return strings.Join(n.arguments(), " ")
}

func (n *Node) arguments() []string {
	return slices.Concat(n.program.Args[:n.serverArg+1], n.flags, n.program.Args[n.serverArg+1:])
}

// Configure sets extra flags for a chronik node's next start. They replace those of an earlier call.
func (n *Node) Configure(flags ...string) { n.flags = flags }

// Use makes a chronik node run another executable, from its next start on.
func (n *Node) Use(server string) { n.program.Args[n.serverArg] = server }

// Process returns the node's current run: nil before Start, and after Kill or Stop. The result stays valid after the node
// has ended or restarted, so a caller can send any signal, and read that run's log and exit status.
func (n *Node) Process() *nodes.Process { return n.process }

// PID returns the process id of a running node.
func (n *Node) PID() int { return n.process.PID() }

// Running reports whether the node was started and has not been ended.
func (n *Node) Running() bool { return n.process != nil }

// UnexpectedExit returns an error with the exit status and last log lines if the node has exited unexpectedly, and nil otherwise.
func (n *Node) UnexpectedExit() error {
	if n.process == nil {
		return nil
	}
	return n.process.UnexpectedExit()
}

// Start runs the node's process, and does not wait for it.
func (n *Node) Start() (err error) {
	p := n.program
	p.Name = fmt.Sprint("node ", n.ID)
	if n.ID == 0 { // a literal command line, whose node id is unknown
		p.Name = "the node"
	}
	p.Args = n.arguments()
	p.Log = n.LogPath
	n.process, err = p.Start()
	return err
}

// AwaitListening returns when the node accepts connections of clients.
func (n *Node) AwaitListening(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, listenTimeout)
	defer cancel()
	err := n.process.AwaitListening(ctx, n.Addr)
	if !n.process.Running() {
		n.process = nil
	}
	return err
}

// AwaitReady returns when a chronik node has logged that it serves clients, for which it needs a quorum.
func (n *Node) AwaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, listenTimeout)
	defer cancel()
	return n.process.AwaitLog(ctx, ReadyMessage)
}

// Kill sends SIGKILL and waits for the exit. It returns an error if the node had exited unexpectedly.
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

// AwaitExit waits for a node that was interrupted, and checks that it shut down cleanly.
func (n *Node) AwaitExit() error {
	p := n.process
	n.process = nil
	return p.AwaitEnd(exitTimeout)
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
