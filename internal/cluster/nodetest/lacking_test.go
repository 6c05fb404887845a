package nodetest_test

import (
	"io"
	"log/slog"
	"maps"
	"regexp"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// nodeLogs is what all nodes have logged.
type nodeLogs struct {
	mu   sync.Mutex
	text []byte
}

func (l *nodeLogs) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, line...)
	return len(line), nil
}

func (l *nodeLogs) count(pattern string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(regexp.MustCompile(pattern).FindAll(l.text, -1))
}

func (c *filedNodes) logger(id int) *slog.Logger {
	return slog.New(slog.NewTextHandler(io.MultiWriter(c.t.Output(), &c.logged), nil)).With("on", id)
}

func (c *filedNodes) wantLogged(pattern string) {
	c.t.Helper()
	if c.logged.count(pattern) == 0 {
		c.t.Errorf("no node has logged %s", pattern)
	}
}

func (c *filedNodes) runRecover(id int) error {
	host := c.network.Attach(id)
	defer host.Detach(false)
	return c.recoverWith(broker.Options{Config: c.configure(id), FS: c.disks[id], Logger: c.logger(id), Dial: host.Dial}, nil)
}

// forLackingVoters runs a test once voter 1 is down, and only it and the brokers have the topic. Voter 2 is an old copy.
func forLackingVoters(t *testing.T, test func(*filedNodes)) {
	for name, prepare := range map[string]func(*filedNodes, *copies){
		"3 was down": func(c *filedNodes, _ *copies) {
			c.stop(3)
			c.writeTopic()
			c.kill(1, 2)
			c.start(3)
		},
		"3 was cut off": func(c *filedNodes, _ *copies) {
			c.setCut(true, 3, 1, 2, 4, 5, 6)
			c.holds("node 3 runs", c.processes[3].Running)
			c.writeTopic()
			c.kill(1, 2)
			c.setCut(false, 3, 1, 2, 4, 5, 6)
		},
		"3 is a copy too": func(c *filedNodes, old *copies) {
			c.writeTopic()
			c.kill(1, 2, 3)
			c.disks[3] = old.disks[3]
			c.start(3)
		},
		"the brokers start too": func(c *filedNodes, _ *copies) {
			c.stop(3)
			c.writeTopic()
			c.kill(1, 2, 4, 5, 6)
			c.start(3, 4, 5, 6)
		},
	} {
		withFiledNodes(t, name, "controller", []int{1, 2, 3}, "", func(c *filedNodes) {
			c.found()
			var old copies
			c.copy(&old, 2, 3)
			prepare(c, &old)
			c.disks[2] = old.disks[2]
			c.start(2)
			c.wantWaiting(2)
			c.wantWaiting(2)
			c.wantLogged(`WARN msg="Waiting for a voter with the newest metadata.* on=2 .*silent=\[1@[^ ]*\] .*recover`)
			test(c)
		})
	}
}

func TestVotersThatLackWhatABrokerHasWaitForTheThird(t *testing.T) {
	forLackingVoters(t, func(c *filedNodes) {
		c.start(1)
		c.awaitServing(1, 2, 3, 4, 5, 6)
		c.wantTopic()
	})
}

// The voters go on waiting while no node with the newest metadata runs.
func TestVotersThatLackWhatABrokerHasFollowItsRecovery(t *testing.T) {
	forLackingVoters(t, func(c *filedNodes) {
		c.kill(2)
		c.wantError(c.runRecover(2), "node 4 has newer metadata")
		c.start(2)
		c.wantWaiting(2)
		c.kill(4, 5, 6)
		c.holds("node 2 waits", func() bool { return !c.processes[2].Ready() })
		c.start(5, 6)
		time.Sleep(time.Second)
		require.NoError(c.t, c.runRecover(4))
		c.start(4)
		c.awaitServing(2, 3, 4, 5, 6)
		c.wantTopic()
	})
}

// The harmless case that looks most like it: voter 2 has its own disk.
func TestAVoterThatLagsElectsOneThatDoesNot(t *testing.T) {
	withFiledNodes(t, "three", "controller", []int{1, 2, 3}, "", func(c *filedNodes) {
		c.found()
		c.stop(3)
		c.writeTopic()
		c.kill(1, 2, 4)
		c.start(3)
		c.holds("node 3 waits", func() bool { return !c.processes[3].Ready() })
		c.start(2)
		time.Sleep(time.Second)
		c.wantError(c.runRecover(4), "nothing has to be recovered")
		c.start(4)
		c.awaitServing(2, 3, 4, 5, 6)
		c.wantTopic()
		if c.logged.count("Waiting for a voter with the newest metadata") > 0 {
			c.t.Error("a voter was taken for an old copy")
		}
	})
}

// No node that is up can tell that node 2 is an old copy. The test follows the advice with which node 1 stops.
func TestAClusterGoesOnFromTheNodeThatItHasLeftBehind(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		var old copies
		c.copy(&old, 2)
		c.kill(3)
		time.Sleep(5 * time.Second)
		c.write()
		c.withClient(func(client *testclient.Client) { client.CreateTopic("forgotten", 1, 2) })
		time.Sleep(2 * time.Second)
		c.kill(1, 2)
		c.disks[2] = old.disks[2]
		c.start(2, 3)
		c.awaitServing(2, 3)
		c.start(1)
		c.wantDiverged(1)
		c.wantError(c.recoverOn(1, c.disks[1]), "stop those that have gone on without it")
		c.stop(2, 3)
		c.recoverOne()
		c.wantAllRecords()
		if c.image().Topics.ByName("forgotten") == nil {
			t.Error("the topic is gone")
		}
		c.start(2, 3)
		c.wantLeftOut(2, 3)
	}))
}

func TestAnOnlyVoterSaysWhatIsWrong(t *testing.T) {
	withFiledNodes(t, "it is an old copy, and a broker is down", "controller", []int{1}, "", func(c *filedNodes) {
		c.found()
		var old copies
		c.copy(&old, 1)
		c.writeTopic()
		c.kill(1, 6)
		maps.Copy(c.disks, old.disks)
		c.start(1)
		c.holds("node 1 waits", func() bool { return !c.processes[1].Ready() })
		c.wantLogged(`Waiting for a copy of the metadata.* silent=\[6@[^ ]*\] `)
		c.awaitServing(1)
	})
	withFiledNodes(t, "it is empty", "controller", []int{1}, "", func(c *filedNodes) {
		c.found()
		c.kill(1)
		c.disks[1] = vfs.NewMem()
		c.start(1)
		c.wantWaiting(1)
		if n := c.logged.count(`on=1 node=4 .*still checking`); n != 1 {
			c.t.Errorf("one rejection was logged %d times", n)
		}
	})
	withFiledNodes(t, "it has founded a second cluster with a broker", "controller", []int{1}, "", func(c *filedNodes) {
		c.found()
		c.kill(1, 4, 5, 6)
		c.disks[1], c.disks[6] = vfs.NewMem(), vfs.NewMem()
		c.start(1, 6)
		c.awaitServing(1, 6)
		c.start(4, 5)
		c.holds("all run", c.all((*inprocess.Process).Running, 1, 4, 5, 6))
		c.wantLogged(`WARN msg="A node was not accepted" on=1 .*founded separately`)
	})
}
