package nodetest_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const unevenTopic, unevenPartitions = "uneven", 12

// startUneven starts three nodes with a topic that is on only two of them: the third joins last, so that no partition
// moves while it is still empty. Each partition has a record of valueBytes.
//
// The disks are in memory, since a stall of the machine's disk would move leaders or the controller, and so change the plan.
func startUneven(t *testing.T, logger *slog.Logger, valueBytes int, settings ...string) *brokertest.Cluster {
	t.Helper()
	c := brokertest.StartCluster(t, logger, nil, append(settings, "log.dir.reserve.bytes=0")...)
	c.Disks = [...]vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()}
	c.Layout.Dirs = [...]string{"/data", "/data", "/data"}
	c.Start(1, 2)
	replicas := slices.Repeat([][]int32{{1, 2}, {2, 1}}, unevenPartitions/2)
	c.Nodes[0].Client().CreateTopicOn(unevenTopic, replicas)
	fillUneven(t, c, valueBytes)
	c.Start(3)
	return c
}

// fillUneven produces to each partition.
func fillUneven(t *testing.T, c *brokertest.Cluster, bytes int) {
	t.Helper()
	producer := c.Nodes[0].Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for p := range int32(unevenPartitions) {
		r := &kgo.Record{Topic: unevenTopic, Partition: p, Value: make([]byte, bytes)}
		producer.Send(r)
	}
}

// runBalance runs the command's work, and returns what it prints.
func runBalance(ctx context.Context, c *brokertest.Cluster, o rebalance.Options) (string, error) {
	var out strings.Builder
	for _, n := range c.Nodes {
		o.Servers = append(o.Servers, n.Addr)
	}
	o.Out, o.ReplicationFactor = &out, 1 // what is tested here is how even it gets
	err := rebalance.Run(ctx, o)
	return out.String(), err
}

// awaitAgreement waits until all nodes have the same metadata. The balance command plans with that of any one of them, which
// has to know the partitions and the node that has just joined.
func awaitAgreement(t *testing.T, c *brokertest.Cluster) {
	t.Helper()
	require.Eventually(t, func() error {
		first := c.Nodes[0].Image().Index
		for _, node := range c.Nodes[1:] {
			if other := node.Image().Index; other != first {
				return fmt.Errorf("one node has applied the metadata up to %d, another up to %d", first, other)
			}
		}
		return nil
	})
}

// spreadOf returns each node's number of replicas, and of preferred leaders.
func spreadOf(t *testing.T, c *brokertest.Cluster) (replicas, first [brokertest.ClusterSize]int) {
	t.Helper()
	for _, p := range describeAt(t, c.Nodes[0], unevenTopic) {
		for n := range brokertest.ClusterSize {
			if strings.Contains(p.replicas, fmt.Sprint(n+1)) {
				replicas[n]++
			}
			if strings.HasPrefix(p.replicas, fmt.Sprint("[", n+1)) {
				first[n]++
			}
		}
	}
	return replicas, first
}

// preferredLeadersLead returns a check that every preferred leader leads, and every replica is in the ISR.
func preferredLeadersLead(t *testing.T, c *brokertest.Cluster) func() error {
	return func() error {
		for _, p := range describeAt(t, c.Nodes[0], unevenTopic) {
			if !strings.HasPrefix(p.replicas, fmt.Sprint("[", p.leader)) || len(p.isr) != len(p.replicas) {
				return fmt.Errorf("%+v", p)
			}
		}
		return nil
	}
}

// Goal: the command evens a cluster out, says what it does, and has nothing to do then; a
// node that is to go has nothing in the end.
func TestTheCommandBalances(t *testing.T) {
	t.Parallel()
	c := startUneven(t, brokertest.StrictLogger(t), 100)
	f := func(o rebalance.Options, wantReplicas, wantFirst [brokertest.ClusterSize]int, words ...string) {
		t.Helper()
		awaitAgreement(t, c)
		out, err := runBalance(brokertest.Context(t), c, o)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		for _, w := range words {
			if !strings.Contains(out, w) {
				t.Errorf("%q is not said in\n%s", w, out)
			}
		}
		awaitAgreement(t, c)
		if replicas, first := spreadOf(t, c); replicas != wantReplicas || first != wantFirst {
			t.Errorf("replicas %v, first %v, want %v, %v\n%s", replicas, first, wantReplicas, wantFirst, out)
		}
	}
	uneven, even := [brokertest.ClusterSize]int{12, 12, 0}, [brokertest.ClusterSize]int{8, 8, 8}
	f(rebalance.Options{DryRun: true}, uneven, [brokertest.ClusterSize]int{6, 6, 0},
		"broker 1 is to lead 6 partitions and broker 3 0; 4.0 each is even", "8 partitions are to change")
	f(rebalance.Options{Topics: []string{unevenTopic}}, even, [brokertest.ClusterSize]int{4, 4, 4}, "8 of 8 done")
	f(rebalance.Options{}, even, [brokertest.ClusterSize]int{4, 4, 4}, "Nothing is to be done")
	f(rebalance.Options{Empty: []model.NodeID{2}}, [brokertest.ClusterSize]int{12, 0, 12}, [brokertest.ClusterSize]int{6, 0, 6},
		"broker 2 is to be emptied")
	require.Eventually(t, preferredLeadersLead(t, c)) // whichever node is asked
	if _, err := runBalance(brokertest.Context(t), c, rebalance.Options{Topics: []string{"nowhere"}}); err == nil ||
		err.Error() != `--topics: there is no topic "nowhere"` {
		t.Error(err)
	}
}

