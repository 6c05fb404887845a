package interop

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/nodes/cluster"
	"github.com/chronik/chronik/internal/nodes/kafka"
	"github.com/chronik/chronik/test/steady"
)

// levelNow is the newest level of metadata.version, and nameNow what Kafka's tools call it.
// nameFirst is that of the oldest.
const (
	levelNow, nameNow = "31", "4.4-IV0"
	nameFirst         = "4.2-IV1"
)

// recordsMin is far below what is produced while nodes restart.
const recordsMin = 1000

// upgrade is a cluster of two builds.
type upgrade struct {
	*ownCluster
	from   earlier
	old    string       // the build of that release
	now    string       // this build
	runs   map[int]bool // the nodes that run it
	load   *steady.Load
	loaded string // the topic that it produces to
	step   int
	group  *team // of the last release; nil for the others
}

// runUpgrade upgrades three nodes of each earlier release.
func runUpgrade(s *suiteRun) {
	if s.tools.previous == nil {
		s.check("left out: these sources have no history, of which the builds to upgrade from are made", func(*check) {})
		return
	}
	for i, from := range earlierReleases() {
		upgradeFrom(s, from, s.tools.previous[i])
	}
}

// upgradeFrom upgrades three nodes under load, one by one, takes that back, upgrades them
// again, and raises metadata.version. Of what was acknowledged meanwhile all is there in the
// end. From a release that is not the last one it goes straight on.
func upgradeFrom(s *suiteRun, from earlier, server string) {
	before := *s.broker
	before.options.server = server
	old := *s
	old.broker = &before
	old.onOwnNodes(nil, func(own *ownCluster) {
		u := &upgrade{ownCluster: own, from: from, old: server, now: s.broker.options.server, runs: make(map[int]bool)}
		own.check("release "+from.release+": produce all the time, with acks=all", u.begins)
		if u.load == nil {
			return
		}
		defer u.load.Close()
		own.check("a new node among old ones, of which one is the active controller", u.underAnOldController)
		if from.last {
			own.check("a new node takes an old controller's snapshot", u.snapshotOfOld)
			own.check("a new node is the active controller of old ones", u.overOldNodes)
			own.check("an old node takes a new controller's snapshot", u.snapshotOfNew)
			own.check("all nodes are new, at the version before", u.allNew)
			own.check("roll back, node by node", u.rollsBack)
			u.withOldGroup(u.completes)
		} else {
			u.completes()
		}
		own.check("features downgrade is refused, safe and unsafe", u.refusesToLower)
		own.check("a node of the release before is refused", u.refusesOld)
		own.check("every record that was acknowledged is there", u.readsBack)
	})
}

// completes upgrades the nodes that are old, and raises the version.
func (u *upgrade) completes() {
	u.check("all nodes are new, and nobody has raised the version", u.allNew)
	u.check("transactions are refused until then", u.refusesTransactions)
	if u.from.last {
		u.check("users, ACLs and quotas are refused until then", u.refusesSecurity)
	}
	if u.group != nil {
		u.check("the new kinds of groups are refused until then", u.refusesGroups)
	}
	u.check("features upgrade: metadata.version", u.raises)
	if u.from.last {
		u.check("users and quotas are kept, and ACLs enforced", u.keepsSecurity)
	}
	if u.group != nil {
		u.check("a share group works, and the classic group converts", u.servesGroups)
	}
	u.check("transactions are committed, and read", u.commits)
}

func (u *upgrade) begins(c *check) {
	topic := c.topic("load")
	c.createTopic(topic, "--partitions", "3", "--replication-factor", "3")
	_, err := u.view.AwaitTopic(c.Ctx, topic, []int{1, 2, 3}, cluster.Whole)
	c.NoError(err)
	u.loaded = topic
	u.load, err = steady.Start(c.Ctx, u.Addrs(), topic)
	c.NoError(err)
}

// uses gives a node the build of its next start. This one has an authorizer, whose settings the
// earlier ones do not know.
func (u *upgrade) uses(n *cluster.Node, now bool) {
	if now {
		n.Use(u.now)
		n.Configure("-o", "authorizer.class.name="+standardAuthorizer, "-o", "allow.everyone.if.no.acl.found=true")
	} else {
		n.Use(u.old)
		n.Configure()
	}
}

