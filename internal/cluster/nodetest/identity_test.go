package nodetest_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

const (
	fixedID, otherID = "AAECAwQFBgcICQoLDA0ODw", "c3RhZ2luZy1zdGFnaW5nLQ"
	secondCluster    = "has begun a second cluster"
)

// filedNodes is whole nodes in a synctest bubble, with files like Kafka's. The nodes that these do not list as voters are brokers.
type filedNodes struct {
	*machines
	voters     []int
	voterRoles string
	clusterIDs map[int]string // each node's CLUSTER_ID
	logged     nodeLogs
}

func withFiledNodes(t *testing.T, name, voterRoles string, voters []int, clusterID string, test func(*filedNodes)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &filedNodes{voters: voters, voterRoles: voterRoles, clusterIDs: map[int]string{}, machines: &machines{
				t: t, network: inprocess.NewNetwork(100 * time.Microsecond),
				disks: map[int]*vfs.Mem{}, processes: map[int]*inprocess.Process{}, exits: map[int]chan error{},
			}}
			for id := 1; id <= 6; id++ {
				c.disks[id], c.clusterIDs[id] = vfs.NewMem(), clusterID
			}
			c.clients = c.network.Attach(inprocess.ClientMachine)
			defer func() {
				c.clients.Detach(false)
				c.kill(slices.Collect(maps.Keys(c.processes))...)
				time.Sleep(time.Minute) // for goroutines that end with a timeout
			}()
			test(c)
		})
	})
}

// forFirstNodes runs a test for clusters that node 1 founds alone: in both roles, with and without a CLUSTER_ID.
func forFirstNodes(t *testing.T, test func(*filedNodes)) {
	for _, roles := range []string{"controller", "broker,controller"} {
		withFiledNodes(t, roles, roles, []int{1}, "", test)
		withFiledNodes(t, roles+" with an id", roles, []int{1}, fixedID, test)
	}
}

func (c *filedNodes) start(ids ...int) {
	for _, id := range ids {
		c.run(id, c.configure(id))
	}
}

func (c *filedNodes) configure(id int) *config.Config {
	var voters []string
	for _, voter := range c.voters {
		voters = append(voters, fmt.Sprint(voter, "@", c.clusterAddress(voter)))
	}
	settings := map[string]any{"log.dir": "/data", "controller.quorum.voters": strings.Join(voters, ","),
		"controller.listener.names": "CONTROLLER", "process.roles": c.voterRoles, "listeners": "CONTROLLER://" + c.clusterAddress(id)}
	switch clients := "PLAINTEXT://" + inprocess.ClientAddress(id); {
	case !slices.Contains(c.voters, id):
		settings["process.roles"], settings["listeners"], settings["raft.addr"] = "broker", clients, c.clusterAddress(id)
	case c.voterRoles != "controller":
		settings["listeners"] = clients + ",CONTROLLER://" + c.clusterAddress(id)
	}
	configured, err := inprocess.Configure(id, nil, settings)
	require.NoError(c.t, err)
	configured.ClusterID = c.clusterIDs[id]
	return configured
}

func (c *filedNodes) run(id int, configured *config.Config) {
	p, err := inprocess.NewProcess(c.network, broker.Options{Config: configured, FS: c.disks[id], Logger: c.logger(id)})
	require.NoError(c.t, err)
	exit := make(chan error, 1)
	c.processes[id], c.exits[id] = p, exit
	go p.Run(func(err error) { exit <- err })
}

// await also starts the next run of the nodes that ask for one, as chronik-server does.
func (c *filedNodes) await(what string, done func() bool) {
	c.t.Helper()
	c.machines.await(what, func() bool {
		synctest.Wait()
		for id, exit := range c.exits {
			if len(exit) == 0 {
				continue
			}
			err := <-exit
			if next := broker.Joined(err); next != nil {
				next.ClusterID = c.clusterIDs[id]
				c.run(id, next)
			} else {
				exit <- err
			}
		}
		return done()
	})
}

