package interop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
)

// runSuites runs the suites against one broker, and then those that want three.
func runSuites(ctx context.Context, o options, t *tools, rep *checks.Report, list []suite) {
	begin := func(name string, b *broker) *suiteRun {
		suite := &checks.Suite{Ctx: ctx, Name: name, Report: rep}
		if b != nil {
			suite.Explain = b.gone
		}
		return &suiteRun{Suite: suite, tools: t, broker: b}
	}
	starts := func(name string, err error, began time.Time) {
		rep.Add(checks.Result{Suite: name, Check: "starts", Err: err, Took: time.Since(began)})
	}
	if alone := inStages(list, oneNode, stoppedNode); len(alone) > 0 {
		began := time.Now()
		if b, err := openBroker(ctx, o); err != nil {
			starts("broker", err, began)
		} else {
			runOnOne(b, alone, begin)
		}
	}
	several := inStages(list, threeNodes, ownNodes)
	if len(inStages(list, threeNodes)) == 0 {
		runOnThree(o, nil, several, begin)
		return
	}
	began := time.Now()
	c, err := openCluster(ctx, o, nil)
	if err != nil {
		starts("three nodes", err, began)
		return
	}
	defer c.Close(o.keep)
	if err := awaitBrokers(ctx, c); err != nil {
		starts("three nodes", err, began)
		return
	}
	runOnThree(o, c, several, begin)
	begin("three nodes", nil).stopsCleanly(c)
}

// forEachLimited calls run for each item, with at most limit calls at a time.
func forEachLimited[T any](limit int, items []T, run func(i int, item T)) {
	var running errgroup.Group
	running.SetLimit(limit)
	for i, item := range items {
		running.Go(func() error { run(i, item); return nil })
	}
	_ = running.Wait() // no call returns an error
}

// suitesAtOnce is how many suites run concurrently: their JVMs wait for the broker about half of the time.
const suitesAtOnce = 2

func runOnOne(b *broker, list []suite, begin func(string, *broker) *suiteRun) {
	defer b.cleanUp()
	forEachLimited(suitesAtOnce, inStages(list, oneNode), func(_ int, s suite) { s.run(begin(s.name, b)) })
	for _, s := range inStages(list, stoppedNode) {
		s.run(begin(s.name, b))
	}
	if b.owned() {
		begin("broker", b).check("stops cleanly and logs no ERROR", func(c *check) {
			c.NoError(b.stop())
			c.NoError(b.loggedErrors())
		})
	}
}

// openCluster starts three nodes, each with the flags for its id. flags may be nil.
func openCluster(ctx context.Context, o options, flags func(id int) []string) (*cluster.Cluster, error) {
	c, err := cluster.Chronik(o.server)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		if flags != nil {
			n.Configure(flags(n.ID)...)
		}
	}
	if err := c.Start(ctx, 1, 2, 3); err != nil {
		return nil, errors.Join(err, c.Close(o.keep))
	}
	return c, nil
}

// awaitBrokers returns when all nodes serve. A node listens before it has registered, and a topic
// with a replica on each is refused until then.
func awaitBrokers(ctx context.Context, c *cluster.Cluster) error {
	return cluster.Await(ctx, startMax, 10*time.Millisecond, func(ctx context.Context) error {
		for _, n := range c.Nodes {
			if known, err := cluster.Brokers(ctx, n.Addr); known != len(c.Nodes) {
				return errors.Join(fmt.Errorf("node %d knows %d brokers", n.ID, known), err)
			}
		}
		return nil
	})
}

// runOnThree gives each suite a different bootstrap node. Suites that start their own nodes ignore it.
func runOnThree(o options, c *cluster.Cluster, list []suite, begin func(string, *broker) *suiteRun) {
	id := newRunID()
	forEachLimited(suitesAtOnce, list, func(i int, s suite) {
		b := &broker{brokers: cluster.Size, runID: id, options: o}
		suite := begin(s.name, b)
		if c != nil {
			b.addr, suite.Explain = c.Nodes[i%cluster.Size].Addr, c.UnexpectedExits
		}
		s.run(suite)
	})
}

// stopsCleanly interrupts all running nodes at once. It checks that they exit with code 0, and have logged no error
// but those that contain an expected text.
func (s *suiteRun) stopsCleanly(c *cluster.Cluster, expected ...string) {
	s.check("stop cleanly and log no ERROR", func(check *check) {
		running := slices.Clone(c.Running())
		for _, n := range running {
			check.NoError(n.Interrupt())
		}
		for _, n := range running {
			check.NoError(n.AwaitExit())
		}
		for _, n := range c.Nodes {
			check.NoError(errorsInLog(n.LogPath, expected...))
		}
	})
}
