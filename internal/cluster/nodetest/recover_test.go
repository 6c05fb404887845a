package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// machines is whole nodes in a synctest bubble, all voters, with the topic "t" on all of them.
type machines struct {
	t         *testing.T
	ids       []int
	network   *inprocess.Network
	clients   *inprocess.Host
	disks     map[int]*vfs.Mem
	processes map[int]*inprocess.Process
	exits     map[int]chan error
	written   []string
	closers   []func()
	// A node gets these when it starts.
	settings map[string]any
	store    *memstore.Store
	// shifts has how far each node's ports are from the usual ones. The peers in its settings follow.
	shifts map[int]int
}

// tiered gives a cluster an object store, and frequent restore points.
func tiered(c *machines) {
	c.store = memstore.New()
	maps.Copy(c.settings, map[string]any{"remote.storage.url": "file:///bucket", "remote.storage.lag.max.ms": 1000})
}

func withCluster(ids []int, test func(*machines), options ...func(*machines)) func(*testing.T) {
	return func(t *testing.T) {
		c := &machines{
			t: t, ids: ids, network: inprocess.NewNetwork(100 * time.Microsecond),
			disks: map[int]*vfs.Mem{}, processes: map[int]*inprocess.Process{}, exits: map[int]chan error{},
			settings: map[string]any{"log.dir": "/data"},
		}
		for _, option := range options {
			option(c)
		}
		c.clients = c.network.Attach(inprocess.ClientMachine)
		defer func() {
			for _, f := range c.closers {
				f()
			}
			c.clients.Detach(false)
			c.kill(slices.Collect(maps.Keys(c.processes))...)
			time.Sleep(time.Minute) // for goroutines that end with a timeout
		}()
		for _, id := range ids {
			c.disks[id] = vfs.NewMem()
		}
		c.start(ids...)
		c.await("all serve", func() bool { return !slices.ContainsFunc(ids, func(id int) bool { return !c.processes[id].Serving() }) })
		c.withClient(func(client *testclient.Client) { client.CreateTopic("t", 1, int16(len(ids))) })
		c.write()
		c.awaitInSync(ids...)
		test(c)
	}
}

func (c *machines) options(id int, fs vfs.FS) broker.Options {
	config, err := inprocess.Configure(id, c.ids, c.settingsOf(id))
	require.NoError(c.t, err)
	return broker.Options{
		Config: config, FS: fs, Store: c.store, DialSource: c.clients.Dial,
		Logger: slog.New(slog.NewTextHandler(c.t.Output(), nil)).With("on", id),
	}
}

func (c *machines) start(ids ...int) {
	for _, id := range ids {
		p, err := inprocess.NewProcess(c.network, c.options(id, c.disks[id]))
		require.NoError(c.t, err)
		exit := make(chan error, 1)
		c.processes[id], c.exits[id] = p, exit
		go p.Run(func(err error) { exit <- err })
	}
}

// kill ends nodes at one moment, and leaves them what they have synced.
func (c *machines) kill(ids ...int) {
	for _, id := range ids {
		c.processes[id].Kill(false)
	}
	for _, id := range ids {
		<-c.processes[id].Ended()
		c.disks[id] = c.disks[id].Crash()
	}
}

func (c *machines) await(what string, done func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("not within a minute: %s", what)
		}
	}
}

// awaitInSync waits until these nodes serve, and are the topic's replicas, all in sync.
func (c *machines) awaitInSync(ids ...int) {
	c.t.Helper()
	time.Sleep(time.Second) // followers get what was committed without them
	for _, id := range ids {
		c.await(fmt.Sprint("node ", id, " sees ", ids, " in sync"), func() bool {
			if !c.processes[id].Serving() {
				return false
			}
			p := c.processes[id].Broker.Image().Topics.ByName("t").Partitions[0]
			return p.Leader != model.NoNode && len(p.Replicas) == len(ids) && len(p.ISR) == len(ids) && len(p.Lost) == 0
		})
	}
}

// withClient calls use with a client that is closed afterwards.
func (c *machines) withClient(use func(*testclient.Client), options ...kgo.Opt) {
	client := testclient.New(c.t, append(options, kgo.SeedBrokers(c.shifted(1, inprocess.ClientAddress(1))), kgo.DisableClientMetrics(),
		kgo.Dialer(c.dial))...)
	defer client.Close()
	client.Timeout = time.Minute
	use(client)
}

func (c *machines) write() {
	c.written = append(c.written, fmt.Sprint("record ", len(c.written)))
	c.withClient(func(client *testclient.Client) { client.Write("t", c.written[len(c.written)-1]) })
}

// wantAllRecords writes one more record, and reads all.
func (c *machines) wantAllRecords() {
	c.t.Helper()
	c.write()
	var got []string
	c.withClient(func(client *testclient.Client) { got = client.ReadValues(len(c.written)) }, kgo.ConsumeTopics("t"))
	if !slices.Equal(got, c.written) {
		c.t.Fatalf("read %q, want %q", got, c.written)
	}
}

// recoverOn runs the recovery on a stopped node's disk.
func (c *machines) recoverOn(id int, fs vfs.FS) error {
	host := c.network.Attach(id)
	defer host.Detach(false)
	o := c.options(id, fs)
	o.Dial = host.Dial
	return c.recoverWith(o, nil)
}

func (c *machines) recoverWith(o broker.Options, gone []model.NodeID) error {
	b, err := broker.New(o)
	require.NoError(c.t, err)
	_, err = b.Recover(context.Background(), gone, func(*bootstrap.Recovery) (bool, error) { return true, nil })
	return err
}

