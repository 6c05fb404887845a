package upgrade

import (
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// electsOld expects what the old release does by itself. If it trusts its bucket, a compacted topic goes on from the elected
// replica's log.
func (b builds) electsOld(c *harness.Check) {
	if b.from.trustsBucket {
		b.electsUncleanly(c, b.now, b.old, "0")
	} else {
		b.electsUncleanly(c, b.now, b.old, "0", "1", "2")
	}
}

func (b builds) electsNew(c *harness.Check) { b.electsUncleanly(c, b.old, b.now, "0", "1", "2") }

// electsUncleanly has node 1 elect node 3, which has only the first of three copied records of two topics. Node 2, the
// former leader, runs the controller's build. kept is what the compacted topic has afterwards.
func (b builds) electsUncleanly(c *harness.Check, controller, elected string, kept ...string) {
	nodes, err := cluster.Chronik(b.old)
	c.NoError(err)
	s := newSite(c, nodes)
	defer s.close()
	view, err := cluster.NewView(nodes)
	c.NoError(err)
	defer view.Close()
	s.flags = fastSweep()
	s.runs(b.old, 1, 2, 3)
	if controller != b.old {
		s.runs(controller, 1)
		s.runs(controller, 2)
	}
	s.runs(elected, 3) // also ends its time as the controller
	s.do("topic create orders -p 1 -r 3 -c local.retention.ms=1")
	s.evict(0)
	s.sweepsOrders()

	s.do("node cordon 1 --yes")
	topics := []string{"delete", "compact"}
	for _, topic := range topics {
		s.do("topic create -p 1 -r 2 -c min.insync.replicas=1 -c cleanup.policy="+topic, topic)
		s.write(topic, 0)
	}
	c.StopNodes(s.Node(3))
	for _, topic := range topics {
		s.write(topic, 1)
		s.write(topic, 2)
	}
	s.awaitPoint()
	c.NoError(s.Node(2).Kill())
	s.runs(elected, 3)
	active, err := view.AwaitController(c.Ctx, 1, 3)
	c.NoError(err)
	c.Equal("active controller", active, 1)
	for _, topic := range topics {
		_, err := view.AwaitTopic(c.Ctx, topic, []int{1, 3}, func(p []cluster.Partition) error {
			return harness.ErrorUnless(p[0].Leader < 1, "%s has a leader", topic)
		})
		c.NoError(err)
		s.await("cluster elect --unclean --yes "+topic, "")
	}
	s.has("compact", kept...)
	s.write("compact", len(kept))
	s.write("delete", 3)
	s.has("delete", "0", "1", "2", "3")

	s.runs(controller, 2)
	for _, topic := range topics {
		_, err := view.AwaitTopic(c.Ctx, topic, s.IDs(), cluster.FullISR)
		c.NoError(err)
	}
	compacted := s.do("topic consume compact -e")
	c.StopNodes(s.Node(3))
	s.has("delete", "0", "1", "2", "3")
	c.Equal("the former leader's records", s.do("topic consume compact -e"), compacted)
	s.await("cluster verify --read-all", "")
	s.neverDoubted()
}
