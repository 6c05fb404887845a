package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/groups"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/steady"
)

// Levels of metadata.version, and what Kafka's tools call them. nameFirst is that of the oldest. With levelTransactions
// came the new groups and ACLs too, and with levelBuckets mirrors, schemas and the journal.
const (
	levelBuckets, nameBuckets           = "32", "4.4-IV1"
	levelTransactions, nameTransactions = "31", "4.4-IV0"
	nameFirst                           = "4.2-IV1"
)

// levelNow returns this build's newest level of metadata.version.
func levelNow() string { return strconv.Itoa(int(meta.Newest.Level())) }

// nameNow returns what Kafka's tools call levelNow.
func nameNow() string {
	return strings.Trim(strings.TrimPrefix(meta.Newest.String(), levelNow()), " ()")
}

// recordsMin is far below what is produced while nodes restart.
const recordsMin = 1000

// upgrade is a cluster that runs a mix of an earlier release and this build.
type upgrade struct {
	*harness.OwnCluster
	from   release
	old    string       // the build of that release
	now    string       // this build
	runs   map[int]bool // the nodes that run it
	flags  []string     // of both builds
	bucket string       // its URL; empty if the release has no tiered storage
	load   *steady.Load
	loaded string // the topic that it produces to
	step   int
	group  *groups.Group // nil if the upgrade goes straight on
	data   *upgradeData  // nil if the release has no transactions
}

// Run upgrades three nodes of each earlier release.
func Run(s *harness.Suite) {
	if s.Tools.EarlierServers == nil {
		s.Check("left out: these sources have no history, of which the builds to upgrade from are made", func(*harness.Check) {})
		return
	}
	runScripts(s)
	for i, from := range releasesToTest(s.Tools) {
		if from.hasBuckets() {
			b := builds{from: from, old: s.Tools.EarlierServers[i], now: s.Options.Server}
			b.checkBuckets(s)
			b.checkMirrorStates(s)
		}
		upgradeFrom(s, from, s.Tools.EarlierServers[i])
	}
	runLoads(s)
}

// upgradeFrom upgrades three nodes one by one under load, rolls them back, upgrades them again, and raises
// metadata.version. No acknowledged record may be lost. There is no rollback to the first release. To one that has
// this build's level it comes last, when the new nodes have used all features.
func upgradeFrom(s *harness.Suite, from release, server string) {
	old := s.Clone()
	old.Options.Server = server
	u := &upgrade{from: from, old: server, now: s.Options.Server, runs: make(map[int]bool), flags: fastCleaner()}
	if from.hasBuckets() {
		dir, err := os.MkdirTemp("", "chronik-bucket-")
		if err != nil {
			s.Check("make a bucket", func(c *harness.Check) { c.NoError(err) })
			return
		}
		defer os.RemoveAll(dir)
		u.bucket = "file://" + dir
		u.flags = append(u.flags, bucketFlags(u.bucket)...)
	}
	old.OnOwnNodes(func(int) []string { return u.flags }, func(own *harness.OwnCluster) {
		u.OwnCluster = own
		own.Check("release "+from.release+": produce all the time, with acks=all", u.begins)
		if u.load == nil {
			return
		}
		defer u.load.Close()
		if from.hasTransactions() {
			own.Check("the old release gets transactions, a queue, a backup, and compacted, trimmed and deleted topics", u.beginsData)
			if u.data == nil {
				return
			}
			defer u.data.close()
		}
		if from.hasBuckets() {
			own.Check("this build restores a cluster from the old release's bucket", u.data.restoresBucket)
		}
		own.Check("a new node among old ones, of which one is the active controller", u.underAnOldController)
		if from.goesBack {
			own.Check("a new node takes an old controller's snapshot", u.snapshotOfOld)
			own.Check("a new node is the active controller of old ones", u.overOldNodes)
			own.Check("an old node takes a new controller's snapshot", u.snapshotOfNew)
			if !from.hasLevelNow() {
				own.Check("all nodes are new, at the version before", u.allNew)
				if !from.hasBuckets() {
					own.Check("schemas are refused until the version is raised", u.refusesSchemas)
				}
				own.Check("roll back, node by node", u.rollsBack)
			}
			u.withOldGroup(u.completes)
		} else {
			u.completes()
		}
		if from.hasLevelNow() {
			own.Check("settings without effect are stored, which the release may lack", u.storesHarmless)
			own.Check("roll back, node by node", u.rollsBack)
			own.Check("the release alters other settings beside them, and removes them", u.removesHarmless)
		} else {
			own.Check("features downgrade is refused, safe and unsafe", u.refusesToLower)
			own.Check("a node of the release before is refused", u.refusesOld)
		}
		own.Check("every record that was acknowledged is there", u.readsBack)
	})
}

