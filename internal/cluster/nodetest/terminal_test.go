package nodetest_test

import (
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// A terminal that closes, and a service manager that has its services reload, send SIGHUP:
// the broker serves on, and stops in order when it is told to.
func TestAHangUpEndsNoBroker(t *testing.T) {
	t.Parallel()
	// Where nohup has started the tests, processes that they start would ignore the signal.
	ours := make(chan os.Signal, 1)
	signal.Notify(ours, syscall.SIGHUP)
	defer signal.Stop(ours)
	port := brokertest.FreePort(t)
	p := brokertest.StartProcess(t, brokertest.Build(t), "--data-dir", t.TempDir(), "--kafka-port", port, "--admin-addr", "none",
		"--log-format", "text")
	for range 2 {
		require.NoError(t, p.OS.Signal(syscall.SIGHUP))
	}
	p.Await("ignoring SIGHUP")
	client := brokertest.Client(t, "localhost:"+port, kgo.AllowAutoTopicCreation())
	if err := client.ProduceSync(brokertest.Context(t), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
		t.Error(err)
	}
	require.NoError(t, p.OS.Signal(syscall.SIGTERM))
	if err := p.Ended(brokertest.Context(t)); err != nil {
		t.Errorf("it stopped with %v:\n%s", err, p.Log())
	}
}

// chronik-server and chronik-server dev have one default directory: each finds its own data
// there, whichever came first.
func TestOneNodeAndALocalClusterShareADirectory(t *testing.T) {
	require.Slow(t)
	binary, dir := brokertest.Build(t), t.TempDir()
	port, err := cluster.FreePorts(100 + brokertest.ClusterSize) // the cluster ports are 100 above the Kafka ports
	require.NoError(t, err)
	args := []string{"--data-dir", dir, "--kafka-port", strconv.Itoa(port), "--log-format", "text"}
	for range 2 {
		single := brokertest.StartProcess(t, binary, append(args, "--admin-addr", "none")...)
		require.NoError(t, single.Interrupt(brokertest.Context(t)))
		dev := brokertest.Launch(t, binary, append([]string{"dev", "--http-port", "0", "--log-level", "info"}, args...)...)
		for node := 1; node <= brokertest.ClusterSize; node++ {
			dev.Await("chronik is ready node=" + strconv.Itoa(node))
		}
		require.NoError(t, dev.Interrupt(brokertest.Context(t)))
	}
	if of := []string{clusterID(t, dir), clusterID(t, filepath.Join(dir, "node1"))}; of[0] == "" || of[0] == of[1] {
		t.Errorf("they are of the clusters %q", of)
	}
}
