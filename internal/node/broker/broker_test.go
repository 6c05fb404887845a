package broker

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/pflag"
	"go.uber.org/goleak"

	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// cleanMarker is in a data directory that was closed in order.
const cleanMarker = ".kafka_cleanshutdown"

// run is a broker under test, over a file system in memory.
type run struct {
	*Broker
	stop func() error // ends it, and returns what Run returned
}

// build creates a broker from a command line. The channel is closed when it logs a line that begins with until.
func build(t *testing.T, fs vfs.FS, until string, args ...string) (*Broker, <-chan struct{}) {
	t.Helper()
	set := pflag.NewFlagSet("chronik-server", pflag.ContinueOnError)
	flags := config.NewFlags(set)
	require.NoError(t, set.Parse(append([]string{"--data-dir", "data", "--kafka-port", "0"}, args...)))
	cfg, err := config.Load(flags, config.Surroundings{Hostname: os.Hostname, Root: os.DirFS("/")})
	require.NoError(t, err)
	heard := make(chan struct{})
	logger := slog.New(slog.NewTextHandler(t.Output(), nil))
	if until != "" {
		logger = logtest.OnMessage(logger, until, sync.OnceFunc(func() { close(heard) }))
	}
	b, err := New(Options{Config: cfg, FS: fs, Logger: logger})
	require.NoError(t, err)
	return b, heard
}

// start runs a broker with a command line. It returns when the broker logs a line that
// begins with until.
func start(t *testing.T, fs vfs.FS, until string, args ...string) run {
	t.Helper()
	b, heard := build(t, fs, until, args...)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	stop := sync.OnceValue(func() error { cancel(); return <-ended })
	t.Cleanup(func() { _ = stop() })
	select {
	case <-heard:
	case err := <-ended:
		ended <- err
		t.Fatalf("the broker ended: %v", err)
	}
	return run{b, stop}
}

// refused returns the error that startup fails with.
func refused(t *testing.T, fs vfs.FS, args ...string) string {
	t.Helper()
	b, _ := build(t, fs, "", args...)
	err := b.Run(t.Context())
	if err == nil {
		t.Fatal("the node started")
	}
	return err.Error()
}

// waiting is the command line of a node whose peers are not there.
var waiting = []string{
	"--override", "node.id=1", "--override", "raft.addr=127.0.0.1:0", "--override", "peers=2@127.0.0.1:1,3@127.0.0.1:2", "--override",
	"bootstrap=true",
}

// A node that is stopped while it waits for others has not looked into its logs. After
// a crash they may be torn, and the next start has to find that out.
func TestStopWhileWaitingIsAsCleanAsWhatWasFound(t *testing.T) {
	fs := vfs.NewMem()
	marked := func() bool {
		_, err := fs.Stat(filepath.Join("data", cleanMarker))
		return err == nil
	}
	wait := func() {
		t.Helper()
		require.NoError(t, start(t, fs, "Raft cluster initialized", waiting...).stop())
	}
	wait()
	if marked() {
		t.Error("a stop before the logs were recovered counts as a clean one")
	}
	require.NoError(t, vfs.WriteFileAtomically(fs, filepath.Join("data", cleanMarker), nil))
	wait()
	if !marked() {
		t.Error("logs that were closed in order, and not touched since, count as torn")
	}
}

// The metadata log holds the node's vote. A directory that has lost it is not a new one.
func TestDirectoryWithoutItsMetadataLogWaitsForACopy(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	d, err := datadir.Open(datadir.Options{
		FS: fs, Data: "data", Logs: []string{"data"}, Node: 1, Clustered: true, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	require.NoError(t, errors.Join(d.Joined("ours"), d.Close()))
	require.NoError(t, start(t, fs, "Waiting for a copy of the metadata", waiting...).stop())
}

func TestWhatAStartIsRefusedWith(t *testing.T) {
	fs := vfs.NewMem()
	require.NoError(t, start(t, fs, "Raft cluster initialized", waiting...).stop())
	with := func(setting string) []string { return append(slices.Clone(waiting), "--override", setting) }
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	tests := []struct {
		name string
		fs   vfs.FS
		args []string
		want string
	}{
		{"other peers", fs, with("peers=2@127.0.0.1:1,4@127.0.0.1:2"), "belongs to a cluster of the nodes [1 2 3]: correct peers"},
		{"alone", fs, []string{"--override", "node.id=1"}, "start it with raft-cluster and its --peers"},
		{"the cluster port is taken", fs, with("raft.addr=" + taken.Addr().String()), "choose another address with raft.addr"},
		{"another node's", fs, append(slices.Clone(waiting), "--override", "node.id=7"), "belongs to node 1, and this node is 7"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if why := refused(t, tt.fs, tt.args...); !strings.Contains(why, tt.want) || strings.Contains(why, "\n") {
				t.Errorf("refused with: %s", why)
			}
		})
	}
	// Nothing of that has harmed it.
	require.NoError(t, start(t, fs, "Raft cluster initialized", waiting...).stop())
}

// A node that has waited to join, and is then restarted with bootstrap=true, founds a cluster.
func TestNodeThatHasWaitedCanBootstrap(t *testing.T) {
	fs := vfs.NewMem()
	joins := append(slices.Clone(waiting), "--override", "bootstrap=false")
	require.NoError(t, start(t, fs, "Raft cluster initialized", joins...).stop())
	for range 2 {
		b := start(t, fs, "Raft cluster initialized", waiting...)
		if voters := b.quorum.Members().Voters; len(voters) != 3 {
			t.Errorf("it has begun a cluster of %v", voters)
		}
		require.NoError(t, b.stop())
	}
}