// holds requires a condition for ten seconds.
func (c *filedNodes) holds(what string, condition func() bool) {
	c.t.Helper()
	began := time.Now()
	c.await(what, func() bool {
		if !condition() {
			c.t.Fatalf("after %s it is not so that %s", time.Since(began), what)
		}
		return time.Since(began) > 10*time.Second
	})
}

func (c *filedNodes) all(is func(*inprocess.Process) bool, ids ...int) func() bool {
	return func() bool { return !slices.ContainsFunc(ids, func(id int) bool { return !is(c.processes[id]) }) }
}

func (c *filedNodes) awaitServing(ids ...int) {
	c.t.Helper()
	c.await(fmt.Sprint(ids, " serve"), c.all((*inprocess.Process).Serving, ids...))
}

func (c *filedNodes) wantStopped(id int, text string) {
	c.t.Helper()
	c.await(fmt.Sprint("node ", id, " stops"), func() bool { return !c.processes[id].Running() })
	c.wantError(<-c.exits[id], text)
}

// wantWaiting requires that the empty nodes neither serve nor stop, and that the others go on running.
func (c *filedNodes) wantWaiting(empty ...int) {
	c.t.Helper()
	waits := c.all(func(p *inprocess.Process) bool { return p.Running() && !p.Ready() }, empty...)
	c.holds("the empty nodes wait, and the others run", func() bool { return waits() && c.all((*inprocess.Process).Running, 4, 5, 6)() })
}

func (c *filedNodes) withClient(use func(*testclient.Client), options ...kgo.Opt) {
	client := testclient.New(c.t, append(options, kgo.SeedBrokers(inprocess.ClientAddress(4)), kgo.DisableClientMetrics(), kgo.Dialer(c.dial))...)
	defer client.Close()
	client.Timeout = time.Minute
	use(client)
}

// found starts the voters and the brokers 4, 5 and 6.
func (c *filedNodes) found() {
	ids := append([]int{4, 5, 6}, c.voters...)
	c.start(ids...)
	c.awaitServing(ids...)
}

// writeTopic creates the topic "t" with a record, and returns once all nodes have both.
func (c *filedNodes) writeTopic() {
	c.withClient(func(client *testclient.Client) {
		client.CreateTopic("t", 1, 3)
		client.Write("t", "before")
	})
	time.Sleep(2 * time.Second)
}

func (c *filedNodes) wantTopic() {
	c.t.Helper()
	c.withClient(func(client *testclient.Client) { client.Write("t", "after") })
	c.withClient(func(client *testclient.Client) {
		if got := client.ReadValues(2); !slices.Equal(got, []string{"before", "after"}) {
			c.t.Errorf("read %q", got)
		}
	}, kgo.ConsumeTopics("t"))
}

// setVote adds a node to the voters, or removes it.
func (c *filedNodes) setVote(id int, votes bool) {
	c.t.Helper()
	directory := c.processes[4].Broker.Image().Brokers.ByID(model.NodeID(id)).Directory
	c.withClient(func(client *testclient.Client) {
		if votes {
			add := kmsg.NewPtrAddRaftVoterRequest()
			add.VoterID, add.VoterDirectoryID = int32(id), directory
			add.Listeners = []kmsg.AddRaftVoterRequestListener{{Name: "CONTROLLER", Host: "127.0.0.1", Port: uint16(26200 + id)}}
			response, err := add.RequestWith(c.t.Context(), client.SeedBrokers()[0])
			require.NoError(c.t, err)
			require.NoError(c.t, kerr.ErrorForCode(response.ErrorCode))
			return
		}
		remove := kmsg.NewPtrRemoveRaftVoterRequest()
		remove.VoterID, remove.VoterDirectoryID = int32(id), directory
		response, err := remove.RequestWith(c.t.Context(), client.SeedBrokers()[0])
		require.NoError(c.t, err)
		require.NoError(c.t, kerr.ErrorForCode(response.ErrorCode))
	})
}