// restarts stops a node in order, and starts it with this build, or the one before.
func (u *upgrade) restarts(c *check, id int, now bool) {
	_, err := u.Node(id).Stop()
	c.NoError(err)
	u.uses(u.Node(id), now)
	c.NoError(u.Start(c.Ctx, id))
	u.runs[id] = now
	_, err = u.view.AwaitTopic(c.Ctx, u.loaded, []int{1, 2, 3}, cluster.Whole)
	c.NoError(err)
	c.NoError(u.load.GoesOn())
}

// controller is the active one, when all nodes agree on it.
func (u *upgrade) controller(c *check) int {
	id, err := u.view.AwaitController(c.Ctx, 1, 2, 3)
	c.NoError(err)
	return id
}

// works creates a topic, moves a partition of the load's, changes a setting, and produces
// and reads: all that a cluster does has to work with nodes of both builds.
func (u *upgrade) works(c *check) {
	u.step++
	topic := c.topic("step-" + strconv.Itoa(u.step))
	c.createTopic(topic, "--partitions", "3", "--replication-factor", "2", "--config", "retention.ms=3600000")
	_, err := u.view.AwaitTopic(c.Ctx, topic, []int{1, 2, 3}, cluster.Whole)
	c.NoError(err)
	c.produce(topic, text(numbers(1, 500)), "--command-property", "acks=all")
	c.SameLines(c.consume(topic, "500", "--group", topic), numbers(1, 500)...)
	c.kafka("configs", "--alter", "--entity-type", "topics", "--entity-name", topic, "--add-config", "retention.ms=7200000")

	// One of the two goes, and the third comes.
	parts, err := u.view.Topic(c.Ctx, 1, topic)
	c.NoError(err)
	target := assignment{Version: 1}
	for p, now := range parts {
		target.Partitions = append(target.Partitions, assigned{Topic: topic, Partition: p, Replicas: []int{now.Replicas[1], 6 - now.Replicas[0] - now.Replicas[1]}})
	}
	data, err := json.Marshal(target)
	c.NoError(err)
	file := filepath.Join(u.Dir, topic+".json")
	c.NoError(os.WriteFile(file, data, 0o600))
	c.kafka("reassign-partitions", "--execute", "--reassignment-json-file", file)
	_, err = u.view.AwaitTopic(c.Ctx, topic, []int{1, 2, 3}, func(now []cluster.Partition) error {
		for p, to := range target.Partitions {
			if fmt.Sprint(now[p].Replicas) != fmt.Sprint(to.Replicas) {
				return fmt.Errorf("partition %d is on %v, and was to be on %v", p, now[p].Replicas, to.Replicas)
			}
		}
		return cluster.Whole(now)
	})
	c.NoError(err)
	c.NoError(u.load.GoesOn())
}

// underAnOldController upgrades a node that is not the active controller.
func (u *upgrade) underAnOldController(c *check) {
	active := u.controller(c)
	node := others(active)[0]
	u.restarts(c, node, true)
	c.Equal("active controller", u.controller(c), active)
	u.works(c)
	u.refusesToRaise(c, node, u.from.raiseCode, u.from.raiseText)
}

// snapshotChanges of snapshotBytes each are more of the metadata log than either build keeps:
// 1,000 entries below its last snapshot, which it takes every 4 MiB.
const snapshotChanges, snapshotBytes = 2300, 4000

// snapshotOfOld has the new node need a snapshot of an old controller's.
func (u *upgrade) snapshotOfOld(c *check) {
	active := u.controller(c)
	c.Equal("the controller runs this build", u.runs[active], false)
	for _, id := range others(active) {
		if u.runs[id] {
			u.takesSnapshot(c, id)
		}
	}
}

// snapshotOfNew has an old node need one of a new controller's.
func (u *upgrade) snapshotOfNew(c *check) {
	active := u.controller(c)
	c.Equal("the controller runs this build", u.runs[active], true)
	for _, id := range others(active) {
		if !u.runs[id] {
			u.takesSnapshot(c, id)
			return
		}
	}
	c.Failf("no node runs the release before")
}

