package chroniktest

import (
	"context"
	"log/slog"
	"strings"

	"github.com/chronik/chronik/internal/testkit/embedded"
)

// T is the part of testing.TB that a cluster needs. *testing.T, *testing.B and Ginkgo's GinkgoT() have it.
type T interface {
	Helper()
	Cleanup(func())
	Failed() bool
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// Cluster is a running cluster of one or more nodes.
type Cluster struct {
	t     T
	nodes *embedded.Cluster
}

// Start starts a cluster, and returns when all nodes serve clients. It stops when the test ends.
func Start(t T, with ...Option) *Cluster {
	t.Helper()
	c, log := &Cluster{t: t}, new(embedded.Tail)
	o := options{Nodes: 1, Settings: map[string]any{}, Logger: slog.New(slog.NewTextHandler(log, nil)), Failed: c.report}
	for _, option := range with {
		option(&o)
	}
	var err error
	c.nodes, err = embedded.New(embedded.Options(o))
	c.must(err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("chroniktest: the end of the nodes' log:\n%s", strings.Join(log.Take(), "\n"))
		}
		c.report(c.nodes.Stop())
	})
	c.must(c.nodes.Start())
	return c
}

// Addrs returns host:port of each node, in the order of their ids. A node keeps its address when it restarts.
func (c *Cluster) Addrs() []string { return c.nodes.Addrs() }

// RegistryURL returns the URL of the Schema Registry and of records over HTTP. It works while a majority of the nodes does.
func (c *Cluster) RegistryURL() string { return c.nodes.RegistryURL() }

// CreateTopic creates a topic with the default number of replicas, which is three or the number of nodes if that is
// less. It returns when all running nodes know the topic, except those that Partition has cut off from the majority.
// For anything else, use a client's admin API.
func (c *Cluster) CreateTopic(name string, partitions int32) {
	c.t.Helper()
	c.must(c.nodes.CreateTopic(context.Background(), name, partitions))
}

// Leader returns the id of the node that leads a partition, and waits while no running node does. A leader that
// Partition has cut off counts until the others have replaced it, which takes about two seconds.
func (c *Cluster) Leader(topic string, partition int32) int {
	c.t.Helper()
	leader, err := c.nodes.Leader(context.Background(), topic, partition)
	c.must(err)
	return leader
}

// Kill ends nodes at once, as kill -9 does: their connections close, and their files stay as they are.
func (c *Cluster) Kill(ids ...int) {
	c.t.Helper()
	c.must(c.nodes.Kill(ids...))
}

// Restart starts nodes on the files that they had, and kills them first if they are running. It returns when they serve
// clients. They do that only once they reach a majority of the nodes, so restart together those that a majority needs.
// It does not wait for a node that Partition has cut off from the majority: that one serves after Heal.
func (c *Cluster) Restart(ids ...int) {
	c.t.Helper()
	c.must(c.nodes.Restart(context.Background(), ids...))
}

// Partition cuts the network between these nodes and all others, in place of an earlier partition. Clients still reach
// both sides. Nothing is refused: bytes wait until Heal, as they do in TCP.
func (c *Cluster) Partition(ids ...int) {
	c.t.Helper()
	c.must(c.nodes.Partition(ids...))
}

// Heal ends a partition of the network.
func (c *Cluster) Heal() { c.Partition() }

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("chroniktest: %v", err)
	}
}

func (c *Cluster) report(err error) {
	if err != nil {
		c.t.Errorf("chroniktest: %v", err)
	}
}