// Goal: an operator who interrupts leaves a cluster that is whole, and another run goes on. Method: at
// a rate at which each move would take hours only the first ones begin.
func TestTheCommandIsInterrupted(t *testing.T) {
	t.Parallel()
	c := startUneven(t, brokertest.StrictLogger(t), 100_000)
	awaitAgreement(t, c)
	ctx, interrupt := context.WithCancel(brokertest.Context(t))
	ended := make(chan error, 1)
	go func() {
		_, err := runBalance(ctx, c, rebalance.Options{BytesPerSecond: 10})
		ended <- err
	}()
	require.Eventually(t, func() error {
		if len(ended) > 0 {
			t.Fatal("the command has ended by itself:", <-ended)
		}
		if replicas, _ := spreadOf(t, c); replicas[2] == 0 {
			return fmt.Errorf("node 3 has nothing yet")
		}
		return nil
	})
	interrupt()
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "interrupted: ") {
		t.Fatal(err)
	}
	if replicas, _ := spreadOf(t, c); replicas[2] > 2 {
		t.Errorf("replicas %v, at a rate at which each takes hours", replicas)
	}
	out := new(strings.Builder)
	if err := rebalance.EndThrottle(brokertest.Context(t), rebalance.Options{Servers: []string{c.Nodes[0].Addr},
		Out: out}); err != nil || !strings.HasPrefix(out.String(), "Replication is throttled no more on 3 brokers") {
		t.Fatal(err, out)
	}
	require.Eventually(t, func() error {
		for _, p := range describeAt(t, c.Nodes[0], unevenTopic) {
			if len(p.isr) != len("[1 2]") || len(p.replicas) != len(p.isr) {
				return fmt.Errorf("%+v", p)
			}
		}
		return nil
	})
	awaitAgreement(t, c)
	if out, err := runBalance(brokertest.Context(t), c, rebalance.Options{}); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	awaitAgreement(t, c)
	if replicas, _ := spreadOf(t, c); replicas != [brokertest.ClusterSize]int{8, 8, 8} {
		t.Errorf("replicas %v", replicas)
	}
}

// interruptingConn calls interrupt once it has sent a request with the given key.
type interruptingConn struct {
	net.Conn
	key       kmsg.Key
	interrupt func()
}

func (c interruptingConn) Write(frame []byte) (int, error) {
	n, err := c.Conn.Write(frame)
	if kmsg.Key(binary.BigEndian.Uint16(frame[4:])) == c.key {
		c.interrupt()
	}
	return n, err
}

// Goal: a command that is interrupted before its request is answered takes into account that the request may have worked.
func TestTheCommandIsInterruptedDuringARequest(t *testing.T) {
	t.Parallel()
	c := startUneven(t, brokertest.StrictLogger(t), 100_000)
	awaitAgreement(t, c)
	interruptedAt := func(key kmsg.Key) (string, error) {
		ctx, interrupt := context.WithCancel(brokertest.Context(t))
		defer interrupt()
		o := rebalance.Options{BytesPerSecond: 10,
			Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				return interruptingConn{conn, key, interrupt}, err
			}}
		return runBalance(ctx, c, o)
	}
	out, err := interruptedAt(kmsg.IncrementalAlterConfigs)
	if err == nil || err.Error() != "interrupted: 8 partitions were not started; another run resumes from here" {
		t.Errorf("while it sets the throttle: %v\n%s", err, out)
	}
	out, err = interruptedAt(kmsg.AlterPartitionAssignments)
	if err == nil || !strings.Contains(out, "Up to 1 reassignments continue") || !strings.Contains(out, "They stay throttled") {
		t.Errorf("while it starts a move: %v\n%s", err, out)
	}
}

// Goal: with balancer.enable the cluster evens itself out, under load, nothing that is
// acknowledged is lost, and what was copied is counted as sent within the balancer's limit.
func TestAClusterBalancesItself(t *testing.T) {
	t.Parallel()
	const valueBytes = 100_000
	ready := brokertest.AdminAddresses{Handler: brokertest.StrictLogger(t).Handler(), Admin: make(chan string, brokertest.ClusterSize)}
	c := startUneven(t, slog.New(ready), valueBytes,
		"balancer.enable=true", "balancer.check.interval.seconds=1", "auto.leader.rebalance.enable=false")
	stop := c.Client(kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner())).WriteUntilStopped(unevenTopic) // the balancer would trade replicas against uneven traffic
	even := func() error {
		replicas, first := spreadOf(t, c)
		if replicas != [brokertest.ClusterSize]int{8, 8, 8} || first != [brokertest.ClusterSize]int{4, 4, 4} {
			return fmt.Errorf("replicas %v, first %v", replicas, first)
		}
		return preferredLeadersLead(t, c)()
	}
	require.Eventually(t, even)
	count := len(stop())
	sent := 0.0
	for range brokertest.ClusterSize {
		sent += brokertest.Metric(t, <-ready.Admin, "chronik_replication_throttled_sent_bytes_total")
	}
	if moved := 8; sent < float64(moved*valueBytes) {
		t.Errorf("%v bytes were sent within the limit, of %d replicas with %d each", sent, moved, valueBytes)
	}
	read := make(map[string]int)
	consumer := c.Client(kgo.ConsumeTopics(unevenTopic))
	for ctx := brokertest.Context(t); len(read) < count && ctx.Err() == nil; {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if len(r.Value) < valueBytes {
				read[string(r.Value)]++
			}
		})
	}
	if len(read) != count {
		t.Errorf("%d of %d records are there", len(read), count)
	}
	for value, times := range read {
		if times != 1 {
			t.Errorf("%s is there %d times", value, times)
		}
	}
}
