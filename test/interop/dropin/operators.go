package dropin

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// operatorCases cover first steps and the recovery from failures.
func operatorCases() []bringCase {
	return []bringCase{
		{"one node grows to three, and its topics with it", oneNodeGrown},
		{"a lost disk is replaced, though the service manager was quicker", lostDisk},
		{"a healthy voter is not called silent after a change of leader", silentVoter},
		{"a node that was started with --bootstrap by mistake can still join", joinAfterBootstrap},
		{"idle connections do not end a node", idleConnections},
		{"README's first screen, in both orders", readmeCommands},
		{"the log says what was changed and deleted", changesAreLogged},
	}
}

// readmeCommands runs the README's first commands, for one node and for dev, in the same directory.
func readmeCommands(d *workspace) {
	port := d.freePorts(4)
	one := func() { d.StopNodes(d.startServer(port, "--kafka-port", strconv.Itoa(port))) }
	dev := func() {
		n := d.startServer(port+1, "dev", "--http-port", "0", "--kafka-port", strconv.Itoa(port+1))
		d.awaitLog(n, "3 of 3 nodes are ready")
		d.StopNodes(n)
	}
	one()
	dev()
	one()
	d.NoError(os.RemoveAll(filepath.Join(d.Dir, "data")))
	dev()
	one()
	dev()
}

// startMember starts one of count nodes. Their client ports begin at port, and their Raft ports follow.
func (d *workspace) startMember(id, count, port int, more ...string) *cluster.Node {
	return d.startServer(port+id-1, memberArgs(id, count, port, more...)...)
}

func memberArgs(id, count, port int, more ...string) []string {
	args := []string{
		"--node-id", strconv.Itoa(id), "--advertised-addr", "localhost", "--kafka-port", strconv.Itoa(port + id - 1), "--data-dir",
		fmt.Sprint("n", id),
		"raft-cluster", "--raft-addr", harness.LocalAddress(port + count + id - 1), "--peers", peersFlag(id, count, port+count),
	}
	return append(args, more...)
}

// startThreeNodes starts a cluster of three as a service manager does, the same command line each time.
func (d *workspace) startThreeNodes(port int) []*cluster.Node {
	var nodes []*cluster.Node
	for id := 1; id <= cluster.Size; id++ {
		n := d.AddProgram(harness.LocalAddress(port+id-1), nil,
			append([]string{d.server}, memberArgs(id, cluster.Size, port, "--bootstrap")...)...)
		d.NoError(n.Start())
		nodes = append(nodes, n)
	}
	d.awaitBrokers(port, cluster.Size)
	return nodes
}

// lostDisk restarts node 3 without its data directory: first with its old command line, and then as
// docs/operate/nodes.md says.
func lostDisk(d *workspace) {
	port := d.freePorts(2 * cluster.Size)
	nodes := d.startThreeNodes(port)
	d.NoError(nodes[2].Kill())
	d.NoError(os.RemoveAll(filepath.Join(d.Dir, "n3")))
	d.startRefused(memberArgs(3, cluster.Size, port, "--bootstrap")...)
	d.admin(port, "quorum", "remove-controller", "--controller-id", "3")
	d.startMember(3, cluster.Size, port)
	d.awaitBrokers(port, cluster.Size)
	d.admin(port, "quorum", "add-controller", "--controller-id", "3")
}

// joinAfterBootstrap checks that the files left by a refused start do not keep the node from joining.
func joinAfterBootstrap(d *workspace) {
	port := d.freePorts(2 * 4)
	d.startServer(port, "--node-id", "1", "--kafka-port", strconv.Itoa(port), "--data-dir", "n1", "raft-cluster", "--raft-addr",
		harness.LocalAddress(port+4), "--bootstrap")
	join := []string{
		"--node-id", "4", "--kafka-port", strconv.Itoa(port + 3), "--data-dir", "n4",
		"raft-cluster", "--raft-addr", harness.LocalAddress(port + 7), "--peers", "1@" + harness.LocalAddress(port+4),
	}
	d.Matches(d.startRefused(append(join, "--bootstrap")...), "without --bootstrap")
	d.startServer(port+3, join...)
	d.awaitBrokers(port, 2)
}

// oneNodeGrown checks that balance replicates a single node's topics to three nodes, and that they survive the first
// node.
func oneNodeGrown(d *workspace) {
	port := d.freePorts(2 * cluster.Size)
	alone := d.startServer(port, "--node-id", "1", "--kafka-port", strconv.Itoa(port), "--data-dir", "n1")
	d.topic(port, "one")
	d.awaitCoordinator(port)
	d.StopNodes(alone)
	first := d.startServer(port, "--node-id", "1", "--kafka-port", strconv.Itoa(port), "--data-dir", "n1", "raft-cluster", "--raft-addr",
		harness.LocalAddress(port+cluster.Size))
	for id := 2; id <= cluster.Size; id++ {
		d.startServer(port+id-1, "--node-id", strconv.Itoa(id), "--kafka-port", strconv.Itoa(port+id-1), "--data-dir", fmt.Sprint("n", id),
			"raft-cluster", "--raft-addr", harness.LocalAddress(port+cluster.Size+id-1), "--peers",
			"1@"+harness.LocalAddress(port+cluster.Size))
		d.awaitBrokers(port, id)
		d.admin(port, "quorum", "add-controller", "--controller-id", strconv.Itoa(id))
	}
	d.admin(port, "balance", "--sample", "0")
	for _, topic := range []string{"one", "__consumer_offsets"} {
		for _, p := range d.topic(port+1, topic) {
			d.Equal("copies in sync of "+topic, len(p.ISR), cluster.Size)
		}
	}
	d.NoError(first.Kill())
	d.Eventually(func() error {
		for _, topic := range []string{"one", "__consumer_offsets"} {
			for _, p := range d.topic(port+1, topic) {
				if p.Leader < 2 {
					return fmt.Errorf("%s-%d is led by %d", topic, p.Partition, p.Leader)
				}
			}
		}
		return nil
	})
}

