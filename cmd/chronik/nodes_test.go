package main

import (
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/setup"
)

type clusterKey struct{}

// testCluster is the nodes of one script.
type testCluster struct {
	server   string
	settings []string
	nodes    map[int]*testNode
	// application is set by the command of that name.
	application *application
}

type testNode struct {
	id          int
	kafka, raft string
	args        []string
	process     *nodes.Process
	logBefore   int // bytes of earlier runs in its log
}

// scriptCluster is "cluster N [name=value...]". It starts nodes, and waits until each knows all. It sets
// $CHRONIK_BROKERS, and for each node $NODE1, $ADMIN1, $RAFT1 (all host:port) and $DATA1.
// The node's output is in node1.log.
func scriptCluster(ts *testscript.TestScript, args []string) {
	c := ts.Value(clusterKey{}).(*testCluster)
	c.settings, c.nodes = args[1:], map[int]*testNode{}
	var all []*testNode
	var brokers []string
	for i := range scriptNumber(ts, args[0]) {
		all = append(all, c.addNode(ts, i+1))
		brokers = append(brokers, all[i].kafka)
	}
	for _, n := range all {
		c.start(ts, n, append(c.clusterArgs(n), "--bootstrap"))
	}
	for _, n := range all {
		n.awaitReady(ts)
		n.awaitBrokers(ts, len(all))
	}
	ts.Setenv("CHRONIK_BROKERS", strings.Join(brokers, ","))
}

// scriptNode is "node stop|kill|start|launch|add|recover ID [name=value...]". A node that is added has new ports
// and an empty directory. One that is launched is not waited for.
func scriptNode(ts *testscript.TestScript, args []string) {
	c, id := ts.Value(clusterKey{}).(*testCluster), scriptNumber(ts, args[1])
	if args[0] == "add" {
		c.addNode(ts, id)
	}
	n := c.nodes[id]
	if n == nil {
		ts.Fatalf("there is no node %d", id)
	}
	switch args[0] {
	case "stop":
		ts.Check(n.process.Stop(waitMax))
	case "kill":
		ts.Check(n.process.Kill())
	case "start", "add":
		c.start(ts, n, append(overrides(args[2:]), c.clusterArgs(n)...))
		n.awaitReady(ts)
	case "launch":
		c.start(ts, n, append(overrides(args[2:]), c.clusterArgs(n)...))
	case "recover":
		ts.Check(ts.Exec(c.server, slices.Concat(n.args, []string{"recover", "--yes"}, c.clusterArgs(n)[1:])...))
	default:
		ts.Fatalf("a node can stop, kill, start, launch, add or recover")
	}
}

func overrides(settings []string) (args []string) {
	for _, s := range settings {
		args = append(args, "-o", s)
	}
	return args
}

// addNode gives a node its ports and its directory.
func (c *testCluster) addNode(ts *testscript.TestScript, id int) *testNode {
	port, err := nodes.FreePort()
	ts.Check(err)
	raft, err := nodes.FreePort()
	ts.Check(err)
	n := &testNode{id: id, kafka: fmt.Sprint("localhost:", port), raft: fmt.Sprint("localhost:", raft)}
	data := ts.MkAbs(fmt.Sprintf("data%d-%d", id, port))
	n.args = append([]string{"--node-id", strconv.Itoa(id), "--kafka-port", strconv.Itoa(port), "--data-dir", data},
		overrides(c.settings)...)
	for name, value := range map[string]string{
		"NODE": n.kafka, "RAFT": n.raft, "ADMIN": fmt.Sprint("localhost:", port+10_000), "DATA": data,
	} {
		ts.Setenv(fmt.Sprint(name, id), value)
	}
	c.nodes[id] = n
	return n
}

// clusterArgs are the arguments by which a node finds the others.
func (c *testCluster) clusterArgs(n *testNode) []string {
	var peers []string
	for _, id := range slices.Sorted(maps.Keys(c.nodes)) {
		if id != n.id {
			peers = append(peers, fmt.Sprintf("%d@%s", id, c.nodes[id].raft))
		}
	}
	args := []string{"raft-cluster", "--raft-addr", n.raft}
	if len(peers) > 0 {
		args = append(args, "--peers", strings.Join(peers, ","))
	}
	return args
}

func (c *testCluster) start(ts *testscript.TestScript, n *testNode, more []string) {
	before, _ := os.ReadFile(ts.MkAbs(n.log())) // there is none at the first start
	n.logBefore = len(before)
	process, err := nodes.Program{
		Name: fmt.Sprint("node ", n.id), Args: slices.Concat([]string{c.server}, n.args, more), Dir: ts.MkAbs("."), Log: ts.MkAbs(n.log()),
	}.Start()
	ts.Check(err)
	ts.Defer(func() { process.Kill() })
	n.process = process
}

func (n *testNode) log() string { return fmt.Sprintf("node%d.log", n.id) }

func (n *testNode) awaitReady(ts *testscript.TestScript) {
	await(ts, func() error {
		ts.Check(n.process.UnexpectedExit())
		if said := ts.ReadFile(n.log())[n.logBefore:]; !strings.Contains(said, "chronik is ready") {
			return fmt.Errorf("node %d is not ready:\n%s", n.id, said)
		}
		return nil
	})
}

func (n *testNode) awaitBrokers(ts *testscript.TestScript, want int) {
	await(ts, func() error {
		conn, err := net.Dial("tcp", n.kafka)
		if err != nil {
			return err
		}
		defer conn.Close()
		known, err := client.Ask[*kmsg.MetadataResponse](conn, &kmsg.MetadataRequest{Version: 9})
		if err == nil && len(known.Brokers) != want {
			err = fmt.Errorf("node %d knows %d brokers", n.id, len(known.Brokers))
		}
		return err
	})
}

// scriptStandalone is "standalone ARG...". It starts node 1 with these arguments and a new port, and sets $CHRONIK_BROKERS.
func scriptStandalone(ts *testscript.TestScript, args []string) {
	c := ts.Value(clusterKey{}).(*testCluster)
	n := c.addNode(ts, 1)
	n.args = []string{"--kafka-port", strings.TrimPrefix(n.kafka, "localhost:")}
	c.start(ts, n, args)
	n.awaitReady(ts)
	ts.Setenv("CHRONIK_BROKERS", n.kafka)
}

// scriptSecured is "secured DIR". It runs chronik-server init, and starts its one node.
// $NODE1 is the node's listener that requires a client certificate.
func scriptSecured(ts *testscript.TestScript, args []string) {
	c := ts.Value(clusterKey{}).(*testCluster)
	port, err := cluster.FreePorts(int(setup.SASLPort) + 1)
	ts.Check(err)
	ts.Check(ts.Exec(c.server, "init", "--dir", args[0], "--kafka-port", strconv.Itoa(port)))
	n := &testNode{id: 1}
	c.start(ts, n, []string{"--config", args[0] + "/node1/" + setup.ServerFile})
	n.awaitReady(ts)
	ts.Setenv("NODE1", fmt.Sprint("localhost:", port))
}