func (c *machines) wantError(err error, text string) {
	c.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		c.t.Fatalf("got %v, want %q", err, text)
	}
}

func (c *machines) damageMetadata(ids ...int) {
	for _, id := range ids {
		require.NoError(c.t, vfs.WriteFileAtomically(c.disks[id], "/data/__cluster_metadata-0/quorum-state", []byte("damaged")))
	}
}

// Of five voters two are left. The one that is behind refuses, and follows the other without a restart.
func TestRecoveryUsesTheNewestMetadataAndKeepsAllSurvivors(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3, 4, 5}, func(c *machines) {
		c.kill(2)
		time.Sleep(15 * time.Second)
		c.write()
		time.Sleep(time.Second)
		c.kill(3, 4, 5)
		time.Sleep(15 * time.Second)
		c.wantError(c.recoverOn(2, c.disks[2]), "node 1 has newer metadata")
		c.start(2)
		time.Sleep(5 * time.Second)
		c.kill(1)
		require.NoError(c.t, c.recoverOn(1, c.disks[1]))
		c.start(1)
		c.await("node 2 serves", c.processes[2].Serving)
		c.wantAllRecords()
		c.awaitInSync(1, 2)
	}))
}

// Two of five are left, both in sync, and the one that follows has served all along.
func TestRunningSurvivorFollowsARecovery(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3, 4, 5}, func(c *machines) {
		c.kill(3, 4, 5)
		time.Sleep(15 * time.Second)
		c.kill(1)
		if err := c.recoverOn(1, c.disks[1]); err == nil {
			c.start(1)
		} else { // node 2 was the controller, and has an entry that it could not commit
			c.wantError(err, "node 2 has newer metadata")
			c.start(1)
			time.Sleep(5 * time.Second)
			c.kill(2)
			require.NoError(c.t, c.recoverOn(2, c.disks[2]))
			c.start(2)
		}
		c.awaitInSync(1, 2)
		c.wantAllRecords()
		c.start(3)
		c.await("node 3 stops", func() bool { return !c.processes[3].Running() })
		c.wantError(<-c.exits[3], "the cluster was recovered without node 3")
		c.wantAllRecords()
	}))
}

// A voter with damaged metadata gets a copy by itself. If two of three have it, they wait for a recovery, and stay in the cluster.
func TestDamagedMetadataNeedsARecoveryOnlyWithoutAMajority(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.kill(1, 2, 3)
		c.damageMetadata(2)
		c.start(1, 2, 3)
		c.awaitInSync(1, 2, 3)
		c.wantAllRecords()
		c.awaitInSync(1, 2, 3)

		c.kill(1, 2, 3)
		c.damageMetadata(2, 3)
		c.start(1, 2, 3)
		time.Sleep(15 * time.Second)
		if c.processes[1].Ready() {
			c.t.Fatal("voters that have forgotten their votes have made a majority")
		}
		c.kill(1)
		require.NoError(c.t, c.recoverOn(1, c.disks[1]))
		c.start(1)
		c.awaitInSync(1, 2, 3)
		c.wantAllRecords()
	}))
}

func TestRecoveryIsRefusedWhileMostVotersAreLeft(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.kill(1, 3)
		time.Sleep(15 * time.Second)
		c.wantError(c.recoverOn(1, c.disks[1]), "the nodes [1 2] are left")
		c.start(1)
		c.await("node 1 serves", c.processes[1].Serving)
		c.wantAllRecords()
	}))
}

// A node that hangs may have the newest data. Only the operator can say that it is gone.
func TestNodeThatDoesNotAnswerHasToBeDeclaredGone(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.kill(1, 2, 3)
		hangs := func(gone ...model.NodeID) error {
			o := c.options(1, c.disks[1])
			o.Dial = func(context.Context, string) (net.Conn, error) {
				conn, _ := net.Pipe()
				return conn, nil
			}
			return c.recoverWith(o, gone)
		}
		c.wantError(hangs(2), "otherwise add --gone 3")
		require.NoError(c.t, hangs(2, 3))
		c.start(1)
		c.awaitInSync(1)
		c.wantAllRecords()
	}))
}

// The power fails before each rename and each sync of a directory, or the command is killed there. It is then run again.
func TestInterruptedRecoveryCanBeRepeated(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.kill(1, 2, 3)
		var crashes []*vfs.Mem
		disk, turn := c.disks[1], make(chan struct{}, 1)
		require.NoError(c.t, c.recoverOn(1, vfs.NewFaulty(disk, func(op vfs.Op) error {
			if op.Kind == vfs.OpRename || op.Kind == vfs.OpSyncDir {
				turn <- struct{}{}
				crashes = append(crashes, disk.Crash(), disk.Clone())
				<-turn
			}
			return nil
		})))
		written, done := c.written, 0
		for _, crashed := range crashes {
			if err := c.recoverOn(1, crashed); errors.Is(err, bootstrap.ErrOnlyVoter) {
				done++
			} else {
				require.NoError(c.t, err)
			}
			c.disks[1], c.written = crashed, slices.Clone(written)
			c.start(1)
			c.await("node 1 serves", c.processes[1].Serving)
			c.wantAllRecords()
			c.kill(1)
		}
		if done == 0 || done == len(crashes) {
			c.t.Errorf("%d of %d crashes came after the decisive step", done, len(crashes))
		}
	}))
}
