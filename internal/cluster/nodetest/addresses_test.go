package nodetest_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// elsewhere is a shift of ports that stays on the same machine of the network.
const elsewhere = 10 * inprocess.Machines

func (c *machines) shifted(id int, address string) string {
	a := netip.MustParseAddrPort(address)
	return netip.AddrPortFrom(a.Addr(), a.Port()+uint16(c.shifts[id])).String()
}

func (c *machines) clusterAddress(id int) string {
	return c.shifted(id, fmt.Sprint("127.0.0.1:", 26200+id))
}

// settingsOf returns a node's settings, with its addresses if any node has moved.
func (c *machines) settingsOf(id int) map[string]any {
	if c.shifts == nil {
		return c.settings
	}
	var peers []string
	for _, other := range c.ids {
		if other != id {
			peers = append(peers, fmt.Sprint(other, "@", c.clusterAddress(other)))
		}
	}
	settings := map[string]any{
		"listeners": "PLAINTEXT://" + c.shifted(id, inprocess.ClientAddress(id)), "raft.addr": c.clusterAddress(id),
		"peers": strings.Join(peers, ","),
	}
	maps.Copy(settings, c.settings)
	return settings
}

// beside returns a cluster on the copies, at other addresses in the same network. No node is started.
func (c *machines) beside(from *copies) *machines {
	other := *c
	other.disks, other.written, other.processes, other.exits = from.disks, from.written, map[int]*inprocess.Process{}, map[int]chan error{}
	other.shifts = map[int]int{1: elsewhere, 2: elsewhere, 3: elsewhere, 4: elsewhere}
	c.closers = append(c.closers, func() { other.kill(slices.Collect(maps.Keys(other.processes))...) })
	return &other
}

// The original's node 4 is down, so its place is free. Neither cluster may notice the other, also after the copy has restarted.
func TestACopyBesideTheOriginalIsAClusterOfItsOwn(t *testing.T) {
	for name, test := range map[string]struct {
		cold    bool
		started []int
	}{
		"snapshots of all nodes":    {false, []int{4, 1, 2, 3}},
		"snapshots of two voters":   {false, []int{1, 2}},
		"cold copies of all nodes":  {true, []int{1, 2, 3, 4}},
		"cold copies of the voters": {true, []int{1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
				c.addNonVoter(4)
				var all copies
				for _, id := range test.started {
					if test.cold {
						c.copyCold(&all, id)
					} else {
						c.copy(&all, id)
					}
				}
				if test.cold && len(test.started) == 4 { // node 4 has no replica
					all.written = all.written[:len(all.written)-1]
				}
				c.stop(4)
				time.Sleep(5 * time.Second)
				before, rehearsal := c.processes[1].Broker.Image().Index, c.beside(&all)
				for range 2 {
					rehearsal.start(test.started...)
					rehearsal.awaitServing(test.started...)
					rehearsal.wantAllRecords()
					rehearsal.wantNoAddressOf(c)
					rehearsal.stop(test.started...)
				}
				if after := c.processes[1].Broker.Image().Index; after != before {
					t.Errorf("the original's metadata has gone from %d to %d", before, after)
				}
				c.wantAllRecords()
			}))
		})
	}
}

func (c *machines) wantNoAddressOf(original *machines) {
	c.t.Helper()
	for b := range c.processes[1].Broker.Image().Brokers.All() {
		if b.ClusterAddress == original.clusterAddress(int(b.ID)) {
			c.t.Errorf("the copy has kept the address of the original's node %d", b.ID)
		}
	}
}

// A copy without a majority waits, until a recovery that does not ask the original makes a cluster of it.
func TestACopyOfOneVoterIsRecoveredBesideTheOriginal(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		var one copies
		c.copy(&one, 1)
		before, rehearsal := c.processes[2].Broker.Image().Index, c.beside(&one)
		rehearsal.start(1)
		time.Sleep(10 * time.Second)
		rehearsal.stop(1)
		rehearsal.recoverOne()
		rehearsal.wantAllRecords()
		time.Sleep(10 * time.Second)
		if after := c.processes[2].Broker.Image().Index; after != before {
			t.Errorf("the original's metadata has gone from %d to %d", before, after)
		}
		c.awaitInSync(1, 2, 3)
	}))
}

// These look like copies, and are not.
func TestNodesMove(t *testing.T) {
	for name, test := range map[string]struct {
		restarted []int
		shifts    map[int]int
		peers     string
	}{
		"a voter":                        {[]int{2}, map[int]int{2: elsewhere}, ""},
		"a node without a vote":          {[]int{4}, map[int]int{4: elsewhere}, ""},
		"a voter with one right peer":    {[]int{2}, map[int]int{2: elsewhere}, "1@127.0.0.1:26201,3@127.0.0.1:28203"},
		"two voters":                     {[]int{1, 2}, map[int]int{1: elsewhere, 2: elsewhere}, ""},
		"all nodes":                      {[]int{1, 2, 3, 4}, map[int]int{1: elsewhere, 2: elsewhere, 3: elsewhere, 4: elsewhere}, ""},
		"none, with only outdated peers": {[]int{2}, map[int]int{}, "1@127.0.0.1:28201,3@127.0.0.1:28203"},
	} {
		// A killed node is still registered as running at its old address.
		for _, how := range []string{"stopped", "killed"} {
			t.Run(name+", "+how, func(t *testing.T) {
				synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
					c.addNonVoter(4)
					if how == "killed" {
						c.kill(test.restarted...)
					} else {
						c.stop(test.restarted...)
					}
					c.shifts = test.shifts
					if test.peers != "" {
						c.settings["peers"] = test.peers
					}
					c.start(test.restarted...)
					c.awaitServing(1, 2, 3, 4)
					c.awaitInSync(1, 2, 3)
					c.wantAllRecords()
					for id := 1; id <= 4; id++ {
						if got := c.processes[1].Broker.Image().Brokers.ByID(model.NodeID(id)).ClusterAddress; got != c.clusterAddress(id) {
							t.Errorf("node %d is registered at %s", id, got)
						}
					}
				}))
			})
		}
	}
}
