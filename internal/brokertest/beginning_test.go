package brokertest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// files are three nodes as a cluster of Kafka's has them: each by its server.properties
// alone, with nothing in it that Kafka does not know.
type files struct {
	t      testing.TB
	binary string
	root   string
	text   [clusterSize]string
	nodes  [clusterSize]*Process
}

func newFiles(t testing.TB) *files {
	t.Helper()
	f := &files{t: t, binary: Build(t), root: t.TempDir()}
	l := newLayout(t)
	var voters []string
	for i, port := range l.raft {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%s", i+1, port))
	}
	for i := range f.text {
		f.text[i] = fmt.Sprintf("process.roles=broker,controller\nnode.id=%d\ncontroller.quorum.voters=%s\ncontroller.listener.names=CONTROLLER\n"+
			"listeners=PLAINTEXT://127.0.0.1:%s,CONTROLLER://127.0.0.1:%s\nlog.dirs=%s\n",
			i+1, strings.Join(voters, ","), FreePort(t), l.raft[i], f.dir(i+1))
	}
	return f
}

func (f *files) dir(id int) string { return filepath.Join(f.root, fmt.Sprint("data", id)) }

func (f *files) launch(id int) *Process {
	f.t.Helper()
	f.nodes[id-1] = Launch(f.t, f.binary, "--config", write(f.t, f.text[id-1]), "--admin-addr", "none", "--log-format", "text", "-o", patience)
	return f.nodes[id-1]
}

func write(t testing.TB, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// cluster is the id that a directory is of; "": of none.
func cluster(t testing.TB, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "meta.properties"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if id, ok := strings.CutPrefix(strings.TrimSpace(line), "cluster.id="); ok {
			return id
		}
	}
	return ""
}

func (f *files) oneCluster() string {
	f.t.Helper()
	ids := []string{cluster(f.t, f.dir(1)), cluster(f.t, f.dir(2)), cluster(f.t, f.dir(3))}
	if ids[0] == "" || len(slices.Compact(slices.Clone(ids))) != 1 {
		f.t.Fatalf("the nodes are of the clusters %q", ids)
	}
	return ids[0]
}

// Goal: Kafka's files for three nodes, as they are, make one cluster, and never another.
// Method: the nodes come in any order, each when the one before waits already, and one of
// them dies meanwhile; later the first, which begins clusters, loses its disk.
func TestKafkasFilesBeginOneCluster(t *testing.T) {
	const waits = "a new cluster begins when all of its voters are there"
	f := newFiles(t)
	order := rand.Perm(clusterSize)
	t.Logf("started in the order %v", order)
	for _, i := range order[:2] {
		f.launch(i + 1).Await(waits)
	}
	f.nodes[order[0]].Kill()
	f.launch(order[2] + 1).Await(waits)
	f.launch(order[0] + 1)
	for _, n := range f.nodes {
		n.Await(saidReady)
	}
	before := f.oneCluster()

	for _, n := range f.nodes {
		n.Kill()
	}
	if err := os.RemoveAll(f.dir(1)); err != nil {
		t.Fatal(err)
	}
	emptied := f.launch(1)
	emptied.Await(waits)
	if got := cluster(t, f.dir(1)); got != "" {
		t.Errorf("a node without its disk has begun cluster %s", got)
	}
	f.launch(2)
	f.launch(3).Await(saidReady)
	if err := emptied.Ended(Context(t)); err == nil || !strings.Contains(emptied.Log(), "node 1 is a voter, and comes with an empty data directory") {
		t.Errorf("the voter without its disk ended with %v:\n%s", err, emptied.Log())
	}
	if got := cluster(t, f.dir(3)); got != before {
		t.Errorf("it was cluster %s, and is %s", before, got)
	}
}

// An operator who writes bootstrap=true into some of the files has the same cluster.
func TestKafkasFilesWithBootstrapInSome(t *testing.T) {
	for some := 1; some < clusterSize; some++ {
		t.Run(fmt.Sprint(some), func(t *testing.T) {
			f := newFiles(t)
			for _, i := range rand.Perm(clusterSize)[:some] {
				t.Logf("node %d is started with bootstrap=true", i+1)
				f.text[i] += "bootstrap=true\n"
			}
			for i := range f.text {
				f.launch(i + 1)
			}
			for _, n := range f.nodes {
				n.Await(saidReady)
			}
			f.oneCluster()
		})
	}
}

