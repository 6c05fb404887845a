package nodetest_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// These tests run in real time: a goroutine that waits for a lock behind a hung disk would stop virtual time.

// diskFault delays some operations below a directory, until it is healed.
type diskFault struct {
	below  string // the directory's base name
	writes bool   // not only syncs
	delay  time.Duration
	healed chan struct{}
}

const (
	slowSync = 200 * time.Millisecond
	hang     = time.Hour
)

// sickNode is a broker whose disks are in memory, and can be made slow. Its directories are data, with the metadata, and logs.
type sickNode struct {
	*brokertest.Broker
	admin string

	mu    sync.Mutex
	fault *diskFault
	log   strings.Builder
}

func (n *sickNode) Write(line []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(line)
}

func (n *sickNode) logged() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.String()
}

func (n *sickNode) before(op vfs.Op) error {
	n.mu.Lock()
	f := n.fault
	n.mu.Unlock()
	if f == nil || !strings.Contains(op.Name, string(filepath.Separator)+f.below) {
		return nil
	}
	if strings.HasPrefix(string(op.Kind), "sync") || f.writes && op.Kind.Changes() {
		select {
		case <-time.After(f.delay):
		case <-f.healed:
		}
	}
	return nil
}

func (n *sickNode) inflict(f diskFault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f.healed = make(chan struct{})
	n.fault = &f
}

func (n *sickNode) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.fault != nil {
		close(n.fault.healed)
		n.fault = nil
	}
}

// awaitReadyz waits until /readyz has a status, and mentions the disk in a certain way; "" is not at all.
func (n *sickNode) awaitReadyz(t *testing.T, status int, fault string) {
	t.Helper()
	require.Until(t, fmt.Sprintf("/readyz says %d and %q", status, fault), func() bool {
		resp, err := http.Get("http://" + n.admin + "/readyz")
		require.NoError(t, err)
		defer resp.Body.Close()
		var body struct{ Missing, Warnings []string }
		require.NoError(t, json.NewDecoder(resp.Body).Decode(&body))
		said := strings.Join(slices.Concat(body.Missing, body.Warnings), " ")
		return resp.StatusCode == status && strings.Contains(said, fault) && (fault != "" || said == "")
	})
}

// sickCluster has the topic t, whose partition i prefers node i+1, and a producer that writes to all of them.
type sickCluster struct {
	t      *testing.T
	nodes  []*sickNode
	client *testclient.Client
	sent   int
}

func startSickCluster(t *testing.T, size int) *sickCluster {
	t.Helper()
	c, l := &sickCluster{t: t}, brokertest.NewLayout(t)
	var seeds []string
	var assignment [][]int32
	for id := 1; id <= size; id++ {
		n := &sickNode{admin: "127.0.0.1:" + brokertest.FreePort(t)}
		settings := []string{"node.id=" + strconv.Itoa(id), "admin.addr=" + n.admin, "log.dirs=/logs", "log.dir.reserve.bytes=0"}
		if size > 1 {
			settings = append(settings, "raft.addr=127.0.0.1:"+l.Raft[id-1], "peers="+l.Peers(id), "bootstrap=true", "broker.session.timeout.ms=3000")
		}
		o := broker.Options{Logger: slog.New(slog.NewTextHandler(n, nil)), FS: vfs.NewFaulty(vfs.NewMem(), n.before)}
		n.Broker = brokertest.LaunchWith(t, "/data", o, settings...)
		c.nodes = append(c.nodes, n)
		var replicas []int32
		for i := range size {
			replicas = append(replicas, int32((id-1+i)%size+1))
		}
		assignment = append(assignment, replicas)
	}
	t.Cleanup(func() {
		for i, n := range c.nodes {
			n.heal()
			if t.Failed() {
				t.Logf("node %d:\n%s", i+1, n.logged())
			}
		}
	})
	for _, n := range c.nodes {
		n.AwaitReady()
		seeds = append(seeds, n.Addr)
	}
	// The client must be sent elsewhere, and not give up on a node by itself.
	c.client = brokertest.Client(t, "", kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProduceRequestTimeout(time.Hour), kgo.ProducerLinger(0))
	c.client.CreateTopicOn("t", assignment)
	c.write()
	return c
}

// write returns when each partition of t has acknowledged one more record.
func (c *sickCluster) write() {
	c.t.Helper()
	c.client.WriteToEach("t", int32(len(c.nodes)), strconv.Itoa(c.sent))
	c.sent++
}

// readBack checks that each partition has each record once, in order.
func (c *sickCluster) readBack() {
	c.t.Helper()
	consumer, next := brokertest.Client(c.t, c.nodes[0].Addr, kgo.ConsumeTopics("t")), make([]int, len(c.nodes))
	consumer.ReadUntil(func() bool { return slices.Min(next) >= c.sent }, func(r *kgo.Record) {
		if string(r.Value) != strconv.Itoa(next[r.Partition]) {
			c.t.Fatalf("partition %d has %s in place of %d", r.Partition, r.Value, next[r.Partition])
		}
		next[r.Partition]++
	})
}

// controller returns the node that has become the active controller last.
func (c *sickCluster) controller() (id model.NodeID) {
	newest := 0
	for i, n := range c.nodes {
		for _, rest := range strings.Split(n.logged(), `msg="Active controller" term=`)[1:] {
			if term, _ := strconv.Atoi(strings.Fields(rest)[0]); term > newest {
				id, newest = model.NodeID(i+1), term
			}
		}
	}
	return id
}

