package brokertest

import (
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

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
	port := FreePort(t)
	p := StartProcess(t, Build(t), "--data-dir", t.TempDir(), "--kafka-port", port, "--admin-addr", "none", "--log-format", "text")
	for range 2 {
		must(t, p.process.Signal(syscall.SIGHUP))
	}
	p.Await("ignoring SIGHUP")
	client := Client(t, "localhost:"+port, kgo.AllowAutoTopicCreation())
	if err := client.ProduceSync(Context(t), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
		t.Error(err)
	}
	must(t, p.process.Signal(syscall.SIGTERM))
	if err := p.Ended(Context(t)); err != nil {
		t.Errorf("it stopped with %v:\n%s", err, p.Log())
	}
}

// chronik-server and chronik-server dev have one default directory: each finds its own data
// there, whichever came first.
func TestOneNodeAndALocalClusterShareADirectory(t *testing.T) {
	require.Slow(t)
	binary, dir := Build(t), t.TempDir()
	port, err := cluster.FreePorts(100 + clusterSize) // the cluster ports are 100 above the Kafka ports
	must(t, err)
	args := []string{"--data-dir", dir, "--kafka-port", strconv.Itoa(port), "--log-format", "text"}
	for range 2 {
		single := StartProcess(t, binary, append(args, "--admin-addr", "none")...)
		must(t, single.Interrupt(Context(t)))
		dev := Launch(t, binary, append([]string{"dev", "--http-port", "0", "--log-level", "info"}, args...)...)
		for node := 1; node <= clusterSize; node++ {
			dev.Await("chronik is ready node=" + strconv.Itoa(node))
		}
		must(t, dev.Interrupt(Context(t)))
	}
	if of := []string{clusterID(t, dir), clusterID(t, filepath.Join(dir, "node1"))}; of[0] == "" || of[0] == of[1] {
		t.Errorf("they are of the clusters %q", of)
	}
}