// Nodes that were given different voters begin no cluster, and say why.
func TestNodesWithDifferentVotersBeginNone(t *testing.T) {
	f := newFiles(t)
	f.text[2] = strings.Replace(f.text[2], "controller.quorum.voters=1@", "controller.quorum.voters=7@", 1)
	f.launch(1)
	f.launch(2)
	f.launch(3)
	f.nodes[0].Await("another node was given other voters")
	for id := range clusterSize {
		if got := cluster(t, f.dir(id+1)); got != "" {
			t.Errorf("node %d is of cluster %s", id+1, got)
		}
	}
}

// A file that asks for what is not given stops a new node, which has left nothing then. One
// that has data goes on, and is warned at every start.
func TestWhatIsNotGivenStopsNewNodes(t *testing.T) {
	binary := Build(t)
	for name, test := range map[string]struct{ file, want string }{
		"one of several by ZooKeeper":         {"broker.id=2\nzookeeper.connect=a:2181,b:2181\n", "name all nodes in controller.quorum.voters"},
		"a broker of controllers elsewhere":   {"node.id=2\nprocess.roles=broker\n", "name all nodes in controller.quorum.voters"},
		"servers of a quorum without ids":     {"node.id=2\ncontroller.quorum.bootstrap.servers=a:9093\n", "name all nodes in controller.quorum.voters"},
		"another node is the only voter":      {"node.id=2\ncontroller.quorum.voters=1@a.example:9093\n", "set raft.addr"},
		"certificates of clients without TLS": {"broker.id=2\nssl.client.auth=required\n", "leave ssl.client.auth out"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			args := func(file string) []string {
				return []string{"--config", write(t, file), "--data-dir", dir, "--kafka-port", "0", "--admin-addr", "none", "--log-format", "text"}
			}
			refused(t, binary, args(test.file), test.want)
			if _, err := os.Stat(dir); err == nil {
				t.Error("it has left a directory")
			}
			plain := StartProcess(t, binary, args("node.id=2\n")...)
			if err := plain.Interrupt(Context(t)); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				again := StartProcess(t, binary, args(test.file)...)
				if !strings.Contains(again.Log(), "WRN") || !strings.Contains(again.Log(), test.want) {
					t.Errorf("it was not warned:\n%s", again.Log())
				}
				if err := again.Interrupt(Context(t)); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// Two clusters whose nodes have the same ids, and one is told the other's addresses: its node
// is told so, and nobody to take a vote from a node that has lost nothing.
func TestNamesakesOfHealthyVotersAreToldSo(t *testing.T) {
	c, others := NewProcesses(t), NewProcesses(t)
	c.Start(1, 2, 3)
	for range 2 {
		refused(t, c.binary, with(others.Arguments(3), "--peers", c.layout.peers(3)), "if they name nodes of another cluster by mistake")
	}
	c.Kill(3)
	refused(t, c.binary, with(others.Arguments(3), "--peers", c.layout.peers(3)), "remove-controller --controller-id 3")
}

// A node that was to begin a cluster, and is refused by one that there is, leaves none
// behind: told to join, it does. So does one that could not ask, and has begun.
func TestRefusedNodesJoinAfterwards(t *testing.T) {
	c := NewProcesses(t)
	c.Start(1, 2, 3)
	newcomer := func(dir string) []string {
		return []string{"--node-id", "4", "--kafka-port", "0", "--admin-addr", "none", "--log-format", "text", "--data-dir", dir,
			"raft-cluster", "--raft-addr", "127.0.0.1:" + FreePort(t), "--peers", "1@127.0.0.1:" + c.layout.raft[0]}
	}
	dir := filepath.Join(t.TempDir(), "node4")
	refused(t, c.binary, append(newcomer(dir), "--bootstrap"), "start it without --bootstrap to have it join")
	fourth := StartProcess(t, c.binary, newcomer(dir)...)
	if err := fourth.Interrupt(Context(t)); err != nil {
		t.Fatal(err)
	}

	c.Kill(1, 2, 3)
	late := filepath.Join(t.TempDir(), "node4")
	alone := Launch(t, c.binary, append(newcomer(late), "--bootstrap")...)
	alone.Await("Raft cluster initialized")
	alone.Kill()
	c.Start(1, 2, 3)
	joins := StartProcess(t, c.binary, newcomer(late)...)
	if !strings.Contains(joins.Log(), "it is forgotten") {
		t.Errorf("it has not said what became of its beginning:\n%s", joins.Log())
	}
}
