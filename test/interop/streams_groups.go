package interop

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

const (
	// stateRecords are counted before a second instance comes: far more than recoveryLag in each task.
	stateRecords = 4000
	recoveryLag  = 50
)

func installStreamsGroups(ctx context.Context, t *tools) error {
	return errors.Join(installStreams(ctx, t), installToolbox(ctx, t))
}

// application is Instance.java with group.protocol=streams: four tasks without state and four with.
type application struct {
	*ownCluster
	dir, id, from, to string
	box               *toolbox
	instances         map[string]*clientProcess
}

// runStreamsGroups takes an application through its life. Each step needs those before it.
func runStreamsGroups(s *suiteRun) {
	var settings []string
	for setting := range strings.FieldsSeq(`min.session.timeout.ms=6000 session.timeout.ms=6000 min.heartbeat.interval.ms=500
		heartbeat.interval.ms=500 initial.rebalance.delay.ms=500 acceptable.recovery.lag=` + fmt.Sprint(recoveryLag)) {
		settings = append(settings, "group.streams."+setting)
	}
	s.onTarget(func(own *ownCluster) {
		own.withPrograms(func(programs *cluster.Cluster) {
			a := &application{ownCluster: own, dir: programs.Dir, id: own.topic("app"), from: own.topic("from"), to: own.topic("to"),
				instances: map[string]*clientProcess{}}
			defer a.close()
			passed := true
			step := func(name string, do func(*check)) { passed = passed && own.check(name, do) }
			step("an application counts, with internal topics that the broker has made", a.begins)
			step("a second instance warms up, and takes half of the tasks", a.grows)
			step("kafka-configs gives it standbys, which interactive queries know", a.getsStandbys)
			step("kafka-streams-groups lists and describes it, and leaves it alone", a.isDescribed)
			step("an instance is killed, its standbys take over, each record counts once", a.isTakenOver)
			step("a fatal error shuts the application down", a.shutsDown)
			step("kafka-streams-groups resets and deletes offsets", a.isReset)
			step("kafka-streams-groups deletes internal topics and the group", a.isDeleted)
		})
	}, settings...)
}

func (a *application) close() {
	for _, instance := range a.instances {
		instance.kill()
	}
	if a.box != nil {
		a.box.kill()
	}
}

func (a *application) start(c *check, name string) {
	// RocksDB unpacks its library into the temporary directory, and a killed JVM leaves it there.
	args := append(a.tools.streams.Java("256m", a.tools.built.streams), "-Djava.io.tmpdir="+a.dir,
		"Instance", a.broker.addr, a.id, a.from, a.to, filepath.Join(a.dir, name), name)
	instance, err := startClientProcess(c.Ctx, name, line{Args: args}, filepath.Join(a.dir, name+".log"))
	c.NoError(err)
	a.instances[name] = instance
}

// says waits until an instance's status line begins with want, and returns the rest of it.
func (a *application) says(c *check, name, want string) (rest string) {
	c.within(answerLimit, 100*time.Millisecond, func() error {
		answer, err := a.instances[name].ask("")
		c.NoError(err)
		var found bool
		if rest, found = strings.CutPrefix(answer, want); !found {
			return fmt.Errorf("%s says %q, want %q; it has logged last:\n%s", name, answer, want, a.instances[name].logged())
		}
		return nil
	})
	return rest
}

func (a *application) tool(c *check, commandLine string) toolResult {
	return a.box.tool(c, commandLine, "--bootstrap-server", a.broker.addr)
}

func (a *application) group(c *check, args string) toolResult {
	return a.tool(c, "streams-groups --group "+a.id+" "+args)
}

func (a *application) becomes(c *check, state string) {
	c.eventually(func() error {
		if listed := a.tool(c, "streams-groups --list --state "+state).succeeds(); !strings.Contains(listed, a.id) {
			return fmt.Errorf("the group is not %s", state)
		}
		return nil
	})
}

func (a *application) begins(c *check) {
	a.createTopics(c, 4, a.from, a.to)
	a.start(c, "a")
	a.box = startToolbox(c, a.dir)
	c.NoError(a.kcatSend(a.from, byKey(1, stateRecords), "-K:"))
	a.says(c, "a", "RUNNING tasks=8+0 a=8+0")
	c.awaitCommittedRecords(a.to, stateRecords)
	a.tool(c, "topics --describe --topic "+a.id+".*").succeeds(
		`-changelog\s.*PartitionCount: 4.*cleanup.policy=compact`, `-repartition\s.*PartitionCount: 4.*retention.ms=-1`)
}

func (a *application) grows(c *check) {
	a.start(c, "b")
	restored := c.Number(a.says(c, "b", "RUNNING tasks=4+0 a=4+0 b=4+0 restored="))
	if restored > 2*recoveryLag && a.options.kafka == 0 { // Kafka has no warm-ups
		c.Failf("active tasks stood still to restore %d records", restored)
	}
}

