package harness

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

const (
	// StartTimeout bounds the wait for a node to serve. It is far above the tenth of a second that a start takes.
	StartTimeout = 20 * time.Second
	// stopTimeout is how long a broker may take to flush and exit.
	stopTimeout = 20 * time.Second
)

// Broker is the broker under test: a single node that this run started, an external broker, or nodes of a cluster.
type Broker struct {
	Addr    string // the value of bootstrap.servers
	Brokers int    // the number of brokers in its cluster
	RunID   string // a random part of topic and group names, which keeps runs apart
	DataDir string // empty if unknown

	single *cluster.Cluster // nil unless this run started a single node
	keep   bool             // closing the broker leaves its directory
}

// OpenBroker returns the external broker or the data directory that the options name. If they name neither, it starts a
// single node. The caller must close the broker.
func OpenBroker(ctx context.Context, o Options) (*Broker, error) {
	b := &Broker{keep: o.Keep, RunID: NewRunID(), DataDir: o.DataDir, Addr: o.Broker, Brokers: 1}
	var err error
	switch {
	case o.Broker != "":
		b.Brokers, err = cluster.Brokers(ctx, o.Broker)
		return b, err
	case o.DataDir != "":
		return b, nil
	}
	// All settings are the defaults, except for the initial rebalance delay, which would cost each group three seconds.
	if b.single, err = cluster.OneChronik(o.Server, NoRebalanceDelay); err != nil {
		return nil, err
	}
	node := b.node()
	node.Advertise(Loopback)
	b.Addr = node.Addr
	b.DataDir = node.DataDir
	if err := b.Start(ctx); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// Owned reports whether the broker is a single node that this run started, and may therefore stop and restart.
func (b *Broker) Owned() bool { return b.single != nil }

func (b *Broker) node() *cluster.Node { return b.single.Node(1) }

// NewRunID returns a random value for Broker.RunID.
func NewRunID() string { return strings.ToLower(rand.Text()[:6]) }

// Replicas returns the default replication factor.
func (b *Broker) Replicas() int { return min(3, b.Brokers) }

// Start starts an owned broker, and waits until it accepts connections.
func (b *Broker) Start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, StartTimeout)
	defer cancel()
	return b.single.Start(ctx, 1)
}

// EnsureStarted starts an owned broker unless it is running.
func (b *Broker) EnsureStarted(ctx context.Context) error {
	if b.node().Running() {
		return nil
	}
	return b.Start(ctx)
}

// UnexpectedExit returns an error if an owned broker has exited without being asked to.
func (b *Broker) UnexpectedExit() error {
	if !b.Owned() {
		return nil
	}
	return b.node().UnexpectedExit()
}

// Stop sends SIGTERM to an owned broker that is running, and returns an error unless the exit code is 0.
func (b *Broker) Stop() error {
	if !b.Owned() || !b.node().Running() {
		return nil
	}
	return errors.Join(b.node().Terminate(), b.node().AwaitExitWithin(stopTimeout))
}

// LoggedErrors returns the ERROR lines of an owned broker's log. That level calls for an operator, and no client request
// may cause it.
func (b *Broker) LoggedErrors() error { return errorsInLog(b.node().LogPath) }

// Close stops an owned broker, and removes its directory unless -keep is set.
func (b *Broker) Close() {
	if err := b.Stop(); err != nil {
		fmt.Fprintln(os.Stderr, "interop:", err)
	}
	if !b.Owned() {
		return
	}
	if b.keep {
		fmt.Println("kept", b.single.Dir)
	}
	if err := b.single.Close(b.keep); err != nil {
		fmt.Fprintln(os.Stderr, "interop:", err)
	}
}
