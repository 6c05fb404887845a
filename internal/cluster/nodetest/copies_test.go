package nodetest_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// copies are copies of nodes' disks, and the records that were written before the last of them.
type copies struct {
	disks   map[int]*vfs.Mem
	written []string
}

// copy copies disks at one moment. For nodes that run, that is a snapshot.
func (c *machines) copy(to *copies, ids ...int) {
	if to.disks == nil {
		to.disks = map[int]*vfs.Mem{}
	}
	for _, id := range ids {
		to.disks[id] = c.disks[id].Clone()
	}
	to.written = slices.Clone(c.written)
}

// copyCold stops nodes, copies their disks and starts them again. It then writes a record.
func (c *machines) copyCold(to *copies, ids ...int) {
	c.stop(ids...)
	c.copy(to, ids...)
	c.start(ids...)
	c.awaitServing(ids...)
	c.awaitInSync(c.ids...)
	c.write()
	time.Sleep(time.Second) // all replicas get it
}

// restore kills all nodes, and gives them the copies.
func (c *machines) restore(from *copies) {
	c.kill(slices.Collect(maps.Keys(c.processes))...)
	c.disks, c.written = from.disks, from.written
}

func (c *machines) awaitServing(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.await(fmt.Sprint("node ", id, " serves"), c.processes[id].Serving)
	}
}

func (c *machines) addNonVoter(id int) {
	c.disks[id], c.settings["bootstrap"] = vfs.NewMem(), false
	c.start(id)
	c.awaitServing(id)
}

// createTopic makes a topic the last entry of all metadata logs.
func (c *machines) createTopic(name string) {
	c.withClient(func(client *testclient.Client) { client.CreateTopic(name, 1, 3) })
	time.Sleep(500 * time.Millisecond)
}

func (c *machines) wantDiverged(id int) {
	c.t.Helper()
	c.await("the late node stops", func() bool { return !c.processes[id].Running() })
	c.wantError(<-c.exits[id], "the cluster has lost committed metadata that this node has")
}

// Nodes are copied one group after the other, under writes. The cluster that starts from the copies has all that the last one has.
func TestColdCopiesStartAgain(t *testing.T) {
	for name, test := range map[string]struct {
		voters  []int
		copied  [][]int
		started []int
		pause   time.Duration
	}{
		"the newest starts last":  {[]int{1, 2, 3}, [][]int{{1}, {2}, {3}}, []int{1, 2, 3}, 10 * time.Second},
		"the newest starts first": {[]int{1, 2, 3}, [][]int{{3}, {2}, {1}}, []int{1, 2, 3}, 10 * time.Second},
		"two from one moment":     {[]int{1, 2, 3}, [][]int{{1, 2}, {3}}, []int{1, 2, 3}, 300 * time.Millisecond},
		"the newest has no vote":  {[]int{1, 2, 3}, [][]int{{1}, {2}, {3}, {4}}, []int{1, 2, 3, 4}, 10 * time.Second},
		"five voters":             {[]int{1, 2, 3, 4, 5}, [][]int{{2}, {5}, {1}, {3}, {4}}, []int{1, 2, 3, 4, 5}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, withCluster(test.voters, func(c *machines) {
				if len(test.started) > len(test.voters) {
					c.addNonVoter(4)
				}
				var all, withRecords copies
				for _, ids := range test.copied {
					c.copyCold(&all, ids...)
					if slices.Contains(test.voters, ids[0]) {
						withRecords = all
					}
				}
				c.restore(&copies{all.disks, withRecords.written})
				for _, id := range test.started {
					c.start(id)
					time.Sleep(test.pause)
				}
				c.awaitServing(test.started...)
				c.awaitInSync(test.voters...)
				c.wantAllRecords()
			}))
		})
	}
}

// Only the newest snapshot has a topic and a record.
func TestSnapshotsStartWithTheNewest(t *testing.T) {
	for name, test := range map[string]struct{ voters, older []int }{
		"three voters": {[]int{1, 2, 3}, []int{1, 2}},
		"five voters":  {[]int{1, 2, 3, 4, 5}, []int{1, 2, 3, 4}},
		"no vote":      {[]int{1, 2, 3}, []int{1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, withCluster(test.voters, func(c *machines) {
				newest := len(test.older) + 1
				if newest > len(test.voters) {
					c.addNonVoter(newest)
				}
				var all copies
				c.copy(&all, test.older...)
				if newest <= len(test.voters) {
					c.write()
				}
				c.createTopic("newest")
				c.copy(&all, newest)
				c.restore(&all)
				c.start(test.older...)
				time.Sleep(2 * time.Second)
				c.start(newest)
				c.awaitServing(newest)
				c.awaitInSync(test.voters...)
				c.wantAllRecords()
				if c.processes[1].Broker.Image().Topics.ByName("newest") == nil {
					t.Error("the newest topic is gone")
				}
			}))
		})
	}
}

// The topic is the last entry of the late node's log, which does not prove that it was committed.
func TestALateSnapshotStopsRatherThanLoseItsLastEntry(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		var all copies
		c.copy(&all, 1, 2)
		c.createTopic("newest")
		time.Sleep(2 * time.Second)
		all.disks[3] = c.disks[3].Crash() // a snapshot that lacks the page cache
		c.restore(&all)
		c.start(1, 2)
		c.awaitServing(1, 2)
		c.write()
		c.start(3)
		c.wantDiverged(3)
	}))
}

// Nothing tells nodes 1 and 2 that they are copies, and their election repeats the one that followed when they were copied. The late
// node also stops if all start once more, and it seems to have the longest log.
func TestALateColdCopyStops(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		var all copies
		c.copyCold(&all, 1, 2)
		c.copyCold(&all, 3)
		c.restore(&all)
		c.start(1, 2)
		c.awaitServing(1, 2)
		c.start(3)
		c.wantDiverged(3)
		c.stop(1, 2)
		c.start(1, 2, 3)
		c.wantDiverged(3)
		c.awaitServing(1, 2)
	}))
}

// The node that is down may have the only copy of committed metadata and records, so the others wait for it.
func TestOneOldCopyStillWaitsForTheVoterThatIsDown(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		var old copies
		c.copyCold(&old, 2)
		c.stop(3)
		c.write()
		c.kill(1, 2)
		c.disks[2] = old.disks[2]
		c.start(2, 3)
		time.Sleep(45 * time.Second)
		if c.processes[2].Ready() || c.processes[3].Ready() {
			t.Fatal("they have gone on without node 1")
		}
		c.start(1)
		c.awaitInSync(1, 2, 3)
		c.wantAllRecords()
	}))
}
