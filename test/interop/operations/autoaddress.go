package operations

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// InstallAutoAddress installs kcat, and the commands that create and enter network namespaces.
func InstallAutoAddress(ctx context.Context, t *toolchain.Tools) error {
	return errors.Join(toolchain.InstallKcat(ctx, t), t.Need(ctx, "ip", "iproute2"), t.Need(ctx, "nsenter", "util-linux"))
}

// RunAutoAddress connects three nodes to two networks, with a client on each network. With --advertised-addr auto,
// each client must get addresses that it can reach.
func RunAutoAddress(s *harness.Suite) {
	var nets *twoNetworks
	s.Check("two networks, in namespaces", func(c *harness.Check) { nets = newTwoNetworks(c) })
	if nets == nil {
		return
	}
	defer nets.remove()
	var nodes *cluster.Cluster
	s.Check("three nodes on both start", func(c *harness.Check) { nodes = nets.startNodes(c) })
	if nodes == nil {
		return
	}
	defer nodes.Close(s.Options.Keep)
	for _, net := range networks() {
		s.Check("a client on network "+net+" is told addresses there", func(c *harness.Check) {
			for id := range cluster.Size {
				out := nets.kcat(c, "client-"+net, "", nets.addr(net, id+1), "-L")
				for other := range cluster.Size {
					c.Matches(out, fmt.Sprintf(`^ +broker %d at %s:9092\b`, other+1,
						strings.ReplaceAll(nets.addr(net, other+1), ".", `\.`)))
				}
			}
		})
	}
	s.Check("what a client on one network produces, one on the other reads", func(c *harness.Check) {
		for i := range cluster.Size { // their leaders differ
			topic := c.Topic(fmt.Sprint("crossing-", i))
			nets.kcat(c, "client-a", checks.Text(checks.Numbers(1, 50)), nets.addr("a", 1), "-P", "-t", topic, "-X",
				"topic.request.required.acks=-1")
			nets.kcat(c, "client-b", checks.Text(checks.Numbers(51, 100)), nets.addr("b", 2), "-P", "-t", topic, "-X",
				"topic.request.required.acks=-1")
			for _, reader := range []struct{ space, addr string }{
				{"client-a", nets.addr("a", 3)}, {"client-b", nets.addr("b", 1)}, {"node-2", "127.0.0.1"},
			} {
				out := nets.kcat(c, reader.space, "", reader.addr, "-C", "-t", topic, "-o", "beginning", "-e", "-q")
				c.Equal("records in "+reader.space, out, checks.Text(checks.Numbers(1, 100)))
			}
		}
	})
	s.StopsCleanly(nodes)
}

func networks() []string { return []string{"a", "b"} }

// twoNetworks are two bridges in a namespace of their own, which nobody outside can
// reach, with three nodes on both and a client on each.
type twoNetworks struct{ name string } // what its namespaces' names begin with

func newTwoNetworks(c *harness.Check) *twoNetworks {
	if os.Geteuid() != 0 {
		c.Failf("needs root, to make network namespaces")
	}
	n := &twoNetworks{name: fmt.Sprintf("interop-%d-", os.Getpid())}
	made := false
	defer func() {
		if !made {
			n.remove()
		}
	}()
	n.ip(c, "netns add "+n.space("hub"))
	for _, net := range networks() {
		n.ip(c, "-n "+n.space("hub")+" link add name bridge-"+net+" type bridge")
		n.ip(c, "-n "+n.space("hub")+" link set bridge-"+net+" up")
	}
	for id := range cluster.Size {
		node := fmt.Sprint("node-", id+1)
		n.ip(c, "netns add "+n.space(node))
		n.ip(c, "-n "+n.space(node)+" link set lo up")
		for _, net := range networks() {
			n.connect(c, node, net, n.addr(net, id+1))
		}
	}
	for _, net := range networks() {
		n.ip(c, "netns add "+n.space("client-"+net))
		n.connect(c, "client-"+net, net, n.addr(net, 100))
	}
	made = true
	return n
}

// connect attaches a namespace to a network's bridge, with the given address.
func (n *twoNetworks) connect(c *harness.Check, who, net, addr string) {
	cable, inside := who+net, "to-"+net
	n.ip(c, fmt.Sprintf("link add %s netns %s type veth peer name %s netns %s", cable, n.space("hub"), inside, n.space(who)))
	n.ip(c, fmt.Sprintf("-n %s link set %s master bridge-%s up", n.space("hub"), cable, net))
	n.ip(c, fmt.Sprintf("-n %s addr add %s/24 dev %s", n.space(who), addr, inside))
	n.ip(c, fmt.Sprintf("-n %s link set %s up", n.space(who), inside))
}

func (n *twoNetworks) ip(c *harness.Check, args string) {
	c.Exec(command.Line{Name: "ip " + args, Args: append([]string{"ip"}, strings.Fields(args)...)})
}

func (n *twoNetworks) space(who string) string { return n.name + who }

// addr is an address on a network: 10.71.1.x on a, 10.71.2.x on b.
func (n *twoNetworks) addr(net string, host int) string {
	return fmt.Sprintf("10.71.%d.%d", 1+strings.Index("ab", net), host)
}

// inside returns a command line that runs in a namespace.
func (n *twoNetworks) inside(who string, args ...string) []string {
	return append([]string{"nsenter", "--net=" + filepath.Join("/run/netns", n.space(who)), "--"}, args...)
}

func (n *twoNetworks) kcat(c *harness.Check, who, stdin, addr string, args ...string) string {
	kcat := append([]string{c.Tools.Kcat, "-b", addr + ":9092"}, args...)
	return c.Exec(command.Line{Name: "kcat, in " + who, Args: n.inside(who, kcat...), Stdin: stdin})
}

// startNodes starts a node in each namespace; they find each other on network a.
func (n *twoNetworks) startNodes(c *harness.Check) *cluster.Cluster {
	nodes, err := cluster.Custom(func(id int, dataDir string) []string {
		var peers []string
		for _, other := range harness.OtherNodes(id) {
			peers = append(peers, fmt.Sprintf("%d@%s:9192", other, n.addr("a", other)))
		}
		return n.inside(fmt.Sprint("node-", id), c.Options.Server, "--node-id", fmt.Sprint(id), "--advertised-addr", "auto",
			"--kafka-port", "9092", "--data-dir", dataDir, "raft-cluster", "--raft-addr", n.addr("a", id)+":9192",
			"--peers", strings.Join(peers, ","), "--bootstrap")
	})
	c.NoError(err)
	for _, node := range nodes.Nodes {
		if err := node.Start(); err != nil {
			nodes.Close(false)
			c.NoError(err)
		}
	}
	for _, node := range nodes.Nodes {
		c.Eventually(func() error {
			return harness.ErrorUnless(strings.Contains(c.ReadLog(node), "chronik is ready"), "node %d is not ready:\n%s",
				node.ID, c.ReadLog(node))
		})
	}
	return nodes
}

// remove removes the namespaces, and with them all that is in them.
func (n *twoNetworks) remove() {
	spaces, err := filepath.Glob(filepath.Join("/run/netns", n.name+"*"))
	if err != nil {
		return
	}
	for _, space := range spaces {
		if out, err := exec.Command("ip", "netns", "del", filepath.Base(space)).CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "interop: ip netns del: %v: %s\n", err, out)
		}
	}
}
