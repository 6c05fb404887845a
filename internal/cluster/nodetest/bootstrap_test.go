package nodetest_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// propertiesCluster is three nodes that are configured only by a server.properties that Kafka would accept too.
type propertiesCluster struct {
	t      testing.TB
	binary string
	root   string
	text   [brokertest.ClusterSize]string
	nodes  [brokertest.ClusterSize]*brokertest.Process
}

func newPropertiesCluster(t testing.TB) *propertiesCluster {
	t.Helper()
	f := &propertiesCluster{t: t, binary: brokertest.Build(t), root: t.TempDir()}
	l := brokertest.NewLayout(t)
	var voters []string
	for i, port := range l.Raft {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%s", i+1, port))
	}
	for i := range f.text {
		f.text[i] = fmt.Sprintf("process.roles=broker,controller\nnode.id=%d\ncontroller.quorum.voters=%s\n"+
			"controller.listener.names=CONTROLLER\n"+
			"listeners=PLAINTEXT://127.0.0.1:%s,CONTROLLER://127.0.0.1:%s\nlog.dirs=%s\n",
			i+1, strings.Join(voters, ","), brokertest.FreePort(t), l.Raft[i], f.dir(i+1))
	}
	return f
}

func (f *propertiesCluster) dir(id int) string { return filepath.Join(f.root, fmt.Sprint("data", id)) }

func (f *propertiesCluster) launch(id int) *brokertest.Process {
	f.t.Helper()
	f.nodes[id-1] = brokertest.Launch(f.t, f.binary, "--config", writeProperties(f.t, f.text[id-1]), "--admin-addr", "none", "--log-format", "text",
		"-o", brokertest.LongSessionTimeout)
	return f.nodes[id-1]
}

func writeProperties(t testing.TB, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "server.properties")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// clusterID returns the cluster id in a data directory, or "" if it has none.
func clusterID(t testing.TB, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "meta.properties"))
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if id, ok := strings.CutPrefix(strings.TrimSpace(line), "cluster.id="); ok {
			return id
		}
	}
	return ""
}

func (f *propertiesCluster) oneCluster() string {
	f.t.Helper()
	ids := []string{clusterID(f.t, f.dir(1)), clusterID(f.t, f.dir(2)), clusterID(f.t, f.dir(3))}
	if ids[0] == "" || len(slices.Compact(slices.Clone(ids))) != 1 {
		f.t.Fatalf("the nodes are of the clusters %q", ids)
	}
	return ids[0]
}

// Goal: unchanged Kafka files for three nodes form one cluster, and never a second. Method: the nodes start one by one
// in random order, and one is killed meanwhile. Later node 1, which bootstraps clusters, loses its disk.
func TestKafkasFilesBeginOneCluster(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	const waits = "a new cluster is founded once all of its voters are up"
	f := newPropertiesCluster(t)
	order := rand.Perm(brokertest.ClusterSize)
	t.Logf("started in the order %v", order)
	for _, i := range order[:2] {
		f.launch(i + 1).Await(waits)
	}
	f.nodes[order[0]].Kill()
	f.launch(order[2] + 1).Await(waits)
	f.launch(order[0] + 1)
	for _, n := range f.nodes {
		n.AwaitReady()
	}
	before := f.oneCluster()

	for _, n := range f.nodes {
		n.Kill()
	}
	require.NoError(t, os.RemoveAll(f.dir(1)))
	emptied := f.launch(1)
	emptied.Await(waits)
	if got := clusterID(t, f.dir(1)); got != "" {
		t.Errorf("a node without its disk has begun cluster %s", got)
	}
	f.launch(2)
	f.launch(3).AwaitReady()
	if err := emptied.Ended(brokertest.Context(t)); err == nil ||
		!strings.Contains(emptied.Log(), "node 1 is a voter, and comes with an empty data directory") {
		t.Errorf("the voter without its disk ended with %v:\n%s", err, emptied.Log())
	}
	if got := clusterID(t, f.dir(3)); got != before {
		t.Errorf("it was cluster %s, and is %s", before, got)
	}
}

// An operator who writes bootstrap=true into some of the files has the same cluster.
func TestKafkasFilesWithBootstrapInSome(t *testing.T) {
	t.Parallel()
	for some := 1; some < brokertest.ClusterSize; some++ {
		t.Run(fmt.Sprint(some), func(t *testing.T) {
			f := newPropertiesCluster(t)
			for _, i := range rand.Perm(brokertest.ClusterSize)[:some] {
				t.Logf("node %d is started with bootstrap=true", i+1)
				f.text[i] += "bootstrap=true\n"
			}
			for i := range f.text {
				f.launch(i + 1)
			}
			for _, n := range f.nodes {
				n.AwaitReady()
			}
			f.oneCluster()
		})
	}
}