// reported reports whether a node has an alarm for its slow disk, or else whether the controller says that it hangs.
func (c *sickCluster) reported(id model.NodeID, hung bool) bool {
	asked := id
	if hung {
		asked = c.controller()
	}
	answer, err := nodeinfo.Request{Machine: true}.Send(brokertest.Context(c.t), c.client.Broker(int(asked)))
	if err != nil {
		return false
	}
	m := nodeinfo.ParseReport(answer).Machine
	if hung {
		return slices.Equal(m.HungNodes, []int32{int32(id)})
	}
	return slices.ContainsFunc(m.Alarms, func(a nodeinfo.Alarm) bool { return a.Kind == nodeinfo.SlowDisk })
}

// partitions returns a topic's partitions as a node knows them.
func (n *sickNode) partitions(topic string) []meta.Partition {
	if t := n.Image().Topics.ByName(topic); t != nil {
		return t.Partitions
	}
	return nil
}

func ledByOthers(partitions []meta.Partition, node model.NodeID) bool {
	return len(partitions) > 0 &&
		!slices.ContainsFunc(partitions, func(p meta.Partition) bool { return p.Leader == node || p.Leader == model.NoNode })
}

// Goal: a node whose disk is slow or hangs gives up its leaders and says so, and gets them back after a recovery in which
// nothing is written. A slow node keeps what only it can lead.
func TestASickDiskGivesUpItsLeaders(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	f := func(name string, long, controller bool, fault diskFault) {
		t.Run(name, func(t *testing.T) {
			if long && !require.Long() {
				t.Skip("set CHRONIK_LONG=1")
			}
			t.Parallel()
			testSickDisk(t, controller, fault)
		})
	}
	f("the controller's syncs hang", false, true, diskFault{delay: hang})
	f("a leader's syncs hang", true, false, diskFault{delay: hang})
	f("the writes of a leader's log directory hang", true, false, diskFault{below: "logs", writes: true, delay: hang})
	f("the writes of the controller's data directory hang", true, true, diskFault{below: "data", writes: true, delay: hang})
	f("a leader is slow", true, false, diskFault{delay: slowSync})
	f("the controller is slow", true, true, diskFault{delay: slowSync})
}

func testSickDisk(t *testing.T, controller bool, fault diskFault) {
	c := startSickCluster(t, brokertest.ClusterSize)
	id := c.controller()
	if !controller {
		id = id%brokertest.ClusterSize + 1
	}
	sick, other := c.nodes[id-1], c.nodes[id%brokertest.ClusterSize]
	c.client.CreateTopicOn("alone", [][]int32{{int32(id)}})
	sick.awaitReadyz(t, http.StatusOK, "")
	began := time.Now()
	sick.inflict(fault)
	if fault.below == "data" { // which is written only when the metadata changes
		go c.client.Admin.CreateTopic(t.Context(), 1, 1, nil, "unnoticed")
	}
	require.Until(t, "others lead", func() bool {
		c.write()
		return ledByOthers(other.partitions("t"), id) && c.controller() != id
	})
	t.Logf("others lead and acknowledge after %v", time.Since(began).Round(time.Millisecond))
	if fault.delay == hang {
		sick.awaitReadyz(t, http.StatusServiceUnavailable, " hangs.")
	} else {
		sick.awaitReadyz(t, http.StatusServiceUnavailable, " is slow. The node leads no partition")
		c.client.CreateTopicOn("new", [][]int32{{int32(id), int32(id%brokertest.ClusterSize + 1)}})
		require.Until(t, "another node leads the new topic", func() bool { return ledByOthers(other.partitions("new"), id) })
		if p := other.partitions("new")[0]; p.LeaderEpoch != 0 {
			t.Errorf("the slow node has led a new topic: %+v", p)
		}
		if p := other.partitions("alone")[0]; p.Leader != id || p.LeaderEpoch != 0 {
			t.Errorf("the slow node has not kept the partition that only it has: %+v", p)
		}
	}
	require.Until(t, "the nodes' reports tell of the fault", func() bool { return c.reported(id, fault.delay == hang) })
	require.Until(t, "the fault is logged", func() bool { return strings.Contains(sick.logged(), `msg="Slow disk"`) })
	c.write()

	sick.heal()
	require.Until(t, "the node leads again", func() bool {
		return other.partitions("t")[id-1].Leader == id && other.partitions("alone")[0].Leader == id
	})
	sick.awaitReadyz(t, http.StatusOK, "")
	c.write()
	c.readBack()
}

// Goal: nodes whose disks are all slow, and a single node, only report that.
func TestEquallySlowDisksKeepTheirLeaders(t *testing.T) {
	t.Parallel()
	if !require.Long() {
		t.Skip("set CHRONIK_LONG=1")
	}
	for _, size := range []int{1, brokertest.ClusterSize} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			c := startSickCluster(t, size)
			controller := c.controller()
			for _, n := range c.nodes {
				n.inflict(diskFault{delay: slowSync})
			}
			for _, n := range c.nodes {
				require.Until(t, "the fault is logged", func() bool { c.write(); return strings.Contains(n.logged(), `msg="Slow disk"`) })
				n.awaitReadyz(t, http.StatusOK, " is slow. The node keeps its leaders")
			}
			for _, n := range c.nodes {
				n.heal()
			}
			for _, n := range c.nodes {
				n.awaitReadyz(t, http.StatusOK, "")
			}
			for i, p := range c.nodes[0].partitions("t") {
				if p.LeaderEpoch != 0 || c.controller() != controller {
					t.Errorf("partition %d is %+v, and the controller went from %d to %d", i, p, controller, c.controller())
				}
			}
			c.readBack()
		})
	}
}
