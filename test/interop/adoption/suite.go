package adoption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// Install installs the releases of Kafka that are adopted, and builds the clients that run meanwhile.
func Install(ctx context.Context, t *toolchain.Tools) (err error) {
	if err := sites.Kafka39().Install(ctx, t); err != nil {
		return err
	}
	if t.Built.Runner, err = t.Kafka.Compile(ctx, t.Place, filepath.Join(t.Sources, "runners", "java"), "runner-classes"); err != nil {
		return err
	}
	t.Built.RunnerGolang, err = t.BuildGo(ctx, "runners")
	return err
}

// stopOrder is how Kafka is stopped.
type stopOrder string

const (
	atOnce stopOrder = "at once"
	// atOnceUncontrolled leaves the ISRs whole, with replicas that end at different offsets.
	atOnceUncontrolled stopOrder = "at once, without controlled shutdown"
	// oneByOne leaves each node with another end of KRaft's log. A transaction commits while the first node is down.
	oneByOne stopOrder = "one by one"
)

// adoptionRun is one adoption: what is done, and what was seen.
type adoptionRun struct {
	number int
	stop   stopOrder
	// kills has adopt killed again and again, and the nodes during their first start.
	kills bool
	// final ends with --finish. Other runs end with --undo, and the next begins with the Kafka that has started again.
	final bool

	before     clusterState
	producerID int64            // the highest that Kafka has given out
	files      map[int][]string // the checksums of Kafka's files, by node
	atStop     []runnerEvents   // by runner
	held       []*kgo.Client

	missing, forced    int // markers of acknowledged commits: the runners', and the checks' own
	repeats, recovered int
	written            int // markers that the first start has logged
	passed             bool
}

// adoption is one cluster of Kafka that chronik takes over, and gives back. Of the two sites it uses only Chronik, whose addresses and
// clients serve for both.
type adoption struct {
	sites.Pair
	release   string // empty for the newest
	dedicated bool   // Kafka has a dedicated controller
	runs      []*adoptionRun

	controllerAddr string
	markersLogged  int // by all runs so far
	jvms           map[int]*cluster.Node
	runners        []*runnerProcess
	run            *adoptionRun
}

// adoptions returns the clusters and their runs.
func adoptions(ci bool) []*adoption {
	if ci {
		// A controlled shutdown of all combined nodes can lose its quorum, and then takes five minutes.
		return []*adoption{{runs: []*adoptionRun{{number: 1, stop: oneByOne, kills: true}}},
			{release: toolchain.Kafka39, runs: []*adoptionRun{{number: 2, stop: atOnceUncontrolled, final: true}}}}
	}
	all := []*adoption{{}, {release: toolchain.Kafka39}, {dedicated: true}, {release: toolchain.Kafka39, dedicated: true}}
	number := 0
	for i, count := range []int{7, 7, 3, 3} {
		for j := range count {
			number++
			all[i].runs = append(all[i].runs, &adoptionRun{number: number, stop: []stopOrder{atOnce, oneByOne, atOnceUncontrolled}[j%3],
				kills: number%2 == 0, final: j == count-1 && i%3 != 0})
		}
	}
	return all
}

// Run stops Kafka under running clients, adopts its directories, and checks that the clients go on.
func Run(s *harness.Suite) {
	all, together := adoptions(s.Options.CI), harness.SuitesAtOnce
	if s.Options.CI { // other suites run beside this one
		together = 1
	}
	harness.ForEachLimited(together, all, func(_ int, a *adoption) {
		a.Pair = newSites(s)
		a.RunSteps(a.steps())
	})
	var passed, withMissing, withForced, withWritten, repeats, recovered int
	for _, a := range all {
		for _, run := range a.runs {
			if run.passed {
				passed, withMissing, withForced = passed+1, withMissing+min(run.missing, 1), withForced+min(run.forced, 1)
				withWritten, repeats, recovered = withWritten+min(run.written, 1), repeats+run.repeats, recovered+run.recovered
			}
		}
	}
	figuref(s, "%d runs; Kafka left an acknowledged commit without a marker by chance in %d, and by design in %d", passed, withMissing, withForced)
	figuref(s, "in %d the first start wrote markers that Kafka had logged as written; the others' were left to the coordinators", withWritten)
	figuref(s, "clients recovered from %d errors, and read %d records again whose offsets they had not committed", recovered, repeats)
	if !s.Options.CI {
		measuresAdoption(s, refusesZooKeeper(s))
	}
}

// newSites returns sites with a copy of the suite, so that they can run beside others.
func newSites(s *harness.Suite) sites.Pair { return sites.Pair{Suite: s.Clone()} }

