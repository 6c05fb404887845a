package streams

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

const (
	// stateRecords are counted before a second instance comes: far more than recoveryLag in each task.
	stateRecords = 4000
	recoveryLag  = 50
)

// InstallGroups installs Kafka Streams and the tools that RunGroups uses.
func InstallGroups(ctx context.Context, t *toolchain.Tools) error {
	return errors.Join(toolchain.InstallStreams(ctx, t), toolchain.InstallToolbox(ctx, t))
}

// application is Instance.java with group.protocol=streams: four tasks without state and four with.
type application struct {
	*harness.OwnCluster
	dir, id, from, to string
	box               *harness.Toolbox
	instances         map[string]*clientproc.Process
}

// RunGroups takes an application through its life. Each step needs those before it.
func RunGroups(s *harness.Suite) {
	var settings []string
	for setting := range strings.FieldsSeq(`min.session.timeout.ms=6000 session.timeout.ms=6000 min.heartbeat.interval.ms=500
		heartbeat.interval.ms=500 initial.rebalance.delay.ms=500 acceptable.recovery.lag=` + fmt.Sprint(recoveryLag)) {
		settings = append(settings, "group.streams."+setting)
	}
	s.OnTarget(func(own *harness.OwnCluster) {
		own.WithPrograms(func(programs *cluster.Cluster) {
			a := &application{OwnCluster: own, dir: programs.Dir, id: own.Topic("app"), from: own.Topic("from"), to: own.Topic("to"),
				instances: map[string]*clientproc.Process{}}
			defer a.close()
			passed := true
			step := func(name string, do func(*harness.Check)) { passed = passed && own.Check(name, do) }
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
		instance.Kill()
	}
	if a.box != nil {
		a.box.Kill()
	}
}

func (a *application) start(c *harness.Check, name string) {
	// RocksDB unpacks its library into the temporary directory, and a killed JVM leaves it there.
	args := append(a.Tools.Streams.Java("256m", a.Tools.Built.Streams), "-Djava.io.tmpdir="+a.dir,
		"Instance", a.Broker.Addr, a.id, a.from, a.to, filepath.Join(a.dir, name), name)
	instance, err := clientproc.Start(c.Ctx, name, command.Line{Args: args}, filepath.Join(a.dir, name+".log"))
	c.NoError(err)
	a.instances[name] = instance
}

// says waits until an instance's status line begins with want, and returns the rest of it.
func (a *application) says(c *harness.Check, name, want string) (rest string) {
	c.Within(clientproc.AnswerTimeout, 100*time.Millisecond, func() error {
		answer, err := a.instances[name].Ask("")
		c.NoError(err)
		var found bool
		if rest, found = strings.CutPrefix(answer, want); !found {
			return fmt.Errorf("%s says %q, want %q; it has logged last:\n%s", name, answer, want, a.instances[name].LogTail())
		}
		return nil
	})
	return rest
}

func (a *application) tool(c *harness.Check, commandLine string) harness.ToolResult {
	return a.box.Tool(c, commandLine, "--bootstrap-server", a.Broker.Addr)
}

func (a *application) group(c *harness.Check, args string) harness.ToolResult {
	return a.tool(c, "streams-groups --group "+a.id+" "+args)
}

func (a *application) becomes(c *harness.Check, state string) {
	c.Eventually(func() error {
		if listed := a.tool(c, "streams-groups --list --state "+state).Succeeds(); !strings.Contains(listed, a.id) {
			return fmt.Errorf("the group is not %s", state)
		}
		return nil
	})
}

func (a *application) begins(c *harness.Check) {
	a.CreateTopics(c, 4, a.from, a.to)
	a.start(c, "a")
	a.box = harness.StartToolbox(c, a.dir)
	c.NoError(a.KcatSend(a.from, byKey(1, stateRecords), "-K:"))
	a.says(c, "a", "RUNNING tasks=8+0 a=8+0")
	c.AwaitCommittedRecords(a.to, stateRecords)
	a.tool(c, "topics --describe --topic "+a.id+".*").Succeeds(
		`-changelog\s.*PartitionCount: 4.*cleanup.policy=compact`, `-repartition\s.*PartitionCount: 4.*retention.ms=-1`)
}

func (a *application) grows(c *harness.Check) {
	a.start(c, "b")
	restored := c.Number(a.says(c, "b", "RUNNING tasks=4+0 a=4+0 b=4+0 restored="))
	if restored > 2*recoveryLag && a.Options.Kafka == 0 { // Kafka has no warm-ups
		c.Failf("active tasks stood still to restore %d records", restored)
	}
}

func (a *application) getsStandbys(c *harness.Check) {
	a.tool(c, "configs --alter --add-config streams.num.standby.replicas=1 --group "+a.id).Succeeds()
	a.says(c, "a", "RUNNING tasks=4+2 a=4+2 b=4+2")
	a.says(c, "b", "RUNNING tasks=4+2 a=4+2 b=4+2")
}

func (a *application) isDescribed(c *harness.Check) {
	a.becomes(c, "Stable")
	a.tool(c, "streams-groups --list").Succeeds("^" + a.id + "$")
	a.tool(c, "groups --list --streams").Succeeds(a.id + ` +Streams +streams`)
	a.tool(c, "streams-groups --describe --all-groups").Succeeds(a.from+` +3 +\d+`, `-repartition +3 +\d+`)
	a.group(c, "--describe --offsets --verbose").Succeeds(a.from + ` +\d +[1-9]\d*00 `)
	a.group(c, "--describe --state --verbose").Succeeds(`Stable +\d+ +\d+ +4`)
	a.group(c, "--describe --members --verbose").Succeeds(`a-StreamThread-1.* ACTIVE: .* STANDBY: 1:.*TARGET-ACTIVE: `, `b-StreamThread-2`)
	c.Matches(a.group(c, "--describe --topology").All(), "No topology description is stored")
	c.Matches(a.group(c, "--delete").All(), "not EMPTY|not empty")
	c.Matches(a.group(c, "--delete-offsets --input-topic "+a.from).All(), "subscribed")
	c.Matches(a.group(c, "--reset-offsets --to-earliest --all-input-topics --execute").All(), "inactive")
}

func (a *application) isTakenOver(c *harness.Check) {
	records := workload.StartFeed(func(first, last int) error { return a.KcatSend(a.from, byKey(first, last), "-K:") })
	defer records.Stop()
	c.AwaitCommittedRecords(a.to, stateRecords+records.FutureCount())
	a.instances["a"].Kill()
	total, err := records.Finish()
	c.NoError(err)
	if restored := c.Number(a.says(c, "b", "RUNNING tasks=8+0 b=8+0 restored=")); restored > total+2*recoveryLag &&
		a.Options.Kafka == 0 {
		c.Failf("%d records were restored, though there were standbys", restored)
	}
	c.NoError(a.KcatSend(a.from, byKey(1, workload.FeedSize), "-K:"))
	total += stateRecords + workload.FeedSize
	c.AwaitCommittedRecords(a.to, total)
	c.NoError(workload.CountedOnce(c.ReadCommitted(a.to, "%k:%s"), total))
}

func (a *application) shutsDown(c *harness.Check) {
	c.NoError(a.KcatSend(a.from, "key:fatal\n", "-K:"))
	a.says(c, "b", "ERROR")
	a.becomes(c, "Empty")
}

func (a *application) isReset(c *harness.Check) {
	reset := func(how string, offset string) {
		a.group(c, "--reset-offsets --input-topic "+a.from+" "+how).Succeeds(a.from + ` +\d +` + offset + `\b`)
	}
	reset("--to-offset 7 --execute", "7")
	reset("--shift-by 2 --execute", "9")
	plan := filepath.Join(a.dir, "offsets.csv")
	c.WriteFile(plan, strings.TrimSpace(a.group(c,
		"--reset-offsets --to-current --dry-run --export --input-topic "+a.from).Succeeds(",9$")))
	reset("--to-latest --execute", `\d{3,}`)
	for _, how := range []string{"--to-earliest", "--by-duration PT1H", "--to-datetime 2001-01-01T00:00:00.000"} {
		reset(how+" --dry-run", "0")
	}
	reset("--execute --from-file "+plan, "9")
	a.group(c, "--delete-offsets --input-topic "+a.from+":0").Succeeds(a.from + ` +0 +Successful`)
	c.Lacks(a.group(c, "--delete-offsets --all-input-topics").Succeeds(a.from+` +3 +Successful`), a.from+` +0 `)
}

func (a *application) isDeleted(c *harness.Check) {
	gone := func(topic string) {
		c.Eventually(func() error {
			if strings.Contains(a.tool(c, "topics --list").Succeeds(a.from), topic) {
				return fmt.Errorf("%s is still there", topic)
			}
			return nil
		})
	}
	changelog := regexp.MustCompile(`\S+-changelog`).FindString(a.tool(c, "topics --list").Succeeds("-changelog"))
	a.group(c, "--reset-offsets --to-earliest --execute --input-topic "+a.from+" --delete-internal-topic "+changelog).Succeeds()
	gone(changelog)
	a.group(c, "--delete --delete-all-internal-topics").Succeeds("was successful")
	gone(a.id)
	c.Lacks(a.tool(c, "streams-groups --list").Succeeds(), a.id)
}