func (a *application) getsStandbys(c *check) {
	a.tool(c, "configs --alter --add-config streams.num.standby.replicas=1 --group "+a.id).succeeds()
	a.says(c, "a", "RUNNING tasks=4+2 a=4+2 b=4+2")
	a.says(c, "b", "RUNNING tasks=4+2 a=4+2 b=4+2")
}

func (a *application) isDescribed(c *check) {
	a.becomes(c, "Stable")
	a.tool(c, "streams-groups --list").succeeds("^" + a.id + "$")
	a.tool(c, "groups --list --streams").succeeds(a.id + ` +Streams +streams`)
	a.tool(c, "streams-groups --describe --all-groups").succeeds(a.from+` +3 +\d+`, `-repartition +3 +\d+`)
	a.group(c, "--describe --offsets --verbose").succeeds(a.from + ` +\d +[1-9]\d*00 `)
	a.group(c, "--describe --state --verbose").succeeds(`Stable +\d+ +\d+ +4`)
	a.group(c, "--describe --members --verbose").succeeds(`a-StreamThread-1.* ACTIVE: .* STANDBY: 1:.*TARGET-ACTIVE: `, `b-StreamThread-2`)
	c.Matches(a.group(c, "--describe --topology").All(), "No topology description is stored")
	c.Matches(a.group(c, "--delete").All(), "not EMPTY|not empty")
	c.Matches(a.group(c, "--delete-offsets --input-topic "+a.from).All(), "subscribed")
	c.Matches(a.group(c, "--reset-offsets --to-earliest --all-input-topics --execute").All(), "inactive")
}

func (a *application) isTakenOver(c *check) {
	records := startFeed(func(first, last int) error { return a.kcatSend(a.from, byKey(first, last), "-K:") })
	defer records.stop()
	c.awaitCommittedRecords(a.to, stateRecords+records.later())
	a.instances["a"].kill()
	total, err := records.end()
	c.NoError(err)
	if restored := c.Number(a.says(c, "b", "RUNNING tasks=8+0 b=8+0 restored=")); restored > total+2*recoveryLag &&
		a.options.kafka == 0 {
		c.Failf("%d records were restored, though there were standbys", restored)
	}
	c.NoError(a.kcatSend(a.from, byKey(1, feedSize), "-K:"))
	total += stateRecords + feedSize
	c.awaitCommittedRecords(a.to, total)
	c.NoError(countedOnce(c.readCommitted(a.to, "%k:%s"), total))
}

func (a *application) shutsDown(c *check) {
	c.NoError(a.kcatSend(a.from, "key:fatal\n", "-K:"))
	a.says(c, "b", "ERROR")
	a.becomes(c, "Empty")
}

func (a *application) isReset(c *check) {
	reset := func(how string, offset string) {
		a.group(c, "--reset-offsets --input-topic "+a.from+" "+how).succeeds(a.from + ` +\d +` + offset + `\b`)
	}
	reset("--to-offset 7 --execute", "7")
	reset("--shift-by 2 --execute", "9")
	plan := filepath.Join(a.dir, "offsets.csv")
	c.writeFile(plan, strings.TrimSpace(a.group(c,
		"--reset-offsets --to-current --dry-run --export --input-topic "+a.from).succeeds(",9$")))
	reset("--to-latest --execute", `\d{3,}`)
	for _, how := range []string{"--to-earliest", "--by-duration PT1H", "--to-datetime 2001-01-01T00:00:00.000"} {
		reset(how+" --dry-run", "0")
	}
	reset("--execute --from-file "+plan, "9")
	a.group(c, "--delete-offsets --input-topic "+a.from+":0").succeeds(a.from + ` +0 +Successful`)
	c.Lacks(a.group(c, "--delete-offsets --all-input-topics").succeeds(a.from+` +3 +Successful`), a.from+` +0 `)
}

func (a *application) isDeleted(c *check) {
	gone := func(topic string) {
		c.eventually(func() error {
			if strings.Contains(a.tool(c, "topics --list").succeeds(a.from), topic) {
				return fmt.Errorf("%s is still there", topic)
			}
			return nil
		})
	}
	changelog := regexp.MustCompile(`\S+-changelog`).FindString(a.tool(c, "topics --list").succeeds("-changelog"))
	a.group(c, "--reset-offsets --to-earliest --execute --input-topic "+a.from+" --delete-internal-topic "+changelog).succeeds()
	gone(changelog)
	a.group(c, "--delete --delete-all-internal-topics").succeeds("was successful")
	gone(a.id)
	c.Lacks(a.tool(c, "streams-groups --list").succeeds(), a.id)
}
