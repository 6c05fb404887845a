package interop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/nodes/cluster"
)

// differential sends the same requests to Apache Kafka and to chronik, and compares the
// answers field by field. Scenarios run beside each other: each has names of its own.
type differential struct {
	pairing
	kafka, chronik *peer     // of which each scenario has connections of its own
	loginAddrs     [2]string // where users log in, in the same order
	mu             struct {
		sync.Mutex
		expected []*expected
		found    map[string]*finding // by what differs
		requests int
	}
}

// besides is how many scenarios run at the same time: Kafka's controller takes its time.
const besides = 8

// finding is a difference that nobody expects.
type finding struct {
	differs
	first string // where it was seen first
	count int
}

// pairing is how both brokers are set up, and what they are compared in.
type pairing struct {
	scenarios string // a directory of the checkout
	page      string // the file that lists what differs
	start     func(context.Context, *suiteRun, []theme) ([]*cluster.Cluster, error)
	everyAPI  string // the user that has to send every API; empty: who needs no login
}

func runDifferential(s *suiteRun) {
	pairing{scenarios: "test/interop/differential", page: conformancePage, start: startOpen}.run(s)
}

func (p pairing) run(s *suiteRun) {
	d := &differential{pairing: p}
	var themes []theme
	s.check("scenarios and differences can be read", func(c *check) {
		var err error
		d.mu.expected, err = readExpected(filepath.Join(c.tools.checkout(), p.page))
		c.NoError(err)
		themes, err = readThemes(filepath.Join(c.tools.checkout(), p.scenarios))
		c.NoError(err)
	})
	if themes == nil {
		return
	}
	var nodes []*cluster.Cluster
	s.check("Apache Kafka and chronik start", func(c *check) {
		var err error
		nodes, err = p.start(c.Ctx, c.suiteRun, themes)
		c.NoError(err)
		d.kafka, err = openPeer(nodes[0].Nodes[0].Addr)
		c.NoError(err)
		d.chronik, err = openPeer(nodes[1].Nodes[0].Addr)
		c.NoError(err)
		d.loginAddrs = [2]string{nodes[0].Nodes[0].SecureAddr, nodes[1].Nodes[0].SecureAddr}
		c.NoError(errors.Join(d.kafka.awaitCoordinator(), d.chronik.awaitCoordinator()))
		c.NoError(errors.Join(d.kafka.awaitShareGroups(), d.chronik.awaitShareGroups()))
		c.NoError(errors.Join(d.kafka.makeACLs(rightsOfUsers(themes)), d.chronik.makeACLs(rightsOfUsers(themes))))
	})
	for _, n := range nodes {
		defer n.Close(s.broker.options.keep)
	}
	if d.chronik == nil {
		return
	}
	defer d.kafka.close()
	defer d.chronik.close()
	suite := s.on(nodes[1])
	for _, t := range themes {
		suite.check(t.name, func(c *check) { d.theme(c, t) })
	}
	suite.check("every API that both serve has a scenario", func(c *check) { d.lacksNone(c, themes) })
	suite.check("what is listed as different still is", func(c *check) {
		gone := slices.DeleteFunc(slices.Clone(d.mu.expected), func(e *expected) bool { return e.seen })
		for _, e := range gone {
			c.Note(e.row)
		}
		if len(gone) > 0 {
			c.Failf("no longer occurs, and is to be taken out of %s:", p.page)
		}
	})
}

// startOpen starts one node of Kafka's and one of chronik's, where everybody may do everything.
func startOpen(ctx context.Context, s *suiteRun, _ []theme) ([]*cluster.Cluster, error) {
	kafka, err := cluster.OneKafka(ctx, s.tools.kafka, slices.Concat(settingsOfBoth, settingsOfKafka)...)
	if err != nil {
		return nil, err
	}
	chronik, err := cluster.OneChronik(s.broker.options.server, settingsOfBoth...)
	if err != nil {
		return nil, errors.Join(err, kafka.Close(false))
	}
	both := []*cluster.Cluster{kafka, chronik}
	return both, errors.Join(kafka.Start(ctx, 1), chronik.Start(ctx, 1))
}

