package nodetest_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/adopt/firststart"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestKafkasConfigurationsStartAndRestart(t *testing.T) {
	f := func(name string, brokers, voters adoptedNodes, prepare func(*adoptedCluster)) {
		t.Run(name, func(t *testing.T) {
			withAdoptedCluster(t, brokers, voters, func(c *adoptedCluster) {
				prepare(c)
				for range 2 {
					c.start(brokers...)
					c.awaitServing(brokers...)
					c.kill(brokers...)
				}
				for _, id := range brokers {
					if c.has(id, inventory.File) || c.logOf(id, "deleted-0") != nil {
						c.t.Errorf("node %d still has its inventory, or a deleted topic", id)
					}
				}
			})
		})
	}
	dynamic := func(voters ...model.NodeID) func(*adoptedCluster) {
		return func(c *adoptedCluster) {
			c.kafka.QuorumVoters = votersOf(voters...)
			c.set("controller.quorum.voters", "")
			c.set("controller.quorum.bootstrap.servers", adoptedClusterPort(1))
			for id := range c.nodes {
				c.adopt(id, adoptedClusterID)
			}
		}
	}
	f("one node", adoptedNodes{1}, adoptedNodes{1}, func(*adoptedCluster) {})
	f("three voters", adoptedNodes{1, 2, 3}, adoptedNodes{1, 2, 3}, func(*adoptedCluster) {})
	f("more brokers than voters", adoptedNodes{1, 2, 3, 4, 5}, adoptedNodes{2, 3, 4}, func(*adoptedCluster) {})
	f("one voter of three", adoptedNodes{1, 2, 3}, adoptedNodes{1}, func(*adoptedCluster) {})
	f("a dynamic quorum of one node", adoptedNodes{1}, nil, dynamic(1))
	f("a dynamic quorum", adoptedNodes{1, 2, 3, 4}, nil, dynamic(1, 2, 3))
	f("a dynamic quorum of one voter", adoptedNodes{1, 2}, nil, dynamic(1))
	f("peers", adoptedNodes{1, 2, 3}, nil, func(c *adoptedCluster) {
		c.set("peers", votersOf(1, 2, 3))
		c.set("bootstrap", true)
	})
}

// Goal: a power loss at any step loses nothing. Method: it hits the founder, another voter, a broker without a vote or a
// single node before each change of its disk in turn.
func TestAnyNodeMayCrashAtAnyStep(t *testing.T) {
	stride := int64(41)
	if require.Long() {
		stride = 1
	}
	f := func(victim model.NodeID, brokers, voters adoptedNodes) {
		for nth, crashed := int64(victim), true; crashed && !t.Failed(); nth += stride {
			withAdoptedCluster(t, brokers, voters, func(c *adoptedCluster) {
				fmt.Fprintf(c, "node %d crashes before change %d\n", victim, nth)
				c.start(slices.DeleteFunc(slices.Clone(brokers), func(id model.NodeID) bool { return id == victim })...)
				c.startUntil(victim, nth)
				p := c.nodes[victim].process
				c.await("the crash", func() bool { return p.Killed() || p.Ready() })
				crashed = !p.Ready()
				c.kill(victim)
				c.start(victim)
				c.awaitServing(brokers...)
			})
		}
	}
	for _, victim := range (adoptedNodes{1, 3, 4}) {
		f(victim, adoptedNodes{1, 2, 3, 4}, adoptedNodes{1, 2, 3})
	}
	f(1, adoptedNodes{1}, adoptedNodes{1})
}

// The first snapshot of a node that joins is durable before its directory has the cluster's id.
func TestABrokerRestartsWithMetadataAndNoClusterID(t *testing.T) {
	withAdoptedCluster(t, adoptedNodes{1, 2}, adoptedNodes{1}, func(c *adoptedCluster) {
		const path = adoptedDataDir + "/meta.properties"
		identity, err := vfs.ReadFile(c.nodes[2].fs, path, 1<<10)
		require.NoError(c.t, err)
		c.start(1, 2)
		c.awaitServing(1, 2)
		c.kill(2)
		require.NoError(c.t, vfs.WriteFileAtomically(c.nodes[2].fs, path, identity))
		c.start(2)
		c.awaitServing(1, 2)
	})
}

func TestNodesComeLateOrLoseTheirDisks(t *testing.T) {
	withAdoptedCluster(t, adoptedNodes{1, 2, 3, 4, 5}, adoptedNodes{1, 2, 3}, func(c *adoptedCluster) {
		c.start(1, 2, 4, 5)
		c.awaitLog("lacks the inventories of the brokers [3]")
		c.kill(2, 4, 5)
		c.start(3)
		c.await("two nodes", func() bool { return c.serves(1, 1) && c.serves(3, 3) })
		c.kill(1, 3) // which have dropped the image
		c.start(1, 3, 2, 4)
		c.awaitServing(1, 2, 3, 4)

		c.nodes[5].fs = vfs.NewMem()
		c.start(5)
		c.awaitInSync(1, 2, 3, 4, 5)
		if lost := c.nodes[1].process.Broker.Image().Topics.ByName("t").Partitions[5].Lost; len(lost) != 1 {
			c.t.Error("an emptied disk counts as the only replica")
		}

		c.kill(2)
		c.adopt(2, adoptedClusterID)
		c.start(2)
		c.awaitFailure(2, "does not accept this node")
		c.kill(4)
		c.adopt(4, adoptedClusterID)
		c.start(4)
		c.awaitFailure(4, "an earlier adoption")
	})
}

