package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// slowRoute is a latency at which a handshake succeeds, but takes longer than two other nodes need to form a quorum.
const slowRoute = 950 * time.Millisecond

func (c *machines) setCut(cut bool, node int, others ...int) {
	for _, other := range others {
		c.network.SetCut(node, other, cut)
		c.network.SetCut(other, node, cut)
	}
}

// stop shuts nodes down. Unlike voters that have crashed, they then vote as soon as they can.
func (c *machines) stop(ids ...int) {
	for _, id := range ids {
		c.processes[id].Stop()
	}
	for _, id := range ids {
		require.NoError(c.t, <-c.exits[id])
	}
}

// recoverOne makes a cluster of node 1, which is stopped.
func (c *machines) recoverOne() {
	c.t.Helper()
	require.NoError(c.t, c.recoverOn(1, c.disks[1]))
	c.start(1)
	c.await("node 1 serves", c.processes[1].Serving)
}

func (c *machines) wantLeftOut(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.await(fmt.Sprint("node ", id, " stops"), func() bool { return !c.processes[id].Running() })
		c.wantError(<-c.exits[id], fmt.Sprint("the cluster was recovered without node ", id))
	}
}

// addVoter starts a new node, and makes it the second voter of node 1's cluster.
func (c *machines) addVoter(id int) {
	c.disks[id], c.settings["bootstrap"] = vfs.NewMem(), false
	c.start(id)
	c.await("the new node serves", c.processes[id].Serving)
	c.withClient(func(client *testclient.Client) {
		request := kmsg.NewPtrAddRaftVoterRequest()
		request.VoterID, request.VoterDirectoryID = int32(id), c.processes[id].Broker.Image().Brokers.Sorted()[1].Directory
		request.Listeners = []kmsg.AddRaftVoterRequestListener{{Name: "CONTROLLER", Host: "127.0.0.1", Port: uint16(26200 + id)}}
		ctx, cancel := context.WithTimeout(c.t.Context(), client.Timeout)
		defer cancel()
		response, err := request.RequestWith(ctx, client)
		require.NoError(c.t, err)
		require.NoError(c.t, kerr.ErrorForCode(response.ErrorCode))
	})
}

// Nodes 2 and 3 are a majority of the old voters. Any one path to the recovered cluster keeps both from registering, and so from
// serving clients and from changing the bucket.
func TestOldNodesThatStartTogetherNeverServe(t *testing.T) {
	for name, test := range map[string]struct {
		store   memstore.Fault
		stop    []int
		prepare func(*machines)
	}{
		"a slow route":          {memstore.Fail, []int{2, 3}, func(*machines) {}},
		"a route from only one": {memstore.Fail, []int{2}, func(c *machines) { c.setCut(true, 1, 3) }},
		"only the bucket":       {memstore.None, []int{2, 3}, func(c *machines) { c.kill(1) }},
		"only a new member, which has no quorum": {memstore.Fail, []int{2, 3}, func(c *machines) {
			c.addVoter(4)
			c.kill(1, 4)
			c.start(4)
			<-c.processes[4].Broker.Waiting()
			c.ids = []int{1, 2, 3, 4}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
				c.stop(1, 2, 3)
				c.recoverOne()
				test.prepare(c)
				c.network.SetDelay(1, slowRoute)
				c.store = c.store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
					if call.Op != objstore.OpGet {
						c.t.Errorf("an old node has made the call %+v", call)
					}
					return test.store
				})
				c.start(2, 3)
				c.wantLeftOut(test.stop...)
				if c.processes[2].Ready() || c.processes[3].Ready() {
					c.t.Error("an old node has served")
				}
			}, tiered))
		})
	}
}

// The old nodes were never down, only without a network, which returns for both at once.
func TestOldNodesThatAreReconnectedFormNoQuorum(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.setCut(true, 1, 2, 3)
		c.setCut(true, 2, 3)
		time.Sleep(15 * time.Second)
		c.kill(1)
		c.recoverOne()
		indexes := func() []uint64 {
			return []uint64{c.processes[2].Broker.Image().Index, c.processes[3].Broker.Image().Index}
		}
		before := indexes()
		c.network.SetDelay(1, slowRoute)
		c.setCut(false, 1, 2, 3)
		c.setCut(false, 2, 3)
		c.wantLeftOut(2, 3)
		if after := indexes(); !slices.Equal(before, after) {
			c.t.Errorf("their metadata has gone from %v to %v", before, after)
		}
	}))
}

// Without any path the old nodes cannot tell a recovery from a node that is down. They stop once there is one.
func TestOldNodesStopOnceThereIsAPath(t *testing.T) {
	for name, connect := range map[string]func(c *machines, theirs *memstore.Store){
		"the network": func(c *machines, _ *memstore.Store) { c.setCut(false, 1, 2, 3) },
		"the bucket":  func(_ *machines, theirs *memstore.Store) { theirs.SetHook(nil) },
		"a new member that they do not know": func(c *machines, _ *memstore.Store) {
			c.setCut(true, 4, 2, 3)
			c.addVoter(4)
			c.setCut(false, 4, 2, 3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
				c.kill(1, 2, 3)
				c.recoverOne()
				c.setCut(true, 1, 2, 3)
				c.store = c.store.View(func(context.Context, memstore.Call) memstore.Fault { return memstore.Hang })
				c.start(2, 3)
				c.await("they serve", func() bool { return c.processes[2].Serving() && c.processes[3].Serving() })
				connect(c, c.store)
				c.wantLeftOut(2, 3)
				c.wantAllRecords()
			}, tiered))
		})
	}
}

// In virtual time, only a wait for a timeout takes that long.
func TestAStartDoesNotWaitForANodeThatRefusesConnections(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.stop(1, 2, 3)
		// In the other order, the wait for the absent voter begins only after an election timeout, and the two may add up to 2 s.
		c.start(1)
		synctest.Wait()
		c.start(2)
		time.Sleep(1900 * time.Millisecond)
		if !c.processes[1].Serving() || !c.processes[2].Serving() {
			c.t.Error("the nodes are still waiting")
		}
	}, tiered))
}