// Nodes that were given different voters begin no cluster, and say why.
func TestNodesWithDifferentVotersBeginNone(t *testing.T) {
	t.Parallel()
	f := newPropertiesCluster(t)
	f.text[2] = strings.Replace(f.text[2], "controller.quorum.voters=1@", "controller.quorum.voters=7@", 1)
	f.launch(1)
	f.launch(2)
	f.launch(3)
	f.nodes[0].Await("another node was given other voters")
	for id := range brokertest.ClusterSize {
		if got := clusterID(t, f.dir(id+1)); got != "" {
			t.Errorf("node %d is of cluster %s", id+1, got)
		}
	}
}

// An unsupported setting stops a new node before it writes anything, and also a node that has data.
func TestUnsupportedSettingsStopEveryNode(t *testing.T) {
	t.Parallel()
	binary := brokertest.Build(t)
	for name, test := range map[string]struct{ file, want string }{
		"one of several by ZooKeeper": {"broker.id=2\nzookeeper.connect=a:2181,b:2181\n",
			"name all nodes in controller.quorum.voters"},
		"a broker of controllers elsewhere": {"node.id=2\nprocess.roles=broker\n", "name all nodes in controller.quorum.voters"},
		"servers of a quorum without ids": {"node.id=2\ncontroller.quorum.bootstrap.servers=a:9093\n",
			"name all nodes in controller.quorum.voters"},
		"another node is the only voter":      {"node.id=2\ncontroller.quorum.voters=1@a.example:9093\n", "set raft.addr"},
		"certificates of clients without TLS": {"broker.id=2\nssl.client.auth=required\n", "leave ssl.client.auth out"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "data")
			args := func(file string) []string {
				return []string{"--config", writeProperties(t, file), "--data-dir", dir, "--kafka-port", "0", "--admin-addr", "none",
					"--log-format", "text"}
			}
			expectRefusedStart(t, binary, args(test.file), test.want)
			if _, err := os.Stat(dir); err == nil {
				t.Error("it has left a directory")
			}
			plain := brokertest.StartProcess(t, binary, args("node.id=2\n")...)
			require.NoError(t, plain.Interrupt(brokertest.Context(t)))
			expectRefusedStart(t, binary, args(test.file), test.want)
		})
	}
}

// A node with the id of a healthy voter, and that cluster's addresses by mistake, is told about the mistake. Only if
// the voter is down does the error advise removing it.
func TestDuplicateOfAHealthyVoterIsRefused(t *testing.T) {
	t.Parallel()
	c, others := brokertest.NewProcesses(t), brokertest.NewProcesses(t)
	others.Specs[2].Peers = c.Specs[2].Peers
	c.Start(1, 2, 3)
	for range 2 {
		expectRefusedStart(t, c.Binary, others.Arguments(3), "if they name nodes of another cluster by mistake")
	}
	c.Kill(3)
	expectRefusedStart(t, c.Binary, others.Arguments(3), "chronik node replace 3")
}

// A node that was started with --bootstrap beside an existing cluster can join it later, whether it was refused or
// could not reach the cluster.
func TestRefusedNodesJoinAfterwards(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	c := brokertest.NewProcesses(t)
	c.Start(1, 2, 3)
	newcomer := func(dir string) []string {
		return []string{"--node-id", "4", "--kafka-port", "0", "--admin-addr", "none", "--log-format", "text", "--data-dir", dir,
			"raft-cluster", "--raft-addr", "127.0.0.1:" + brokertest.FreePort(t), "--peers", c.Specs[0].AsPeer()}
	}
	dir := filepath.Join(t.TempDir(), "node4")
	expectRefusedStart(t, c.Binary, append(newcomer(dir), "--bootstrap"), "start it without --bootstrap to have it join")
	fourth := brokertest.StartProcess(t, c.Binary, newcomer(dir)...)
	require.NoError(t, fourth.Interrupt(brokertest.Context(t)))

	c.Kill(1, 2, 3)
	late := filepath.Join(t.TempDir(), "node4")
	alone := brokertest.Launch(t, c.Binary, append(newcomer(late), "--bootstrap")...)
	alone.Await("Raft cluster initialized")
	alone.Kill()
	c.Start(1, 2, 3)
	joins := brokertest.StartProcess(t, c.Binary, newcomer(late)...)
	if !strings.Contains(joins.Log(), "it is forgotten") {
		t.Errorf("it has not said what became of its beginning:\n%s", joins.Log())
	}
}
