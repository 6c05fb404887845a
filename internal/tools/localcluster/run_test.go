package localcluster

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	testcluster "github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// freePlan is a plan whose ports no other test is given.
func freePlan(t testing.TB, nodes int) Plan {
	t.Helper()
	port, err := testcluster.FreePorts(raftPortAbove + nodes)
	require.NoError(t, err)
	return Plan{Nodes: nodes, KafkaPort: port, DataDir: t.TempDir()}
}

// running is a cluster of fake nodes.
type running struct {
	t     testing.TB
	stop  context.CancelFunc
	done  chan error
	notes chan string
	mu    sync.Mutex
	lines bytes.Buffer
}

func (r *running) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lines.Write(p)
}

// noteWriter passes on notes, each of which is one write.
type noteWriter chan string

func (w noteWriter) Write(p []byte) (int, error) {
	w <- string(p)
	return len(p), nil
}

func runFakes(t testing.TB, plan Plan, behaviour string) *running {
	t.Helper()
	t.Setenv("FAKE_NODE", behaviour)
	program, err := os.Executable()
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{t: t, stop: cancel, done: make(chan error, 1), notes: make(chan string, 100)}
	go func() {
		r.done <- Run(ctx, Options{Plan: plan, Program: program, Name: "chronik-server", Lines: r, Notes: noteWriter(r.notes)})
	}()
	return r
}

// pid extracts a node's process id from a note.
func pid(t testing.TB, note string, node int) int {
	t.Helper()
	found := regexp.MustCompile(fmt.Sprintf(`node %d  \S+  pid (\d+)  `, node)).FindStringSubmatch(note)
	if found == nil {
		t.Fatalf("no pid of node %d in %q", node, note)
	}
	n, err := strconv.Atoi(found[1])
	require.NoError(t, err)
	return n
}

func TestNodesRunUntilTheyAreStopped(t *testing.T) {
	plan := freePlan(t, 3)
	for range 2 { // the second time with the data of the first
		r := runFakes(t, plan, "serve")
		note := <-r.notes
		want := fmt.Sprintf("3 of 3 nodes are ready; clients connect to localhost:%d,localhost:%d,localhost:%d\n",
			plan.KafkaPort, plan.KafkaPort+1, plan.KafkaPort+2)
		if !strings.HasPrefix(note, want) {
			t.Errorf("note %q, want %q first", note, want)
		}
		r.stop()
		require.NoError(t, <-r.done)
		said := r.lines.String()
		for node := 1; node <= 3; node++ {
			for _, line := range []string{"arguments [--node-id " + strconv.Itoa(node), "stopped\n"} {
				if line = fmt.Sprintf("node %d | %s", node, line); !strings.Contains(said, line) {
					t.Errorf("%q is missing in\n%s", line, said)
				}
			}
		}
	}
}

func TestOthersGoOnWhereANodeIsKilled(t *testing.T) {
	plan := freePlan(t, 3)
	here := plan.DataDir
	t.Chdir(here)
	plan.DataDir = "data"
	r := runFakes(t, plan, "serve")
	ready := <-r.notes
	if want := "The console is at http://node1/\n  and on the other nodes at http://node2/ http://node3/\n"; !strings.Contains(ready, want) {
		t.Errorf("note %q, want %q", ready, want)
	}
	require.NoError(t, syscall.Kill(pid(t, ready, 1), syscall.SIGKILL))
	note := <-r.notes
	want := "node 1 has ended (signal: killed).\nStart it again in another terminal:\n"
	again := fmt.Sprintf("\n  cd %s && chronik-server --node-id 1 --advertised-addr localhost "+
		"--kafka-port %d --data-dir data/node1 raft-cluster ",
		here, plan.KafkaPort)
	survivor := fmt.Sprintf("\nNode 2 still runs: reach it with chronik -b localhost:%d, and its console at http://node2/\n", plan.KafkaPort+1)
	if !strings.HasPrefix(note, want) || !strings.Contains(note, again) || !strings.HasSuffix(note, survivor) {
		t.Errorf("note %q, want %q ... %q ... %q", note, want, again, survivor)
	}
	for _, other := range []int{2, 3} {
		if err := syscall.Kill(pid(t, ready, other), 0); err != nil {
			t.Errorf("node %d: %v", other, err)
		}
	}
	r.stop()
	if err := <-r.done; err != nil {
		t.Error(err)
	}
}