// figuref prints a measurement among the checks' lines.
func figuref(s *harness.Suite, format string, args ...any) {
	fmt.Printf("     %-13s %s\n", s.Name, fmt.Sprintf(format, args...))
}

func (a *adoption) steps() []sites.Step {
	title := "Kafka " + cmp.Or(a.release, "4.4")
	if a.dedicated {
		title += " with a dedicated controller"
	}
	steps := []sites.Step{{Name: title + " starts, and is refused while it runs", Run: func(c *harness.Check) {
		a.run = a.runs[0]
		a.formatKafka(c)
		a.startKafka(c)
		a.populate(c)
		a.refusesRunning(c)
	}}}
	for i, run := range a.runs {
		add := func(name string, take func(*harness.Check)) {
			steps = append(steps, sites.Step{Name: fmt.Sprintf("run %d: %s", run.number, name), Run: take})
		}
		add("clients run on "+title, a.startLoad)
		add("Kafka stops "+string(run.stop), a.stopUnderLoad)
		if i == 0 {
			add("a node says what to run, and --dry-run changes nothing", a.changesNothing)
		}
		if run.kills {
			add("adopt and the first start survive kill -9", a.adoptsWithKills)
		} else {
			add("adopt, and the first start", a.adopts)
		}
		add("ids, settings, ACLs, quotas, users and offsets are kept", a.keepsState)
		add("the clients go on; nothing is lost, doubled or torn", a.goesOn)
		if run.final {
			add("--finish", a.finishes)
			return steps
		}
		add("--undo, and Kafka serves what it had", func(c *harness.Check) { a.goesBack(c, a.runs[min(i+1, len(a.runs)-1)]) })
	}
	return append(steps, sites.Step{Name: title + " is refused after kill -9", Run: a.refusesKilled})
}

// groupProtocol returns the protocol of a library's reader. Only Java speaks KIP-848 as 3.9 has it, in early access.
func (a *adoption) groupProtocol(library string) string {
	if a.release == toolchain.Kafka39 && library != "java" {
		return "classic"
	}
	return "consumer"
}

// heldTopic has one replica of each partition, so that a node that is down cannot get a marker.
func (a *adoption) heldTopic() string { return fmt.Sprint("held-", a.run.number) }

// startLoad starts the runners, and opens three transactions of the checks' own, with the numbers 1 to 3.
func (a *adoption) startLoad(c *harness.Check) {
	a.startRunners(c)
	_, err := a.Chronik.Admin.CreateTopic(c.Ctx, workload.Partitions, 1,
		map[string]*string{"min.insync.replicas": new("1")}, a.heldTopic())
	c.NoError(err)
	for n := 1; n <= 3; n++ {
		client := a.NewClient(c, a.Chronik, kgo.TransactionalID(fmt.Sprint(a.heldTopic(), "-", n)), kgo.TransactionTimeout(15*time.Minute),
			kgo.AlwaysRetryEOF(), kgo.RequestRetries(1<<20), kgo.RetryTimeout(harness.SettleTimeout))
		a.run.held = append(a.run.held, client)
		a.hold(c, client, n)
	}
	groups, err := a.Chronik.Admin.DescribeConsumerGroups(c.Ctx, a.runners[0].name+"-read")
	c.NoError(errors.Join(err, groups.Error()))
	a.run.producerID = a.newProducerID(c)
	c.Await(func() (err error) { a.run.before, err = a.state(c.Ctx); return err })
}

// hold begins a transaction that writes a number to all partitions.
func (a *adoption) hold(c *harness.Check, client *kgo.Client, number int) {
	c.NoError(client.BeginTransaction())
	for p := range workload.Partitions {
		sites.WriteNumbers(c, client, workload.Write{Topic: a.heldTopic(), Partition: p, First: number, Last: number}, time.Time{})
	}
}

// stopUnderLoad commits transaction 1, aborts 2, and leaves 3 open.
func (a *adoption) stopUnderLoad(c *harness.Check) {
	brokers := a.Chronik.IDs()
	if a.run.stop == oneByOne {
		a.stopKafka(c, brokers[0])
	}
	c.NoError(a.run.held[0].EndTransaction(c.Ctx, kgo.TryCommit))
	c.NoError(a.run.held[1].EndTransaction(c.Ctx, kgo.TryAbort))
	if a.run.stop == oneByOne {
		a.stopKafka(c, brokers[1])
		a.stopKafka(c, brokers[2])
	} else {
		a.stopKafka(c, brokers...)
	}
	if a.dedicated {
		a.stopKafka(c, dedicatedID)
	}
	a.run.files = map[int][]string{}
	for _, id := range a.kafkaIDs() {
		a.run.files[id] = checksums(c, a.home(id))
	}
	for _, r := range a.runners {
		var seen runnerEvents
		c.NoError(r.look(c, func(e *runnerEvents) error {
			seen = runnerEvents{acked: e.acked, outcomes: slices.Clone(e.outcomes)}
			return nil
		}))
		a.run.atStop = append(a.run.atStop, seen)
		a.run.missing += a.missingMarkers(c, r.name+"-txn", func(n int) bool {
			return n <= len(seen.outcomes) && seen.outcomes[n-1] == workload.Committed
		})
	}
	a.run.forced = a.missingMarkers(c, a.heldTopic(), func(n int) bool { return n == 1 })
	c.NoError(harness.ErrorUnless(a.run.forced > 0 || a.run.stop != oneByOne, "the node that was down has the marker"))
	if a.run.stop != oneByOne {
		a.run.missing, a.run.forced = a.run.missing+a.run.forced, 0
	}
}

