package interop

import (
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// ownCluster is a cluster that one suite has for itself.
type ownCluster struct {
	*suiteRun // its broker are all nodes
	*cluster.Cluster
	view *cluster.View
	// expected are texts of errors that the nodes are to log.
	expected []string
}

// onOwnNodes starts three nodes for the suite, each with the flags for its id, runs do, and checks that they stop
// cleanly.
func (s *suiteRun) onOwnNodes(flags func(id int) []string, do func(*ownCluster)) {
	var own *ownCluster
	s.check("three nodes start", func(c *check) {
		started, err := openCluster(c.Ctx, c.options, flags)
		c.NoError(err)
		view, err := cluster.NewView(started)
		c.NoError(err)
		own = &ownCluster{suiteRun: s.on(started), Cluster: started, view: view}
		c.NoError(awaitBrokers(c.Ctx, started))
	})
	if own == nil {
		return
	}
	defer own.Cluster.Close(s.options.keep)
	defer own.view.Close()
	do(own)
	own.stopsCleanly(own.Cluster, own.expected...)
}

// on returns a copy of the suite that uses these nodes as its bootstrap servers.
func (s *suiteRun) on(nodes *cluster.Cluster) *suiteRun {
	suite := s.clone()
	suite.Explain = nodes.UnexpectedExits
	suite.broker.addr = nodes.Bootstrap()
	return suite
}

// createReplicated makes a topic of one partition on all three nodes, and waits until all of them
// know it and its replicas are in sync.
func (o *ownCluster) createReplicated(c *check, topic string, settings ...string) cluster.Partition {
	args := []string{"--partitions", "1", "--replication-factor", "3"}
	for _, s := range settings {
		args = append(args, "--config", s)
	}
	c.createTopic(topic, args...)
	return o.awaitFullISR(c, topic)
}

// awaitFullISRs waits until all three nodes know a topic, with every replica in the ISR.
func (o *ownCluster) awaitFullISRs(c *check, topic string) []cluster.Partition {
	p, err := o.view.AwaitTopic(c.Ctx, topic, []int{1, 2, 3}, cluster.FullISR)
	c.NoError(err)
	return p
}

// awaitFullISR does the same for a topic of one partition.
func (o *ownCluster) awaitFullISR(c *check, topic string) cluster.Partition {
	return o.awaitFullISRs(c, topic)[0]
}

// awaitShrunkISR waits until the remaining nodes report a leader for a topic's first partition, and an ISR of only
// themselves.
func (o *ownCluster) awaitShrunkISR(c *check, topic string, left ...int) cluster.Partition {
	p, err := o.view.AwaitTopic(c.Ctx, topic, left, func(p []cluster.Partition) error {
		if p[0].Leader < 1 || len(p[0].ISR) != len(left) {
			return fmt.Errorf("topic %s: %+v, want nodes %v in sync", topic, p[0], left)
		}
		return nil
	})
	c.NoError(err)
	return p[0]
}

// createTopics makes topics, and waits until all nodes know them.
func (o *ownCluster) createTopics(c *check, partitions int, names ...string) {
	conn, err := net.Dial("tcp", o.Nodes[0].Addr)
	c.NoError(err)
	defer conn.Close()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 7, int32(answerMax.Milliseconds())
	for _, name := range names {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(partitions), ReplicationFactor: int16(o.broker.replicas())}
		create.Topics = append(create.Topics, topic)
	}
	answer, err := exchange(conn, create)
	c.NoError(err)
	for _, t := range answer.(*kmsg.CreateTopicsResponse).Topics {
		if t.ErrorCode != 0 {
			err = errors.Join(err, fmt.Errorf("%s: %s", t.Topic, errorName(t.ErrorCode)))
		}
	}
	c.NoError(err)
	for _, topic := range names {
		_, err := o.view.AwaitTopic(c.Ctx, topic, o.IDs(), cluster.FullISR)
		c.NoError(err)
	}
}

// withPrograms runs checks with a directory for extra processes. A check that fails also reports which of them have exited.
func (o *ownCluster) withPrograms(run func(programs *cluster.Cluster)) {
	programs, err := cluster.Bare()
	if err != nil {
		o.check("a directory", func(c *check) { c.NoError(err) })
		return
	}
	defer programs.Close(o.options.keep)
	nodes := o.Explain
	o.Explain = func() error { return errors.Join(nodes(), programs.UnexpectedExits()) }
	run(programs)
	o.Explain = nodes
}
