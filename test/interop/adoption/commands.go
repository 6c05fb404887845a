package adoption

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// discardFlag lets --undo give up what was written to chronik.
const discardFlag = "--discard-writes"

// adoptLine returns the command for a node's machine.
func (a *adoption) adoptLine(id int, flags ...string) command.Line {
	return adoptLine(a.server(), a.file(id), flags...)
}

func adoptLine(server, file string, flags ...string) command.Line {
	args := append([]string{server, "adopt", "--config", file}, flags...)
	return command.Line{Name: "chronik-server " + strings.Join(args[1:], " "), Args: args, Limit: harness.SettleTimeout}
}

func (a *adoption) server() string { return a.Options.Server }

func (a *adoption) filesUnchanged(c *harness.Check, ids ...int) {
	for _, id := range ids {
		c.NoError(sites.FirstDifference("file", checksums(c, a.home(id)), a.run.files[id]))
	}
}

// makeVoters follows the guide for a cluster with dedicated controllers: the brokers' files name the brokers as voters. It
// returns the flags of adopt for a node.
func (a *adoption) makeVoters(c *harness.Check) func(id int) []string {
	a.configure(c, true)
	return func(id int) []string {
		// The controller's copy is optional.
		if a.dedicated && id == 1 && a.run.number%2 == 1 {
			return []string{"--metadata", a.home(dedicatedID)}
		}
		return nil
	}
}

func (a *adoption) changesNothing(c *harness.Check) {
	if a.dedicated {
		c.Matches(c.Fails(a.adoptLine(dedicatedID)), "dedicated controller")
		refused(c, a.file(1), "controller.quorum.voters=")
	}
	flags := a.makeVoters(c)
	c.Matches(c.Fails(command.Line{Args: []string{a.server(), "--config", a.file(1)}}), "chronik-server adopt")
	for _, id := range a.Chronik.IDs() {
		c.Exec(a.adoptLine(id, append(flags(id), "--dry-run")...))
	}
	a.filesUnchanged(c, a.kafkaIDs()...)
}

func (a *adoption) adopts(c *harness.Check) {
	flags := a.makeVoters(c)
	for _, id := range a.Chronik.IDs() {
		c.Exec(a.adoptLine(id, flags(id)...))
	}
	if !a.Options.CI && a.run == a.runs[0] {
		a.kafkaFails(c)
	}
	a.startChronik(c)
}

// KafkaFails starts Kafka by mistake, on directories that are adopted.
func (a *adoption) kafkaFails(c *harness.Check) {
	before := checksums(c, a.home(3))
	c.Fails(command.Line{Name: "Kafka", Args: a.kafkaCommand(3), Limit: harness.SettleTimeout})
	format := a.jars().Format(adoptedClusterID, a.file(3))
	format.Limit = harness.SettleTimeout
	c.AnyCode(format)
	c.NoError(sites.FirstDifference("file", checksums(c, a.home(3)), before))
}

// startChronik starts the nodes that do not run, in any order.
func (a *adoption) startChronik(c *harness.Check) {
	for _, i := range rand.Perm(len(a.Chronik.Nodes)) {
		if !a.Chronik.Nodes[i].Running() {
			c.NoError(a.Chronik.Nodes[i].Start())
		}
	}
	a.reconnect(c)
}

func (a *adoption) stopChronik(c *harness.Check) {
	for _, n := range a.Chronik.Nodes {
		c.NoError(n.Interrupt())
	}
	for _, n := range a.Chronik.Nodes {
		c.NoError(n.AwaitExit())
	}
}

func (a *adoption) adoptsWithKills(c *harness.Check) {
	flags, commands, starts := a.makeVoters(c), 0, 0
	for _, id := range a.Chronik.IDs() {
		adopt := a.adoptLine(id, flags(id)...)
		commands += a.killUntilDone(c, adopt) + a.killUntilDone(c, a.adoptLine(id, "--undo"))
		a.filesUnchanged(c, id)
		commands += a.killUntilDone(c, adopt)
	}
	// The nodes live longer each time, until they have served.
	for life, served := 20*time.Millisecond, false; !served; life += life / 2 {
		c.NoError(harness.ErrorUnless(life < harness.SettleTimeout, "the nodes do not serve"))
		for _, n := range a.Chronik.Nodes {
			if !n.Running() {
				c.NoError(n.Start())
			}
		}
		time.Sleep(life)
		served = a.serves(c)
		for _, i := range rand.Perm(len(a.Chronik.Nodes))[rand.IntN(len(a.Chronik.Nodes)):] {
			c.NoError(a.Chronik.Nodes[i].Kill())
			starts++
		}
	}
	figuref(a.Suite, "run %d: %d commands and %d nodes were killed", a.run.number, commands, starts)
	a.startChronik(c)
}