// awaitCoordinator makes a broker create __consumer_offsets.
func (d *workspace) awaitCoordinator(port int) {
	find := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"}
	d.Eventually(func() error {
		if code := d.ask(port, find).(*kmsg.FindCoordinatorResponse).ErrorCode; code != 0 {
			return errors.New(rawkafka.ErrorName(code))
		}
		return nil
	})
}

// silentVoter pauses the Raft leader until another is elected. Afterwards no node may report a healthy voter as
// silent.
func silentVoter(d *workspace) {
	port := d.freePorts(2 * cluster.Size)
	nodes := d.startThreeNodes(port)
	get := func(n int, page string) string {
		return d.Exec(command.Line{Args: []string{"curl", "-sS", "--max-time", "5",
			"http://" + harness.LocalAddress(port+n+adminPortOffset) + page}})
	}
	leader := func(n int) int {
		m := regexp.MustCompile(`"leader": (\d)`).FindStringSubmatch(get(n, "/debug/raft"))
		if m == nil {
			return 0
		}
		return d.Number(m[1])
	}
	old := 0
	d.Eventually(func() error {
		if old = leader(0); old == 0 {
			return errors.New("nobody leads")
		}
		return nil
	})
	d.NoError(nodes[old-1].Pause())
	other := old % cluster.Size // its index is that of the next node
	d.Eventually(func() error {
		if now := leader(other); now == 0 || now == old {
			return fmt.Errorf("node %d leads", now)
		}
		return nil
	})
	d.NoError(nodes[old-1].Resume())
	silent := regexp.MustCompile(`(?m)^chronik_raft_voter_silent_seconds\S* (\S+)$`)
	const long = 3 // seconds; a healthy voter responds ten times a second
	// A node that took a voter for silent would keep counting during this wait.
	for began := time.Now(); time.Since(began) < 2*long*time.Second; time.Sleep(time.Second) {
		for n := range nodes {
			get(n, "/metrics")
		}
	}
	for n := range nodes {
		for _, m := range silent.FindAllStringSubmatch(get(n, "/metrics"), -1) {
			if seconds, err := strconv.ParseFloat(m[1], 64); err != nil || seconds > long {
				d.Failf("node %d says of a healthy voter: %s", n+1, m[0])
			}
		}
	}
}

// adminPortOffset is the distance from the client port to the default admin port.
const adminPortOffset = 10_000

// changesAreLogged changes a topic's setting and deletes the topic. The log must record both.
func changesAreLogged(d *workspace) {
	port := d.freePorts(1)
	n := d.startServer(port, "--kafka-port", strconv.Itoa(port), "--log-format", "text")
	d.topic(port, "audit")
	alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "audit",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("123456")}},
	}}}
	d.Equal("error", d.ask(port, alter).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode, 0)
	remove := &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"audit"}, TimeoutMillis: 10_000}
	d.Equal("error", d.ask(port, remove).(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode, 0)
	d.awaitLog(n, `retention\.ms.*604800000.*123456|604800000.*retention\.ms.*123456`)
	d.awaitLog(n, `[Dd]elete.*audit`)
	d.StopNodes(n)
}

// idleConnections opens more connections than the node's file limit allows, while produced records need new segment
// files.
func idleConnections(d *workspace) {
	port := d.freePorts(1)
	shell := fmt.Sprintf("ulimit -n 200; exec %s --kafka-port %d --admin-addr none -o log.segment.bytes=1048576", d.server, port)
	n := d.AddProgram(harness.LocalAddress(port), nil, "sh", "-c", shell)
	d.NoError(n.Start())
	d.NoError(n.AwaitListening(d.Ctx))
	writer, err := net.Dial("tcp", n.Addr)
	d.NoError(err)
	defer writer.Close()
	d.topic(port, "t")
	for range 300 {
		idle, err := net.DialTimeout("tcp", n.Addr, time.Second)
		if err != nil {
			break
		}
		defer idle.Close()
	}
	batch := rawkafka.EmptyBatch()
	batch.NumRecords = 1
	large := rawkafka.EncodeBatch(batch, make([]byte, 900_000))
	for range 20 { // segments, each of which wants files
		written, err := rawkafka.ProduceBatch(writer, kmsg.ProduceRequest{TimeoutMillis: 10_000}, "t", large)
		d.NoError(err)
		d.Equal("error", rawkafka.ErrorName(written.ErrorCode), "NONE")
	}
	d.NoError(n.UnexpectedExit())
	d.Lacks(strings.ToLower(d.ReadLog(n)), "fenced: check the disk")
	d.StopNodes(n)
}