// takesSnapshot stops a node until the others do not have the log any more that it lacks.
func (u *upgrade) takesSnapshot(c *check, id int) {
	taken := func() int {
		log, err := os.ReadFile(u.Node(id).LogPath)
		c.NoError(err)
		return strings.Count(string(log), "Metadata snapshot taken from the leader")
	}
	before := taken()
	_, err := u.Node(id).Stop()
	c.NoError(err)
	const setting, week = "retention.ms", 604800000
	zeros := strings.Repeat("0", snapshotBytes) // before a number they mean nothing
	for change := range snapshotChanges {
		c.NoError(u.view.SetTopic(c.Ctx, others(id)[0], u.loaded, setting, zeros+strconv.Itoa(week+change)))
	}
	c.NoError(u.view.SetTopic(c.Ctx, others(id)[0], u.loaded, setting, strconv.Itoa(week)))
	c.NoError(u.Start(c.Ctx, id))
	c.eventually(func() error {
		if taken() == before {
			return fmt.Errorf("node %d has not taken a snapshot", id)
		}
		return nil
	})
	_, err = u.view.AwaitTopic(c.Ctx, u.loaded, []int{1, 2, 3}, cluster.Whole)
	c.NoError(err)
	u.works(c)
}

// refusesToRaise: one node says why, and so does Kafka's tool, which may ask an old one.
func (u *upgrade) refusesToRaise(c *check, node int, code error, words string) {
	got, message, err := u.view.UpdateFeature(c.Ctx, node, "metadata.version", int16(c.Number(levelNow)))
	c.NoError(err)
	if !errors.Is(got, code) || !strings.Contains(message, words) {
		c.Failf("raised by way of node %d: %v, %s", node, got, message)
	}
	out := c.kafkaFails("features", "upgrade", "--feature", "metadata.version="+levelNow)
	c.Matches(out, `^Could not upgrade metadata\.version to `+levelNow+`\. .*(`+regexp.QuoteMeta(words)+`|The node does not support UPDATE_FEATURES)`)
}

// overOldNodes restarts old nodes with what they run until the new one is the active
// controller.
func (u *upgrade) overOldNodes(c *check) {
	for range 10 {
		active := u.controller(c)
		if u.runs[active] {
			break
		}
		u.restarts(c, active, false)
	}
	active := u.controller(c)
	c.Equal("it runs this build", u.runs[active], true)
	u.works(c)
	u.refusesToRaise(c, active, kerr.InvalidUpdateVersion, "start a build of release 0.3 or later there.")
}

// described is what the tool says of the features of a new node.
func (u *upgrade) described(c *check) string {
	for id, now := range u.runs {
		if now {
			return c.Exec(c.tools.kafka.Line(u.Node(id).Addr, kafka.Tool{Name: "features", Args: []string{"describe"}}))
		}
	}
	c.Failf("no node runs this build")
	return ""
}

// isAt checks what the tool says where metadata.version is at a level, and of the features
// that follow from it.
func (u *upgrade) isAt(c *check, level string) {
	line := func(feature, least, most, level string) string {
		return `^Feature: ` + regexp.QuoteMeta(feature) + `\s+SupportedMinVersion: ` + regexp.QuoteMeta(least) + `\s+SupportedMaxVersion: ` + regexp.QuoteMeta(most) +
			`\s+FinalizedVersionLevel: ` + regexp.QuoteMeta(level) + `\s`
	}
	out := u.described(c)
	c.Matches(out, line("metadata.version", nameFirst, nameNow, level))
	for feature, most := range map[string]string{"transaction.version": "2", "group.version": "1", "share.version": "2", "streams.version": "1"} {
		at := "0"
		if level == nameNow {
			at = most
		}
		c.Matches(out, line(feature, "0", most, at))
	}
}

// allNew upgrades the nodes that are not; it changes no version.
func (u *upgrade) allNew(c *check) {
	for id := 1; id <= cluster.Size; id++ {
		if !u.runs[id] {
			u.restarts(c, id, true)
		}
	}
	u.isAt(c, u.from.levelName)
	u.works(c)
}

// refusesTransactions: nodes of the release before do not know what a marker is.
func (u *upgrade) refusesTransactions(c *check) {
	const raise = "kafka-features upgrade --feature metadata.version=" + levelNow
	out := c.kafkaFails("producer-perf-test", u.transactions(u.loaded)...)
	c.Matches(out, `TransactionalIdAuthorizationException`)
	c.Matches(c.kafkaFails("features", "upgrade", "--feature", "transaction.version=2"), `^Could not upgrade transaction\.version to 2\. .*`+regexp.QuoteMeta(raise))
	told := 0
	for _, n := range u.Nodes {
		log, err := os.ReadFile(n.LogPath)
		c.NoError(err)
		told += len(regexp.MustCompile(`wants transactions.*`+regexp.QuoteMeta(raise)).FindAll(log, -1))
	}
	if told < 1 || told > cluster.Size {
		c.Failf("the nodes' logs say %d times what to do", told)
	}
}