// serves reports whether a node answers with the cluster's brokers at once.
func (a *adoption) serves(c *harness.Check) bool {
	ctx, cancel := context.WithTimeout(c.Ctx, 20*time.Millisecond)
	defer cancel()
	brokers, _ := cluster.Brokers(ctx, a.Chronik.Bootstrap()) // 0 after an error
	return brokers == len(a.Chronik.Nodes)
}

// killUntilDone runs a command again and again, and kills it later each time, until it has succeeded. It returns the number of kills.
func (a *adoption) killUntilDone(c *harness.Check, command command.Line) (kills int) {
	for life := 10 * time.Millisecond; ; life += rand.N(life) {
		c.NoError(harness.ErrorUnless(life < harness.SettleTimeout, "%s does not end", command.Name))
		process, err := nodes.Program{Name: command.Name, Args: command.Args, Log: filepath.Join(a.Chronik.Dir, "adopt.log")}.Start()
		c.NoError(err)
		select {
		case <-process.Ended():
		case <-time.After(life):
			_ = process.Kill() // it may just have ended
		}
		if process.State().Exited() {
			c.NoError(harness.ErrorUnless(process.State().Success(), "%s, after %d kills: %s", command.Name, kills, process.Last(20)))
			return kills
		}
		kills++
	}
}

// finishes deletes Kafka's files, and checks that chronik has lost nothing by that.
func (a *adoption) finishes(c *harness.Check) {
	var topics []string
	for _, r := range a.runners {
		topics = append(topics, r.topics()...)
	}
	before, err := committedNumbers(a.Chronik, c.Ctx, topics...)
	c.NoError(err)
	for _, id := range a.Chronik.IDs() {
		c.Exec(a.adoptLine(id, "--finish"))
	}
	a.stopChronik(c)
	left, err := filepath.Glob(filepath.Join(a.Chronik.Dir, "*", "*", ".kafka"))
	c.NoError(errors.Join(err, harness.ErrorUnless(len(left) == 0, "Kafka's files are still in %v", left)))
	c.Fails(a.adoptLine(1, "--undo", discardFlag))
	a.startChronik(c)
	c.Await(func() error {
		after, err := committedNumbers(a.Chronik, c.Ctx, topics...)
		return errors.Join(err, harness.ErrorUnless(fmt.Sprint(after) == fmt.Sprint(before), "the records differ"))
	})
}

// refused checks that adopt and its dry run fail, with all patterns in their output.
func refused(c *harness.Check, file string, patterns ...string) {
	for _, flags := range [][]string{{"--dry-run"}, nil} {
		c.Matches(c.Fails(adoptLine(c.ServerPath(), file, flags...)), patterns...)
	}
}

func (a *adoption) refusesRunning(c *harness.Check) {
	refused(c, a.file(1), `in use`)
}

func (a *adoption) refusesKilled(c *harness.Check) {
	a.killKafka()
	a.makeVoters(c)
	a.run.files[1] = checksums(c, a.home(1))
	refused(c, a.file(1), `(?i)clean`)
	a.filesUnchanged(c, 1)
}

// refusesZooKeeper offers the directory of a Kafka with ZooKeeper, which has records of format v1. It returns their segment.
func refusesZooKeeper(s *harness.Suite) (segment string) {
	m := newSites(s)
	m.RunSteps([]sites.Step{{Name: "Kafka with ZooKeeper and records of format v1 is refused", Run: func(c *harness.Check) {
		var err error
		m.Programs, err = cluster.Bare()
		c.NoError(err)
		m.CloseLater(m.Programs)
		m.StartKafka(c, sites.Kafka39(), 1)
		m.Kafka.CreateTopic(c, "old", 1, "message.format.version=0.10.2")
		sites.WriteNumbers(c, m.NewClient(c, m.Kafka.Site, kgo.DisableIdempotentWrite()),
			workload.Write{Topic: "old", Partition: 0, First: 1, Last: 10}, time.Time{})
		c.NoError(m.Kafka.Nodes[0].Interrupt())
		c.Matches(fmt.Sprint(m.Kafka.Nodes[0].AwaitExit()), "exit status 130") // a JVM's after its shutdown hooks
		home := filepath.Join(m.Kafka.Dir, harness.NodeName(1))
		before := checksums(c, home)
		refused(c, home+".properties", "ZooKeeper", "chronik mirror")
		c.NoError(sites.FirstDifference("file", checksums(c, home), before))
		segment = c.ReadFile(filepath.Join(home, "old-0", firstSegment))
	}}})
	return segment
}

const firstSegment = "00000000000000000000.log"

// refusesOldFormat puts a segment of format v1 into a stopped Kafka's partition, as a migration from ZooKeeper leaves it.
func (a *adoption) refusesOldFormat(c *harness.Check, partition, segment string) {
	path := filepath.Join(a.home(1), "a", partition, firstSegment)
	original := c.ReadFile(path)
	c.WriteFile(path, segment)
	refused(c, a.file(1), "v1", "chronik mirror")
	c.WriteFile(path, original)
}
