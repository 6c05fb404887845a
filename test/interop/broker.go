package interop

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
	// startMax is far above the tenth of a second that a start takes.
	startMax = 20 * time.Second
	// stopMax is how long a broker may take to flush and exit.
	stopMax = 20 * time.Second
)

// broker is the broker under test: a single node that this run started, an external broker, or nodes of a cluster.
type broker struct {
	addr    string // the value of bootstrap.servers
	brokers int    // the number of brokers in its cluster
	runID   string // a random part of topic and group names, which keeps runs apart
	dataDir string // empty if unknown

	single *cluster.Cluster // nil unless this run started a single node
	keep   bool             // closing the broker leaves its directory
}

// openBroker returns the external broker or the data directory that the options name. If they name neither, it starts a
// single node. The caller must close the broker.
func openBroker(ctx context.Context, o options) (*broker, error) {
	b := &broker{keep: o.keep, runID: newRunID(), dataDir: o.dataDir, addr: o.broker, brokers: 1}
	var err error
	switch {
	case o.broker != "":
		b.brokers, err = cluster.Brokers(ctx, o.broker)
		return b, err
	case o.dataDir != "":
		return b, nil
	}
	// All settings are the defaults, except for the initial rebalance delay, which would cost each group three seconds.
	if b.single, err = cluster.OneChronik(o.server, noDelay); err != nil {
		return nil, err
	}
	node := b.node()
	node.Advertise(loopback)
	b.addr = node.Addr
	b.dataDir = node.DataDir
	if err := b.start(ctx); err != nil {
		b.cleanUp()
		return nil, err
	}
	return b, nil
}

// owned reports whether the broker is a single node that this run started, and may therefore stop and restart.
func (b *broker) owned() bool { return b.single != nil }

func (b *broker) node() *cluster.Node { return b.single.Node(1) }

func newRunID() string { return strings.ToLower(rand.Text()[:6]) }

// replicas is the default replication factor.
func (b *broker) replicas() int { return min(3, b.brokers) }

// start starts an owned broker, and waits until it accepts connections.
func (b *broker) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	return b.single.Start(ctx, 1)
}

// ensureStarted starts our broker unless it runs.
func (b *broker) ensureStarted(ctx context.Context) error {
	if b.node().Running() {
		return nil
	}
	return b.start(ctx)
}

// gone returns an error if the broker that this package started has exited unexpectedly.
func (b *broker) gone() error {
	if !b.owned() {
		return nil
	}
	return b.node().UnexpectedExit()
}

// stop sends SIGTERM to an owned broker that is running, and returns an error unless the exit code is 0.
func (b *broker) stop() error {
	if !b.owned() || !b.node().Running() {
		return nil
	}
	return errors.Join(b.node().Terminate(), b.node().AwaitExitWithin(stopMax))
}

// loggedErrors returns the ERROR lines of the broker's log. That level calls for an operator, and no client request may
// cause it.
func (b *broker) loggedErrors() error { return errorsInLog(b.node().LogPath) }

// cleanUp ends what still runs and removes what was temporary.
func (b *broker) cleanUp() {
	if err := b.stop(); err != nil {
		fmt.Fprintln(os.Stderr, "interop:", err)
	}
	if !b.owned() {
		return
	}
	if b.keep {
		fmt.Println("kept", b.single.Dir)
	}
	if err := b.single.Close(b.keep); err != nil {
		fmt.Fprintln(os.Stderr, "interop:", err)
	}
}