func TestANodeThatWasAddedByHandIsNamed(t *testing.T) {
	plan := freePlan(t, 1)
	for _, node := range []int{1, 2} {
		require.NoError(t, os.Mkdir(plan.dataDir(node), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(plan.dataDir(node), nodeFile), nil, 0o644))
	}
	require.NoError(t, os.Mkdir(plan.dataDir(3), 0o755)) // no node has run here
	want := "not run by dev: node 2 (" + plan.dataDir(2) + "). "
	r := runFakes(t, plan, "serve")
	if note := <-r.notes; !strings.Contains(note, want) {
		t.Errorf("note %q, want %q", note, want)
	}
	r.stop()
	require.NoError(t, <-r.done)
	plan.Nodes = 2
	if err := plan.prepare(); err == nil || !strings.Contains(err.Error(), "with --nodes 1. ") || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

func TestAnErrorAtTheStartIsShownOnceWithoutAdviceToRestart(t *testing.T) {
	r := runFakes(t, freePlan(t, 2), "refuse")
	for _, want := range []string{`:\n  chronik-server: no,\n  thank you`, `, with the same error as node \d\.`} {
		want = `^node \d has ended \(exit status 1\) before it was ready` + want + `\n$`
		if note := <-r.notes; !regexp.MustCompile(want).MatchString(note) {
			t.Errorf("note %q, want %s", note, want)
		}
	}
	if err := <-r.done; err == nil || err.Error() != "none of the nodes that dev started is left" {
		t.Errorf("error %v", err)
	}
	if said := r.lines.String(); strings.Contains(said, "thank you") {
		t.Errorf("the log repeats the error:\n%s", said)
	}
}

func TestACrashIsShownWithoutRoutineLines(t *testing.T) {
	r := runFakes(t, freePlan(t, 1), "panic")
	if note := <-r.notes; !strings.HasSuffix(note, "\n  panic: nil map\n") || strings.Contains(note, "INF") {
		t.Errorf("note %q", note)
	}
	<-r.done
}

func TestARemovedNodeIsNotToBeRestarted(t *testing.T) {
	r := runFakes(t, freePlan(t, 2), "removed")
	require.NoError(t, syscall.Kill(pid(t, <-r.notes, 2), syscall.SIGINT))
	note := <-r.notes
	if !strings.Contains(note, "removed from the cluster. The next chronik-server dev lets it join again, empty.") ||
		strings.Contains(strings.ToLower(note), "start") {
		t.Errorf("note %q", note)
	}
	r.stop()
	<-r.done
	if said := r.lines.String(); !strings.Contains(said, "node 1 | chronik-server: ") || strings.Contains(said, "node 2 | chronik-server: ") {
		t.Errorf("only the error during the shutdown belongs in the log:\n%s", said)
	}
}

func TestAnUncleanShutdownIsAnError(t *testing.T) {
	r := runFakes(t, freePlan(t, 1), "crash")
	<-r.notes
	r.stop()
	if err := <-r.done; err == nil || err.Error() != "node 1 did not shut down cleanly: signal: killed" {
		t.Errorf("error %v", err)
	}
}

func TestWhatCannotRunIsRefusedBeforeAnyNodeStarts(t *testing.T) {
	f := func(plan Plan, want string) {
		t.Helper()
		err := Run(context.Background(), Options{Plan: plan, Program: "/no/such/program"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: error %v, want %s", plan, err, want)
		}
	}
	f(Plan{Nodes: 0, KafkaPort: 9092, DataDir: "d"}, "--nodes 0: a machine has room for 1 to 9 nodes")
	f(Plan{Nodes: 3, KafkaPort: 65434, DataDir: "d"}, "--kafka-port 65434: the ports of 3 nodes begin with one from 1 to 65433")
	f(Plan{Nodes: 3, KafkaPort: 9092}, "--data-dir is empty")

	taken := freePlan(t, 2)
	l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(taken.raftPort(2)))
	require.NoError(t, err)
	defer l.Close()
	f(taken, fmt.Sprintf("port %d, which node 2 would listen at, is not free", taken.raftPort(2)))

	kafkas := freePlan(t, 2)
	require.NoError(t, os.WriteFile(filepath.Join(kafkas.DataDir, nodeFile), []byte("version=1\nnode.id=1\n"), 0o644))
	f(kafkas, "is the data directory of another program")

	other := freePlan(t, 2)
	require.NoError(t, other.prepare())
	other.Nodes = 1
	f(other, "holds a cluster of 2 nodes; start it with --nodes 2, or choose another --data-dir")

	f(freePlan(t, 2), "start node 1: fork/exec /no/such/program")
}
