//go:build linux

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	launcher "github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// secondOfThree describes node 2 of a cluster of three.
func secondOfThree(dataDir string) launcher.Spec {
	var specs []launcher.Spec
	for id := 1; id <= 3; id++ {
		place := launcher.Place{Host: fmt.Sprint("10.0.0.", id)}
		specs = append(specs, launcher.Spec{ID: id, Place: place, Port: clientPort, ClusterPort: peerPort, DataDir: dataDir})
	}
	launcher.Connect(specs)
	return specs[1]
}

func TestChronikIsStartedAsAnOperatorStartsIt(t *testing.T) {
	n, err := Chronik{Server: "chronik-server"}.Prepare(secondOfThree("data"), t.TempDir())
	require.NoError(t, err)
	want := "chronik-server --node-id 2 --advertised-addr 10.0.0.2 --kafka-port 9092 --data-dir data" +
		" -o transaction.state.log.num.partitions=5 -o " + strings.Join(shortSettings(), " -o ") +
		" raft-cluster --raft-addr 10.0.0.2:9192 --peers 1@10.0.0.1:9192,3@10.0.0.3:9192 --bootstrap"
	if got := n.CommandLine(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The data directory is formatted only while it has no meta.properties.
func TestKafkaIsFormattedOnce(t *testing.T) {
	work := t.TempDir()
	data := filepath.Join(work, "disk", "data")
	require.NoError(t, os.MkdirAll(data, 0o755))
	formatted := filepath.Join(work, "formatted")
	k := Kafka{Java: []string{"bash", "-c", "echo x >>" + formatted}}
	n, err := k.Prepare(secondOfThree(data), work)
	require.NoError(t, err)
	if got := n.CommandLine(); !strings.HasSuffix(got, formatted+" kafka.Kafka "+filepath.Join(work, "server.properties")) {
		t.Fatal(got)
	}
	for range 2 {
		require.NoError(t, n.Format(t.Context()))
		require.NoError(t, os.WriteFile(filepath.Join(data, "meta.properties"), nil, 0o600))
	}
	if times, err := os.ReadFile(formatted); err != nil || string(times) != "x\n" {
		t.Errorf("formatted %q, %v", times, err)
	}
	settings, err := os.ReadFile(filepath.Join(work, "server.properties"))
	for _, want := range []string{"node.id=2\n", "controller.quorum.voters=1@10.0.0.1:9192,2@10.0.0.2:9192,3@10.0.0.3:9192\n",
		"listeners=PLAINTEXT://10.0.0.2:9092,CONTROLLER://10.0.0.2:9192\n", "log.dirs=" + data + "\n"} {
		if !strings.Contains(string(settings), want) {
			t.Errorf("%s: no %q in %s", err, want, settings)
		}
	}
}
