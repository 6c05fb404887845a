package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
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
	*cluster.Node // nil before the first start
	spec          cluster.Spec
}

// clusterDefaults come before a script's own settings. The first spares each cluster 50 logs. The second keeps nodes on a busy
// machine from being fenced; one that is killed is noticed by its closed connections.
var clusterDefaults = []string{"offsets.topic.num.partitions=3", "broker.session.timeout.ms=9000"}

// scriptCluster is "cluster N [name=value...]". It starts nodes, and waits until each knows all. It sets
// $CHRONIK_BROKERS, and for each node $NODE1, $ADMIN1, $RAFT1 (all host:port) and $DATA1.
// The node's output is in node1.log.
func scriptCluster(ts *testscript.TestScript, args []string) {
	c := ts.Value(clusterKey{}).(*testCluster)
	c.settings, c.nodes = slices.Concat(clusterDefaults, args[1:]), map[int]*testNode{}
	var all []*testNode
	var brokers []string
	for i := range scriptNumber(ts, args[0]) {
		all = append(all, c.addNode(ts, i+1))
		brokers = append(brokers, all[i].spec.Addr())
	}
	for _, n := range all {
		c.start(ts, n, append(c.args(n), "--bootstrap"))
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
		ts.Check(n.Process().Stop(waitMax))
	case "kill":
		ts.Check(n.Kill())
	case "start", "add":
		c.start(ts, n, c.args(n, args[2:]...))
		n.awaitReady(ts)
	case "launch":
		c.start(ts, n, c.args(n, args[2:]...))
	case "recover":
		line := c.args(n)
		subcommand := slices.Index(line, "raft-cluster")
		ts.Check(ts.Exec(c.server, slices.Replace(line, subcommand, subcommand+1, "recover", "--yes")...))
	default:
		ts.Fatalf("a node can stop, kill, start, launch, add or recover")
	}
}

// addNode gives a node its ports and its directory.
func (c *testCluster) addNode(ts *testscript.TestScript, id int) *testNode {
	spec, err := cluster.NewSpec(id, ts.MkAbs("."))
	ts.Check(err)
	spec.Host = "" // so that a script may set advertised.listeners
	spec.DataDir = ts.MkAbs(fmt.Sprintf("data%d-%d", id, spec.Port))
	spec.WorkDir = ts.MkAbs(".")
	for name, value := range map[string]string{
		"NODE": spec.Addr(), "RAFT": spec.ClusterAddr(), "DATA": spec.DataDir,
		"ADMIN": fmt.Sprint("localhost:", spec.Port+nodes.AdminPortOffset),
	} {
		ts.Setenv(fmt.Sprint(name, id), value)
	}
	c.nodes[id] = &testNode{spec: spec}
	return c.nodes[id]
}

// args returns a node's arguments, with all other nodes as its peers, and with settings added to the cluster's.
func (c *testCluster) args(n *testNode, settings ...string) []string {
	spec := n.spec
	spec.Settings = slices.Concat(c.settings, settings)
	for _, id := range slices.Sorted(maps.Keys(c.nodes)) {
		if id != spec.ID {
			spec.Peers = append(spec.Peers, c.nodes[id].spec.AsPeer())
		}
	}
	return spec.ChronikArgs()
}

func (c *testCluster) start(ts *testscript.TestScript, n *testNode, args []string) {
	// scriptRemedy stands in for systemctl and journalctl.
	n.spec.Env = []string{"GODEBUG=" + ts.Getenv("GODEBUG"), "CHRONIK_STARTED_BY=" + cmp.Or(ts.Getenv("STARTED_BY"), "systemd")}
	if slices.ContainsFunc(c.settings, func(s string) bool { return strings.HasPrefix(s, "authorizer.class.name=") }) {
		n.spec.Env = append(n.spec.Env, "CHRONIK_CLUSTER_SECRET=known to the nodes of a script")
	}
	node := cluster.ProgramNode(n.spec, append([]string{c.server}, args...)...)
	ts.Check(node.Start())
	ts.Defer(func() { _ = node.Kill() }) // a script may expect the node to exit by itself
	n.Node = node
}

func (n *testNode) awaitReady(ts *testscript.TestScript) {
	ts.Check(n.AwaitReady(context.Background()))
	ts.Check(n.UnexpectedExit())
}

func (n *testNode) awaitBrokers(ts *testscript.TestScript, want int) {
	await(ts, func() error {
		conn, err := net.Dial("tcp", n.Addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		known, err := client.Ask[*kmsg.MetadataResponse](conn, &kmsg.MetadataRequest{Version: 9})
		if err == nil && len(known.Brokers) != want {
			err = fmt.Errorf("node %d knows %d brokers", n.ID, len(known.Brokers))
		}
		return err
	})
}

// scriptStandalone is "standalone ARG...". It starts node 1 with these arguments and a new port, and sets $CHRONIK_BROKERS.
func scriptStandalone(ts *testscript.TestScript, args []string) {
	c := ts.Value(clusterKey{}).(*testCluster)
	n := c.addNode(ts, 1)
	c.start(ts, n, append([]string{"--kafka-port", strconv.Itoa(n.spec.Port)}, args...))
	n.awaitReady(ts)
	ts.Setenv("CHRONIK_BROKERS", n.Addr)
}

// scriptSecured is "secured DIR". It runs chronik-server init, and starts its one node.
// $NODE1 is the node's listener that requires a client certificate, and $SASL1 the one that takes passwords.
func scriptSecured(ts *testscript.TestScript, args []string) {
	c := ts.Value(clusterKey{}).(*testCluster)
	port, err := nodes.FreePort(int(setup.ClusterPort), int(setup.SASLPort))
	ts.Check(err)
	ts.Check(ts.Exec(c.server, "init", "--dir", args[0], "--kafka-port", strconv.Itoa(port)))
	n := &testNode{spec: cluster.Spec{ID: 1, WorkDir: ts.MkAbs("."), LogPath: ts.MkAbs("node1.log")}}
	c.start(ts, n, []string{"--config", args[0] + "/node1/" + setup.ServerFile})
	n.awaitReady(ts)
	c.nodes = map[int]*testNode{1: n} // it can be stopped
	ts.Setenv("NODE1", fmt.Sprint("localhost:", port))
	ts.Setenv("SASL1", fmt.Sprint("localhost:", port+int(setup.SASLPort)))
}