// completes upgrades the nodes that are old, and raises the version.
func (u *upgrade) completes() {
	if u.from.getsStuck {
		u.Check("old replicas are stuck behind a start inside a batch", u.data.getsStuck)
	}
	u.Check("all nodes are new, and nobody has raised the version", u.allNew)
	if u.from.getsStuck {
		u.Check("the stuck replicas have recovered", u.data.recovers)
	}
	if u.data != nil {
		u.Check("a topic that the old release has deleted comes back", func(c *harness.Check) { u.data.undeletes(c, undeletedEarly) })
		u.Check("the old chronik's backup is restored by the new", u.data.restores)
	} else {
		u.Check("transactions are refused until then", u.refusesTransactions)
	}
	if u.from.goesBack && !u.from.hasTransactions() {
		u.Check("users, ACLs and quotas are refused until then", u.refusesSecurity)
		if u.group != nil {
			u.Check("the new kinds of groups are refused until then", u.refusesGroups)
		}
	}
	if u.from.hasLevelNow() {
		u.Check("features upgrade has nothing to raise", u.raisesNothing)
	} else {
		u.Check("features upgrade: metadata.version", u.raises)
	}
	if u.data != nil {
		u.Check("another deleted topic comes back after it", func(c *harness.Check) { u.data.undeletes(c, undeletedLate) })
	}
	if u.from.hasBuckets() {
		u.Check("the mirror that the old release has begun is promoted", u.data.promotes)
	}
	if u.from.goesBack {
		u.Check("users and quotas are kept, and ACLs enforced", u.keepsSecurity)
	}
	if u.group != nil {
		u.Check("a share group works, and the classic group converts", u.servesGroups)
	}
	u.Check("schemas are registered, and read from every node", u.keepsSchemas)
	u.Check("transactions are committed, and read", u.commits)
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

// fastCleaner has logs compacted between two steps of an upgrade.
func fastCleaner() []string { return []string{"-o", "log.cleaner.backoff.ms=200"} }

// selectBuild selects the build for a node's next start. This build gets an authorizer, whose settings the first releases do
// not know, and the changelog's settings for a cluster port that earlier releases still use without a proof.
func (u *upgrade) selectBuild(n *cluster.Node, now bool) {
	if now {
		n.Use(u.now)
		n.Configure(append(slices.Clone(u.flags), "-o", "authorizer.class.name="+harness.StandardAuthorizer, "-o",
			"allow.everyone.if.no.acl.found=true", "-o", harness.ClusterSecret, "-o", "cluster.ssl.required=false")...)
	} else {
		n.Use(u.old)
		n.Configure(u.flags...)
	}
}

// restarts stops a node gracefully, and starts it with this build or the old one.
func (u *upgrade) restarts(c *harness.Check, id int, now bool) {
	c.StopNodes(u.Node(id))
	u.selectBuild(u.Node(id), now)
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
	if !u.from.hasLevelNow() {
		u.refusesToRaise(c, node, u.from.raiseCode, u.from.raiseText)
	}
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
	c.Failf("no node runs the release before")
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

// refusesToRaise checks the error for raising metadata.version: from one node, and from Kafka's tool, which may reach
// an old node.
func (u *upgrade) refusesToRaise(c *harness.Check, node int, code error, words string) {
	got, message, err := u.View.UpdateFeature(c.Ctx, node, "metadata.version", int16(c.Number(levelNow())))
	c.NoError(err)
	if !errors.Is(got, code) || !strings.Contains(message, words) {
		c.Failf("raised by way of node %d: %v, %s", node, got, message)
	}
	out := c.KafkaFails("features", "upgrade", "--feature", "metadata.version="+levelNow())
	c.Matches(out, `^Could not upgrade metadata\.version to `+levelNow()+`\. .*(`+regexp.QuoteMeta(words)+
		`|The node does not support UPDATE_FEATURES)`)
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
	if !u.from.hasLevelNow() {
		u.refusesToRaise(c, active, kerr.InvalidUpdateVersion, "start a build of release "+meta.Newest.Since()+" or later there.")
	}
}

// described returns the output of kafka-features describe from a new node.
func (u *upgrade) described(c *harness.Check) string {
	for id, now := range u.runs {
		if now {
			return c.Exec(c.Tools.Kafka.Line(u.Node(id).Addr, kafka.Tool{Name: "features", Args: []string{"describe"}}))
		}
	}
	c.Failf("no node runs this build")
	return ""
}

// isAt checks the level of metadata.version, and of the features that depend on it.
func (u *upgrade) isAt(c *harness.Check, level string) {
	line := func(feature, least, most, level string) string {
		return `^Feature: ` + regexp.QuoteMeta(feature) + `\s+SupportedMinVersion: ` + regexp.QuoteMeta(least) +
			`\s+SupportedMaxVersion: ` + regexp.QuoteMeta(most) +
			`\s+FinalizedVersionLevel: ` + regexp.QuoteMeta(level) + `\s`
	}
	out := u.described(c)
	c.Matches(out, line("metadata.version", nameFirst, nameNow(), level))
	for feature, most := range map[string]string{"transaction.version": "2", "group.version": "1", "share.version": "2",
		"streams.version": "1"} {
		at := "0"
		if level >= nameTransactions {
			at = most
		}
		c.Matches(out, line(feature, "0", most, at))
	}
}

// allNew upgrades the remaining nodes, which must not change metadata.version.
func (u *upgrade) allNew(c *harness.Check) {
	for id := 1; id <= cluster.Size; id++ {
		if !u.runs[id] {
			u.restarts(c, id, true)
		}
	}
	u.isAt(c, u.from.levelName)
	u.exercise(c)
	u.usesJournals(c, u.from.hasBuckets())
}

// usesJournals checks whether the nodes have written a journal, which a release before 0.4 would not replay after a crash.
func (u *upgrade) usesJournals(c *harness.Check, want bool) {
	for _, n := range u.Nodes {
		c.Equal(fmt.Sprintf("node %d has a journal", n.ID), install.Exists(filepath.Join(n.DataDir, ".journal")), want)
	}
}

// refusesTransactions checks that transactions are refused while a rollback is possible: old nodes do not know
// markers.
func (u *upgrade) refusesTransactions(c *harness.Check) {
	const raise = "kafka-features upgrade --feature metadata.version=" + levelTransactions
	out := c.KafkaFails("producer-perf-test", u.transactions(u.loaded)...)
	c.Matches(out, `TransactionalIdAuthorizationException`)
	c.Matches(c.KafkaFails("features", "upgrade", "--feature", "transaction.version=2"),
		`^Could not upgrade transaction\.version to 2\. .*`+regexp.QuoteMeta(raise))
	told := 0
	for _, n := range u.Nodes {
		told += len(regexp.MustCompile(`uses transactions.*`+regexp.QuoteMeta(raise)).FindAllString(c.ReadLog(n), -1))
	}
	if told < 1 || told > cluster.Size {
		c.Failf("the nodes' logs say %d times what to do", told)
	}
}

// commits checks that transactions work as soon as metadata.version is raised.
func (u *upgrade) commits(c *harness.Check) {
	topic := c.Topic("committed")
	c.CreateTopic(topic, "--partitions", "3", "--replication-factor", "3")
	c.Matches(c.Kafka("producer-perf-test", u.transactions(topic)...), `^1000 records sent`)
	out := c.Consume(topic, "1000", "--isolation-level", "read_committed")
	c.Equal("records", len(strings.Fields(out)), 1000)
	c.NoError(u.load.AwaitProgress())
}

// transactions are the arguments of a producer that commits one after another.
func (u *upgrade) transactions(topic string) []string {
	return []string{"--topic", topic, "--num-records", "1000", "--record-size", "100", "--throughput", "2000",
		"--transactional-id", "upgrade", "--transaction-duration-ms", "50", "--bootstrap-server", u.Broker.Addr}
}

// rollsBack returns all nodes to the old release, which must understand everything on disk.
func (u *upgrade) rollsBack(c *harness.Check) {
	for id := 1; id <= cluster.Size; id++ {
		u.restarts(c, id, false)
	}
	u.exercise(c)
}

func (u *upgrade) raises(c *harness.Check) {
	to := []string{"upgrade", "--feature", "metadata.version=" + levelNow()}
	// The active controller must first hear from every node.
	c.Eventually(func() error {
		out := c.AnyCode(c.KafkaLine("features", append(to, "--dry-run")...))
		if out.Code != 0 {
			return errors.New(out.All())
		}
		return nil
	})
	u.isAt(c, u.from.levelName)
	// --release-version also raises features that chronik lacks, and an update is all or nothing.
	for _, release := range []string{"4.3", "4.4"} {
		c.Matches(c.KafkaFails("features", "upgrade", "--release-version", release),
			`It is not served, and kafka-features upgrade --feature metadata\.version=`+levelNow()+` raises all that is\.`)
	}
	c.Matches(c.Kafka("features", to...), `^metadata\.version was upgraded to `+levelNow()+`\.$`)
	c.Eventually(func() error {
		if out := u.described(c); !strings.Contains(out, "FinalizedVersionLevel: "+nameNow()) {
			return errors.New(out)
		}
		return nil
	})
	u.isAt(c, nameNow())
	c.Matches(c.Kafka("features", "upgrade", "--feature", "transaction.version=2"), `^transaction\.version was upgraded to 2\.$`)
	u.exercise(c)
	u.usesJournals(c, true)
}

// raisesNothing takes the last step of an upgrade where it is not needed. It must succeed.
func (u *upgrade) raisesNothing(c *harness.Check) {
	c.Matches(c.Kafka("features", "upgrade", "--feature", "metadata.version="+levelNow()), `^metadata\.version was upgraded to `+levelNow()+`\.$`)
	u.data.chronik(c, u.now, "cluster", "upgrade")
}

func (u *upgrade) refusesToLower(c *harness.Check) {
	down := []string{"downgrade", "--feature", "metadata.version=" + u.from.level}
	for _, args := range [][]string{down, append(down, "--unsafe")} {
		c.Matches(c.KafkaFails("features", args...), `Unsupported metadata\.version downgrade from `+levelNow()+` to `+u.from.level)
	}
	u.isAt(c, nameNow())
}

// refusesOld starts the old release on an upgraded directory. It must exit and say why, and this build must start
// there afterwards.
func (u *upgrade) refusesOld(c *harness.Check) {
	n := u.Node(2)
	c.StopNodes(n)
	log := n.LogPath
	n.LogPath = filepath.Join(u.Dir, "refused.log")
	u.selectBuild(n, false)
	c.NoError(n.Start())
	ended := n.AwaitExit()
	n.LogPath = log
	u.selectBuild(n, true)
	c.Matches(fmt.Sprint(ended), regexp.QuoteMeta(u.from.ends))
	c.NoError(u.Start(c.Ctx, n.ID))
	u.AwaitFullISR(c, u.loaded)
	c.NoError(u.load.AwaitProgress())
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