// The founder's first plan reaches no other voter. It must change nothing, and be given up for the one that is chosen.
func TestAPlanWithoutAMajorityHasNoEffect(t *testing.T) {
	withAdoptedCluster(t, adoptedNodes{1, 2, 3, 4, 5}, adoptedNodes{1, 2, 3}, func(c *adoptedCluster) {
		before := c.logOf(1, "t-1")
		c.start(1, 2, 3, 4)
		c.awaitLog("lacks the inventories of the brokers [5]")
		c.kill(2, 3)
		c.start(5)
		c.awaitLog("the plan is made")
		c.await("the plan on node 4", func() bool { return c.has(4, inventory.PlanFile) })
		c.kill(1)

		c.set("adopt.absent.brokers", "1")
		c.start(2, 3)
		c.awaitServing(2, 3, 4, 5)
		c.start(1)
		c.awaitInSync(1, 2, 3, 4, 5)
		if !bytes.Equal(c.logOf(1, "t-1"), before) {
			c.t.Error("node 1 has carried out its own plan")
		}
	})
}

func TestAnEmptiedVoterFoundsNoEmptyCluster(t *testing.T) {
	withAdoptedCluster(t, adoptedNodes{1, 2, 3, 4}, adoptedNodes{1, 2, 3}, func(c *adoptedCluster) {
		c.nodes[1].fs = vfs.NewMem()
		c.set("controller.quorum.auto.join.enable", true)
		c.start(1, 2, 3, 4)
		c.awaitLog("the nodes [1] do not answer, or were not adopted")
		c.kill(2)
		c.set("adopt.absent.brokers", "1")
		c.start(2)
		c.await("node 1", c.nodes[1].process.Serving)
		c.awaitInSync(1, 2, 3, 4)
	})
}

func TestAnAbsentBrokerMayStillJoin(t *testing.T) {
	withAdoptedCluster(t, adoptedNodes{1, 2, 3, 4}, adoptedNodes{1, 2, 3}, func(c *adoptedCluster) {
		c.set("adopt.absent.brokers", "4")
		c.start(1, 2, 3)
		c.awaitServing(1, 2, 3)
		c.awaitLog("[t-4], have their committed records only on absent brokers")
		c.start(4)
		c.awaitInSync(1, 2, 3, 4)
	})
}

func TestAReassignmentContinues(t *testing.T) {
	withAdoptedCluster(t, adoptedNodes{1, 2, 3}, adoptedNodes{1, 2, 3}, func(c *adoptedCluster) {
		p := &c.kafka.Topics[1].Partitions[0]
		p.Adding, p.Removing = adoptedNodes{2}, adoptedNodes{1}
		for id := range c.nodes {
			c.adopt(id, adoptedClusterID)
		}
		c.start(1, 2, 3)
		c.await("the new replicas", func() bool {
			return (c.serves(2, 0) || c.serves(3, 0)) && !c.nodes[2].process.Broker.Image().Topics.ByName("t").Partitions[0].Reassigning()
		})
		c.awaitInSync(2, 3)
	})
}

func TestNodesThatDoNotBelongTogetherSaySo(t *testing.T) {
	withAdoptedCluster(t, adoptedNodes{1, 2, 3, 4}, adoptedNodes{1, 2, 3}, func(c *adoptedCluster) {
		c.nodes[3].settings["controller.quorum.voters"] = votersOf(1, 3)
		c.adopt(4, "another")
		c.start(1, 2, 3, 4)
		c.awaitFailure(4, "a broker of Kafka's cluster another")
		c.awaitLog("node 1 was given the voters [1 2 3], and node 3 [1 3]")
	})
}

func TestDedicatedControllersAreRefusedWithARecipe(t *testing.T) {
	f := func(brokers adoptedNodes, dynamic string, settings map[string]any, want string) {
		t.Helper()
		kafka := &kraft.Cluster{QuorumVoters: dynamic, Topics: []kraft.Topic{{Partitions: []kraft.Partition{{Replicas: brokers}}}}}
		for _, id := range brokers {
			kafka.Brokers = append(kafka.Brokers, kraft.Broker{ID: id, Endpoints: []meta.Endpoint{{Host: fmt.Sprint("b", id)}}})
		}
		settings["process.roles"] = "broker"
		c, err := inprocess.Configure(1, nil, settings)
		require.NoError(t, err)
		_, err = firststart.CheckConfig(c, kafka)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", settings, err, want)
		}
	}
	const voters, servers = "controller.quorum.voters", "controller.quorum.bootstrap.servers"
	const recipe = `"controller.quorum.voters=1@b1:9192,2@b2:9192,3@b3:9192"`
	f(adoptedNodes{1, 2, 3}, "", map[string]any{voters: votersOf(9)}, recipe)
	f(adoptedNodes{1, 2, 3}, votersOf(9), map[string]any{servers: adoptedClusterPort(9)}, recipe)
	f(adoptedNodes{1, 2, 3, 4}, "", map[string]any{}, `"raft.addr=:9192"`)
	f(adoptedNodes{1}, "", map[string]any{voters: votersOf(9)}, "for a single node")
	f(adoptedNodes{1, 2, 3}, votersOf(9), map[string]any{servers: adoptedClusterPort(9), voters: votersOf(1, 2, 3)}, "")
}
