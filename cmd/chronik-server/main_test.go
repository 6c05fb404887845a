package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"chronik-server": main,
		"fake-server":    fakeMain,
	})
}

// TestCommandLine runs the scripts of testdata/script: what a user types, and
// what they see. fake-server is chronik-server with a broker that does what
// FAKE_BROKER says. PORT is the first of the ports that dev needs for three nodes.
func TestCommandLine(t *testing.T) {
	port, err := nodes.FreePort(1, 2, 100, 101, 102)
	require.NoError(t, err)
	testscript.Run(t, testscript.Params{Dir: "testdata/script", Setup: func(env *testscript.Env) error {
		env.Setenv("PORT", strconv.Itoa(port))
		return nil
	}})
}

// freePorts returns the first of some consecutive ports, which no other test is given.
func freePorts(t *testing.T, count int) int {
	t.Helper()
	first, err := cluster.FreePorts(count)
	require.NoError(t, err)
	return first
}

func fakeMain() {
	code := run(context.Background(), os.Args[1:], os.Stdout, os.Stderr,
		process{build: func(c *config.Config, log *slog.Logger) (node, error) {
			behaviour := os.Getenv("FAKE_BROKER")
			if behaviour == "refuse" {
				return nil, errors.New("data directory " + c.DataDir + " is in use by another broker")
			}
			if cluster := c.Cluster; cluster != nil {
				var peers []string
				for _, p := range cluster.Peers {
					peers = append(peers, fmt.Sprintf("%d@%s", p.Node, p.Address))
				}
				log.Info("cluster", "node", fmt.Sprintf("node %d, cluster port %s, peers %s, bootstrap %t, console changes %t",
					c.NodeID, strings.Join(cluster.Bind, " "), strings.Join(peers, " "), cluster.Bootstrap,
					c.Console != nil && c.Console.Anonymous.Changes))
			}
			return fakeNode{behaviour: behaviour, log: log}, nil
		}})
	if os.Getenv("FAKE_BROKER") == "echo" { // the duplicate may also come after the shutdown
		signalSelf(syscall.SIGTERM)
	}
	os.Exit(code)
}

type fakeNode struct {
	behaviour string
	log       *slog.Logger
}

func (fakeNode) Ready() <-chan struct{}   { return nil }
func (fakeNode) Waiting() <-chan struct{} { return nil }

func (n fakeNode) Run(ctx context.Context) error {
	switch n.behaviour {
	case "fail":
		return errors.New("broker: the disk is gone")
	case "denied":
		return &fs.PathError{Op: "open", Path: ".lock", Err: syscall.EACCES}
	case "ready": // one of several
		n.log.Info("chronik is ready")
	case "interrupt":
		signalSelf(syscall.SIGINT)
	default:
		signalSelf(syscall.SIGTERM)
	}
	<-ctx.Done()
	switch n.behaviour {
	case "echo":
		signalSelf(syscall.SIGTERM)
	case "hang":
		for range time.Tick(10 * time.Millisecond) { // a user who holds Ctrl+C down
			signalSelf(syscall.SIGINT)
		}
	}
	n.log.Info("stopped")
	return nil
}

func signalSelf(s syscall.Signal) {
	if err := syscall.Kill(os.Getpid(), s); err != nil {
		panic(err)
	}
}
