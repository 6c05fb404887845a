package harness

import (
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// OwnCluster is a cluster that one suite has for itself.
type OwnCluster struct {
	*Suite // its Broker.Addr lists all nodes
	*cluster.Cluster
	View *cluster.View
	// ExpectedErrors are texts of ERROR lines that the nodes may log without failing the suite.
	ExpectedErrors []string
}

// OnOwnNodes starts three nodes for the suite, each with the flags for its id, runs do, and checks that they stop
// cleanly.
func (s *Suite) OnOwnNodes(flags func(id int) []string, do func(*OwnCluster)) {
	var own *OwnCluster
	s.Check("three nodes start", func(c *Check) {
		started, err := StartCluster(c.Ctx, c.Options, flags)
		c.NoError(err)
		view, err := cluster.NewView(started)
		c.NoError(err)
		own = &OwnCluster{Suite: s.OnCluster(started), Cluster: started, View: view}
		c.NoError(AwaitBrokers(c.Ctx, started))
	})
	if own == nil {
		return
	}
	defer own.Cluster.Close(s.Options.Keep)
	defer own.View.Close()
	do(own)
	own.StopsCleanly(own.Cluster, own.ExpectedErrors...)
}

// OnCluster returns a copy of the suite that uses these nodes as its bootstrap servers.
func (s *Suite) OnCluster(nodes *cluster.Cluster) *Suite {
	suite := s.Clone()
	suite.Explain = nodes.UnexpectedExits
	suite.Broker.Addr = nodes.Bootstrap()
	return suite
}

// CreateReplicated makes a topic of one partition on all three nodes, and waits until all of them
// know it and its replicas are in sync.
func (o *OwnCluster) CreateReplicated(c *Check, topic string, settings ...string) cluster.Partition {
	args := []string{"--partitions", "1", "--replication-factor", "3"}
	for _, s := range settings {
		args = append(args, "--config", s)
	}
	c.CreateTopic(topic, args...)
	return o.AwaitFullISR(c, topic)
}

// AwaitFullISRs waits until all three nodes know a topic, with every replica in the ISR.
func (o *OwnCluster) AwaitFullISRs(c *Check, topic string) []cluster.Partition {
	p, err := o.View.AwaitTopic(c.Ctx, topic, []int{1, 2, 3}, cluster.FullISR)
	c.NoError(err)
	return p
}

// AwaitFullISR waits until all three nodes report every replica of a topic in the ISR, and returns partition 0.
func (o *OwnCluster) AwaitFullISR(c *Check, topic string) cluster.Partition {
	return o.AwaitFullISRs(c, topic)[0]
}

// AwaitShrunkISR waits until the remaining nodes report a leader for a topic's first partition, and an ISR of only
// themselves.
func (o *OwnCluster) AwaitShrunkISR(c *Check, topic string, left ...int) cluster.Partition {
	p, err := o.View.AwaitTopic(c.Ctx, topic, left, func(p []cluster.Partition) error {
		if p[0].Leader < 1 || len(p[0].ISR) != len(left) {
			return fmt.Errorf("topic %s: %+v, want nodes %v in sync", topic, p[0], left)
		}
		return nil
	})
	c.NoError(err)
	return p[0]
}

// CreateTopics creates topics, and waits until all nodes report all of their replicas in the ISR.
func (o *OwnCluster) CreateTopics(c *Check, partitions int, names ...string) {
	conn, err := net.Dial("tcp", o.Nodes[0].Addr)
	c.NoError(err)
	defer conn.Close()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version = 7
	create.TimeoutMillis = int32(rawkafka.ResponseTimeout.Milliseconds())
	for _, name := range names {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(partitions), ReplicationFactor: int16(o.Broker.Replicas())}
		create.Topics = append(create.Topics, topic)
	}
	answer, err := rawkafka.Exchange(conn, create)
	c.NoError(err)
	for _, t := range answer.(*kmsg.CreateTopicsResponse).Topics {
		if t.ErrorCode != 0 {
			err = errors.Join(err, fmt.Errorf("%s: %s", t.Topic, rawkafka.ErrorName(t.ErrorCode)))
		}
	}
	c.NoError(err)
	for _, topic := range names {
		_, err := o.View.AwaitTopic(c.Ctx, topic, o.IDs(), cluster.FullISR)
		c.NoError(err)
	}
}

// WithPrograms runs checks with a directory for extra processes. A check that fails also reports which of them have exited.
func (o *OwnCluster) WithPrograms(run func(programs *cluster.Cluster)) {
	programs, err := cluster.Bare()
	if err != nil {
		o.Check("a directory", func(c *Check) { c.NoError(err) })
		return
	}
	defer programs.Close(o.Options.Keep)
	nodes := o.Explain
	o.Explain = func() error { return errors.Join(nodes(), programs.UnexpectedExits()) }
	run(programs)
	o.Explain = nodes
}