// commits: the version is all that the cluster needs.
func (u *upgrade) commits(c *check) {
	topic := c.topic("committed")
	c.createTopic(topic, "--partitions", "3", "--replication-factor", "3")
	c.Matches(c.kafka("producer-perf-test", u.transactions(topic)...), `^1000 records sent`)
	out := c.consume(topic, "1000", "--isolation-level", "read_committed")
	c.Equal("records", len(strings.Fields(out)), 1000)
	c.NoError(u.load.GoesOn())
}

// transactions are the arguments of a producer that commits one after another.
func (u *upgrade) transactions(topic string) []string {
	return []string{"--topic", topic, "--num-records", "1000", "--record-size", "100", "--throughput", "2000",
		"--transactional-id", "upgrade", "--transaction-duration-ms", "50", "--bootstrap-server", u.broker.addr}
}

// rollsBack has all nodes run the release before again, which finds nothing that it does
// not know.
func (u *upgrade) rollsBack(c *check) {
	for id := 1; id <= cluster.Size; id++ {
		u.restarts(c, id, false)
	}
	u.works(c)
}

func (u *upgrade) raises(c *check) {
	to := []string{"upgrade", "--feature", "metadata.version=" + levelNow}
	// The controller has to have heard of all nodes since it is that.
	c.eventually(func() error {
		out := c.AnyCode(c.kafkaLine("features", append(to, "--dry-run")...))
		if out.Code != 0 {
			return errors.New(out.All())
		}
		return nil
	})
	u.isAt(c, u.from.levelName)
	// What Kafka's release has besides is not served, and all is raised or nothing.
	for _, release := range []string{"4.3", "4.4"} {
		c.Matches(c.kafkaFails("features", "upgrade", "--release-version", release), `It is not served, and kafka-features upgrade --feature metadata\.version=`+levelNow+` raises all that is\.`)
	}
	c.Matches(c.kafka("features", to...), `^metadata\.version was upgraded to `+levelNow+`\.$`)
	c.eventually(func() error {
		if out := u.described(c); !strings.Contains(out, "FinalizedVersionLevel: "+nameNow) {
			return errors.New(out)
		}
		return nil
	})
	u.isAt(c, nameNow)
	c.Matches(c.kafka("features", "upgrade", "--feature", "transaction.version=2"), `^transaction\.version was upgraded to 2\.$`)
	u.works(c)
}

func (u *upgrade) refusesToLower(c *check) {
	down := []string{"downgrade", "--feature", "metadata.version=" + u.from.level}
	for _, args := range [][]string{down, append(down, "--unsafe")} {
		c.Matches(c.kafkaFails("features", args...), `Unsupported metadata\.version downgrade from `+levelNow+` to `+u.from.level)
	}
	u.isAt(c, nameNow)
}

// refusesOld starts the release before on a node's directory: it says why it ends. This
// build goes on from there.
func (u *upgrade) refusesOld(c *check) {
	n := u.Node(2)
	_, err := n.Stop()
	c.NoError(err)
	log := n.LogPath
	n.LogPath = filepath.Join(u.Dir, "refused.log")
	u.uses(n, false)
	c.NoError(n.Start())
	ended := n.AwaitExit()
	n.LogPath = log
	u.uses(n, true)
	c.Matches(fmt.Sprint(ended), regexp.QuoteMeta(u.from.ends))
	c.NoError(u.Start(c.Ctx, n.ID))
	_, err = u.view.AwaitTopic(c.Ctx, u.loaded, []int{1, 2, 3}, cluster.Whole)
	c.NoError(err)
	c.NoError(u.load.GoesOn())
}

func (u *upgrade) readsBack(c *check) {
	ctx, cancel := context.WithTimeout(c.Ctx, propagationMax)
	defer cancel()
	count, err := u.load.ReadBack(ctx)
	c.NoError(err)
	if count < recordsMin {
		c.Failf("%d records were acknowledged", count)
	}
}