var (
	// settingsOfBoth have them wait for no further members of a group, and assign at once.
	settingsOfBoth = []string{
		"group.initial.rebalance.delay.ms=0", "group.streams.initial.rebalance.delay.ms=0",
		"group.consumer.assignment.interval.ms=0", "group.share.assignment.interval.ms=0", "group.streams.assignment.interval.ms=0",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
	}
	// settingsOfKafka let it run alone, keep old records while we look, and assign before it answers.
	settingsOfKafka = []string{
		"offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1", "log.initial.task.delay.ms=3600000",
		"group.consumer.assignor.offload.enable=false", "group.share.assignor.offload.enable=false", "group.streams.assignor.offload.enable=false",
	}
)

// theme runs the scenarios of a file, and fails for each difference that is new.
func (d *differential) theme(c *check, t theme) {
	d.mu.found, d.mu.requests = map[string]*finding{}, 0
	var running errgroup.Group
	running.SetLimit(besides)
	for i, s := range t.scenarios {
		for level := range d.levels(s) {
			running.Go(func() error { return d.scenario(c.Ctx, s, level, fmt.Sprintf("s%d-%s-%d-", i, t.name, level)) })
		}
	}
	c.NoError(running.Wait())
	if len(d.mu.found) == 0 {
		return
	}
	var rows []string
	for _, key := range slices.Sorted(maps.Keys(d.mu.found)) {
		f := d.mu.found[key]
		rows = append(rows, fmt.Sprintf("| %s | `%s` | `%s` | `%s` | %s, %d times |", kmsg.NameForKey(f.api), f.path, f.kafka, f.chronik, f.first, f.count))
	}
	c.Failf("%d differences from Kafka in %d requests; mend them, or give each a row and a reason in %s:\n%s",
		len(d.mu.found), d.mu.requests, d.page, strings.Join(rows, "\n"))
}

// levels are how often a scenario runs: as often as that of its APIs has versions that has most.
func (d *differential) levels(s scenario) int {
	levels := 1
	for _, step := range s.steps {
		if step.everyVersion() {
			served := d.served(step.api)
			levels = max(levels, int(served.max-served.min)+1)
		}
	}
	return levels
}

// served are the versions of an API that both brokers have.
func (d *differential) served(api int16) versions {
	k, c := d.kafka.ranges[api], d.chronik.ranges[api]
	return versions{max(k.min, c.min), min(k.max, c.max)}
}

func (d *differential) lacksNone(c *check, themes []theme) {
	tested := map[int16]bool{}
	for _, t := range themes {
		for _, s := range t.scenarios {
			for _, step := range s.steps {
				tested[step.api] = tested[step.api] || step.everyVersion() && slices.Contains(step.users, d.everyAPI)
			}
		}
	}
	var lacking []string
	for api := range d.chronik.ranges {
		if _, both := d.kafka.ranges[api]; both && !tested[api] {
			lacking = append(lacking, kmsg.NameForKey(api))
		}
	}
	if lacking != nil {
		slices.Sort(lacking)
		c.Failf("no scenario for %s; add one below %s", strings.Join(lacking, ", "), d.scenarios)
	}
}

// count counts a request.
func (d *differential) count() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.requests++
}

// surprising reports whether there is a difference that is neither expected nor known.
func (d *differential) surprising(all []differs) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(all, func(one differs) bool {
		return d.mu.found[one.key()] == nil && !slices.ContainsFunc(d.mu.expected, func(e *expected) bool { return e.covers(one) })
	})
}

// judge notes what differs, and which of that is expected.
func (d *differential) judge(at string, all []differs) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, one := range all {
		covered := false
		for _, e := range d.mu.expected {
			if e.covers(one) {
				e.seen, covered = true, true
			}
		}
		if covered {
			continue
		}
		if d.mu.found[one.key()] == nil {
			d.mu.found[one.key()] = &finding{differs: one, first: at}
		}
		d.mu.found[one.key()].count++
	}
}

func (d differs) key() string { return fmt.Sprint(d.api, d.path, "\x00", d.kafka, "\x00", d.chronik) }