// Node 1's file names it as the only voter, although the cluster has three by now. It joins by the usual steps for a lost disk.
func TestAnEmptiedFirstNodeWaitsAndRejoins(t *testing.T) {
	forFirstNodes(t, func(c *filedNodes) {
		c.found()
		c.writeTopic()
		c.setVote(4, true)
		c.setVote(5, true)
		c.kill(1)
		time.Sleep(10 * time.Second)
		c.disks[1] = vfs.NewMem()
		c.start(1)
		c.wantWaiting(1)
		c.setVote(1, false)
		c.awaitServing(1)
		if c.processes[1].Broker.Image().Topics.ByName("t") == nil {
			c.t.Error("node 1 is in another cluster")
		}
		c.wantTopic()
	})
}

func TestAnEmptiedFirstNodeThatNobodyHasCalledStopsAtTheFirstCall(t *testing.T) {
	forFirstNodes(t, func(c *filedNodes) {
		c.found()
		c.writeTopic()
		c.setVote(4, true)
		c.setVote(5, true)
		c.kill(1, 4, 5, 6)
		c.disks[1] = vfs.NewMem()
		c.start(1)
		c.awaitServing(1)
		c.start(4, 5, 6)
		c.wantStopped(1, secondCluster)
		c.awaitServing(4, 5, 6)
		c.wantTopic()

		c.kill(4, 5, 6)
		c.start(1)
		c.wantStopped(1, secondCluster)
	})
}

// The volumes of all voters are not mounted. The brokers wait for them, whichever side starts first.
func TestBrokersOutlastEmptiedVoters(t *testing.T) {
	test := func(c *filedNodes) {
		c.found()
		c.writeTopic()
		c.kill(c.voters...)
		volumes := maps.Clone(c.disks)
		for _, id := range c.voters {
			c.disks[id] = vfs.NewMem()
		}
		c.start(c.voters...)
		c.wantWaiting(c.voters...)

		c.kill(append([]int{4, 5, 6}, c.voters...)...)
		c.start(c.voters...)
		c.awaitServing(c.voters...)
		c.start(4, 5, 6)
		c.wantWaiting(4, 5, 6)
		if len(c.voters) == 1 {
			c.wantStopped(1, secondCluster)
		} else {
			c.awaitServing(c.voters...) // old brokers do not stop a cluster of several nodes
		}

		c.kill(c.voters...)
		for _, id := range c.voters {
			c.disks[id] = volumes[id]
		}
		c.start(c.voters...)
		c.awaitServing(4, 5, 6)
		c.wantTopic()
	}
	forFirstNodes(t, test)
	withFiledNodes(t, "three", "controller", []int{1, 2, 3}, "", test)
	withFiledNodes(t, "three with an id", "controller", []int{1, 2, 3}, fixedID, test)
}

// Only the brokers have the topic. late is how long after the voters they start; without it they have never stopped.
func TestRestoredVotersTakeTheMetadataOfTheBrokers(t *testing.T) {
	for name, test := range map[string]struct {
		roles  string
		voters []int
		late   time.Duration
	}{
		"brokers run":                    {"controller", []int{1}, 0},
		"brokers run, three controllers": {"controller", []int{1, 2, 3}, 0},
		"brokers run, both roles":        {"broker,controller", []int{1}, 0},
		"brokers start":                  {"controller", []int{1}, 2 * time.Second},
		"brokers start, both roles":      {"broker,controller", []int{1}, 2 * time.Second},
		"brokers start much later":       {"controller", []int{1}, time.Minute},
	} {
		withFiledNodes(t, name, test.roles, test.voters, "", func(c *filedNodes) {
			c.found()
			var old copies
			c.copy(&old, c.voters...)
			c.writeTopic()
			c.kill(c.voters...)
			maps.Copy(c.disks, old.disks)
			if test.late > 0 {
				c.kill(4, 5, 6)
			}
			c.start(c.voters...)
			if began := time.Now(); test.late > 0 {
				c.await("the brokers' turn", func() bool { return time.Since(began) >= test.late-time.Second/10 })
				c.start(4, 5, 6)
			}
			c.holds("the brokers run", c.all((*inprocess.Process).Running, 4, 5, 6))
			c.awaitServing(1, 4, 5, 6)
			c.wantTopic()
		})
	}
}

