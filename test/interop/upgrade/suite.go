package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/groups"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/steady"
)

// recordsMin is far below what is produced while nodes restart.
const recordsMin = 1000

// upgrade is a cluster that runs a mix of the previous release and this build.
type upgrade struct {
	*harness.OwnCluster
	old, now string       // the chronik-server of the previous release, and that of this build
	runs     map[int]bool // the nodes that run this build
	flags    []string     // of both builds
	load     *steady.Load
	loaded   string // the topic that it produces to
	step     int
	groups   map[string]*groups.Group // by their protocols
	data     *upgradeData
}

// Run upgrades three nodes of the previous release one by one under load, and takes them back. After each step, all kinds of
// data are extended and checked. No acknowledged record may be lost.
func Run(s *harness.Suite) {
	if !hasHistory(s.Tools) {
		s.Check("left out: these sources have no history, of which the previous release is built", func(*harness.Check) {})
		return
	}
	var bucket string
	if !s.Check("make a bucket", func(c *harness.Check) {
		var err error
		bucket, err = os.MkdirTemp("", "chronik-bucket-")
		c.NoError(err)
	}) {
		return
	}
	defer os.RemoveAll(bucket)
	// The cleaner compacts between two steps.
	flags := slices.Concat([]string{"-o", "log.cleaner.backoff.ms=200"}, bucketFlags("file://"+bucket), securityFlags())
	u := &upgrade{old: filepath.Join(previousDir(s.Tools), "chronik-server"), now: s.Options.Server, flags: flags, runs: map[int]bool{}}
	old := s.Clone()
	old.Options.Server = u.old
	old.OnOwnNodes(func(int) []string { return flags }, func(own *harness.OwnCluster) {
		u.OwnCluster = own
		if !own.Check("release "+previousRelease+": produce all the time, with acks=all", u.begins) {
			return
		}
		defer u.load.Close()
		u.data = &upgradeData{upgrade: u, keys: map[string]string{}}
		defer u.data.close()
		if !own.Check("it gets transactions, a queue, a bucket, mirrors, schemas, users and ACLs", u.data.begins) {
			return
		}
		u.withGroups(func() {
			own.Check("a new node among old ones, of which one is the active controller", u.underAnOldController)
			own.Check("a new node takes an old controller's snapshot", u.snapshotOfOld)
			own.Check("a new node is the active controller of old ones", u.overOldNodes)
			own.Check("an old node takes a new controller's snapshot", u.snapshotOfNew)
			own.Check("all nodes are new", u.allNew)
			own.Check("roll back, node by node", u.rollsBack)
		})
		own.Check("every record that was acknowledged is there", u.readsBack)
	})
}

func (u *upgrade) begins(c *harness.Check) {
	topic := c.Topic("load")
	c.CreateTopic(topic, "--partitions", "3", "--replication-factor", "3")
	u.AwaitFullISR(c, topic)
	u.loaded = topic
	var err error
	u.load, err = steady.Start(c.Ctx, u.Addrs(), topic)
	c.NoError(err)
}

// restarts stops a node gracefully, and starts it with this build or the old one.
func (u *upgrade) restarts(c *harness.Check, id int, now bool) {
	c.StopNodes(u.Node(id))
	if now {
		u.Node(id).Use(u.now)
		u.Node(id).Configure(append(slices.Clone(u.flags), "-o", harness.ClusterSecret)...) // the changelog's step for the cluster port
	} else {
		u.Node(id).Use(u.old)
		u.Node(id).Configure(u.flags...)
	}
	c.NoError(u.Start(c.Ctx, id))
	u.runs[id] = now
	u.AwaitFullISR(c, u.loaded)
	c.NoError(u.load.AwaitProgress())
}

// controller returns the active controller, once all nodes agree on it.
func (u *upgrade) controller(c *harness.Check) int {
	id, err := u.View.AwaitController(c.Ctx, 1, 2, 3)
	c.NoError(err)
	return id
}

// underAnOldController upgrades a node that is not the active controller.
func (u *upgrade) underAnOldController(c *harness.Check) {
	active := u.controller(c)
	node := harness.OtherNodes(active)[0]
	u.restarts(c, node, true)
	c.Equal("active controller", u.controller(c), active)
	u.exercise(c)
}

// snapshotChanges of snapshotBytes each are more of the metadata log than either build keeps:
// 1,000 entries below its last snapshot, which it takes every 4 MiB.
const snapshotChanges, snapshotBytes = 2300, 4000

// snapshotOfOld makes the new node install a snapshot from an old controller.
func (u *upgrade) snapshotOfOld(c *harness.Check) {
	active := u.controller(c)
	c.Equal("the controller runs this build", u.runs[active], false)
	for _, id := range harness.OtherNodes(active) {
		if u.runs[id] {
			u.takesSnapshot(c, id)
		}
	}
}

// snapshotOfNew makes an old node install a snapshot from a new controller.
func (u *upgrade) snapshotOfNew(c *harness.Check) {
	active := u.controller(c)
	c.Equal("the controller runs this build", u.runs[active], true)
	for _, id := range harness.OtherNodes(active) {
		if !u.runs[id] {
			u.takesSnapshot(c, id)
			return
		}
	}
	c.Failf("no node runs the previous release")
}

// takesSnapshot keeps a node down until the others have deleted the metadata log entries that it needs.
func (u *upgrade) takesSnapshot(c *harness.Check, id int) {
	taken := func() int { return strings.Count(c.ReadLog(u.Node(id)), "Metadata snapshot taken from the leader") }
	before := taken()
	c.StopNodes(u.Node(id))
	const setting, week = "retention.ms", 604800000
	zeros := strings.Repeat("0", snapshotBytes) // before a number they mean nothing
	for change := range snapshotChanges {
		c.NoError(u.View.SetTopic(c.Ctx, harness.OtherNodes(id)[0], u.loaded, setting, zeros+strconv.Itoa(week+change)))
	}
	c.NoError(u.View.SetTopic(c.Ctx, harness.OtherNodes(id)[0], u.loaded, setting, strconv.Itoa(week)))
	c.NoError(u.Start(c.Ctx, id))
	c.Eventually(func() error {
		return harness.ErrorUnless(taken() != before, "node %d has not taken a snapshot", id)
	})
	u.AwaitFullISR(c, u.loaded)
	u.exercise(c)
}

// overOldNodes restarts old nodes until the new one is the active controller.
func (u *upgrade) overOldNodes(c *harness.Check) {
	for range 10 {
		active := u.controller(c)
		if u.runs[active] {
			break
		}
		u.restarts(c, active, false)
	}
	active := u.controller(c)
	c.Equal("it runs this build", u.runs[active], true)
	u.exercise(c)
}

// allNew upgrades the remaining nodes.
func (u *upgrade) allNew(c *harness.Check) {
	for id := 1; id <= cluster.Size; id++ {
		if !u.runs[id] {
			u.restarts(c, id, true)
		}
	}
	u.exercise(c)
}

// rollsBack returns all nodes to the previous release, which must understand everything on disk.
func (u *upgrade) rollsBack(c *harness.Check) {
	for id := 1; id <= cluster.Size; id++ {
		u.restarts(c, id, false)
	}
	u.exercise(c)
}

func (u *upgrade) readsBack(c *harness.Check) {
	ctx, cancel := context.WithTimeout(c.Ctx, harness.PropagationTimeout)
	defer cancel()
	count, err := u.load.ReadBack(ctx)
	c.NoError(err)
	if count < recordsMin {
		c.Failf("%d records were acknowledged", count)
	}
}