// goesOn also has chronik compact and trim the logs whose files Kafka still owns.
func (a *adoption) goesOn(c *harness.Check) {
	a.awaitProgress(c, a.runners...)
	c.NoError(a.run.held[2].EndTransaction(c.Ctx, kgo.TryCommit))
	// If the first transaction had no marker, this abort would take it along.
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		a.hold(c, a.run.held[i], 4+i)
		c.NoError(a.run.held[i].EndTransaction(c.Ctx, end))
	}
	c.Await(func() error {
		read, err := committedNumbers(a.Chronik, c.Ctx, a.heldTopic())
		got := fmt.Sprint(read[a.heldTopic()])
		return errors.Join(err, harness.ErrorUnless(got == "[[1 3 5] [1 3 5] [1 3 5]]", "%s has %s", a.heldTopic(), got))
	})
	for _, client := range a.run.held {
		client.Close()
	}
	a.compacts(c)
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: cutTopic, At: 50})
	deleted, err := a.Chronik.Admin.DeleteRecords(c.Ctx, offsets)
	c.NoError(errors.Join(err, deleted.Error()))
	groups, err := a.Chronik.Admin.DescribeConsumerGroups(c.Ctx, a.runners[0].name+"-read")
	c.NoError(errors.Join(err, groups.Error()))
	a.drainRunners(c)
	for _, r := range a.runners {
		for _, topic := range r.topics() {
			c.Await(func() error { return a.replicasAgree(c.Ctx, topic) })
		}
	}
	logged := 0
	for _, n := range a.Chronik.Nodes {
		logged += strings.Count(c.ReadLog(n), "Wrote a transaction marker that Kafka had skipped")
	}
	a.run.written, a.markersLogged, a.run.passed = logged-a.markersLogged, logged, true
}

// goesBack returns the directories to Kafka, starts it with the settings of the next run, and deletes this run's topics.
func (a *adoption) goesBack(c *harness.Check, next *adoptionRun) {
	a.stopChronik(c)
	c.Matches(c.Fails(a.adoptLine(1, "--undo")), discardFlag)
	for _, id := range a.Chronik.IDs() {
		c.Exec(a.adoptLine(id, "--undo", discardFlag))
	}
	a.filesUnchanged(c, a.kafkaIDs()...)
	run, topics := a.run, []string{a.heldTopic()}
	a.run = next
	a.startKafka(c)
	a.awaitState(c, run.before)
	for i, r := range a.runners {
		topics = append(topics, r.topics()...)
		c.Await(func() error { return a.hasAcknowledged(c.Ctx, r.name, run.atStop[i]) })
	}
	deleted, err := a.Chronik.Admin.DeleteTopics(c.Ctx, topics...)
	c.NoError(errors.Join(err, deleted.Error()))
}

// hasAcknowledged checks that the logs have the records that a runner was told of. It leaves their markers to Kafka.
func (a *adoption) hasAcknowledged(ctx context.Context, name string, seen runnerEvents) error {
	plain, err := a.Chronik.Logs(ctx, name+"-plain")
	transactional, other := a.Chronik.Logs(ctx, name+"-txn")
	if err := errors.Join(err, other); err != nil {
		return err
	}
	var lost []string
	for p := range workload.Partitions {
		has := numbersIn(plain[p].Records)
		for n := seen.acked[p]; n > 0; n -= workload.Partitions {
			if !slices.Contains(has, n) {
				lost = append(lost, fmt.Sprintf("%d of %s-plain", n, name))
			}
		}
		has = numbersIn(transactional[p].Records)
		for i, outcome := range seen.outcomes {
			if outcome == workload.Committed && !slices.Contains(has, i+1) {
				lost = append(lost, fmt.Sprintf("%d of %s-txn-%d", i+1, name, p))
			}
		}
	}
	return harness.ErrorUnless(len(lost) == 0, "lost: %s", strings.Join(lost, ", "))
}