// The copy is from the time when node 1 was the only voter. With both roles it has served clients before the others come.
func TestARestoredFirstNodeDoesNotStopItsFellowVoters(t *testing.T) {
	forFirstNodes(t, func(c *filedNodes) {
		c.found()
		var old copies
		c.copy(&old, 1)
		c.setVote(4, true)
		c.setVote(5, true)
		c.writeTopic()
		c.kill(1, 4, 5, 6)
		c.disks[1] = old.disks[1]
		c.start(1)
		c.awaitServing(1)
		c.start(4, 5, 6)
		c.awaitServing(4, 5, 6)
		if c.voterRoles == "controller" {
			c.await("node 1 has the topic", func() bool {
				return c.processes[1].Serving() && c.processes[1].Broker.Image().Topics.ByName("t") != nil
			})
		} else {
			c.wantStopped(1, secondCluster)
		}
		c.wantTopic()
	})
}

func TestAFirstNodeWithDamagedMetadataGetsACopy(t *testing.T) {
	forFirstNodes(t, func(c *filedNodes) {
		c.found()
		c.setVote(4, true)
		c.setVote(5, true)
		c.writeTopic()
		c.kill(1)
		c.damageMetadata(1)
		c.start(1)
		c.awaitServing(1)
		c.wantTopic()
	})
}

// The copy is from the time when node 1 was a single node, so it serves at once.
func TestASingleNodeOnACopyFromBeforeOthersJoinedStops(t *testing.T) {
	withFiledNodes(t, "both roles", "broker,controller", []int{1}, "", func(c *filedNodes) {
		c.start(1)
		c.awaitServing(1)
		var old copies
		c.copy(&old, 1)
		c.start(4, 5, 6)
		c.awaitServing(1, 4, 5, 6)
		c.kill(1)
		c.disks[1] = old.disks[1]
		c.start(1)
		c.wantStopped(1, secondCluster)
		c.holds("the brokers run", c.all((*inprocess.Process).Running, 4, 5, 6))
	})
}

// The harmless case that looks most like a restored disk.
func TestAnOnlyVoterThatRestartsKeepsItsMetadata(t *testing.T) {
	forFirstNodes(t, func(c *filedNodes) {
		c.found()
		c.writeTopic()
		c.kill(1, 4, 5, 6)
		c.start(1)
		c.awaitServing(1)
		first := c.processes[1]
		c.start(4, 5, 6)
		c.awaitServing(4, 5, 6)
		c.kill(6)
		c.start(6)
		c.holds("node 1 serves", first.Serving)
		c.wantTopic()
	})
}

func TestANodeWithAnotherClusterIDIsRefused(t *testing.T) {
	forFirstNodes(t, func(c *filedNodes) {
		c.start(1)
		c.awaitServing(1)
		first := c.processes[1]
		c.clusterIDs[4] = otherID
		c.start(4)
		c.wantStopped(4, "node 4 was given the cluster id "+otherID)
		if !first.Serving() || first.Broker.Image().Brokers.Len() != 1 {
			c.t.Error("the refused node has changed the cluster")
		}
		c.clusterIDs[4] = first.Broker.Image().ClusterID
		c.start(4)
		c.awaitServing(1, 4)
	})
}

func TestVotersFoundAClusterOnlyUnderOneID(t *testing.T) {
	withFiledNodes(t, "three", "controller", []int{1, 2, 3}, fixedID, func(c *filedNodes) {
		c.clusterIDs[1], c.clusterIDs[3] = "", otherID
		c.start(1, 2, 3)
		c.holds("they wait", c.all(func(p *inprocess.Process) bool { return p.Running() && !p.Ready() }, 1, 2, 3))
		c.kill(3)
		c.clusterIDs[3] = fixedID
		c.start(3)
		c.awaitServing(1, 2, 3)
		if got := c.processes[1].Broker.Image().ClusterID; got != fixedID {
			c.t.Errorf("the cluster is %s", got)
		}
	})
}
