package interop

import (
	"context"
	"time"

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
		return &suiteRun{Suite: suite, tools: t, broker: b, options: o}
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
		runOnThree(nil, several, begin)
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
	runOnThree(c, several, begin)
	begin("three nodes", nil).stopsCleanly(c)
}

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

// runOnThree gives each suite a different bootstrap node. Suites that start their own nodes ignore it.
func runOnThree(c *cluster.Cluster, list []suite, begin func(string, *broker) *suiteRun) {
	id := newRunID()
	forEachLimited(suitesAtOnce, list, func(i int, s suite) {
		b := &broker{brokers: cluster.Size, runID: id}
		suite := begin(s.name, b)
		if c != nil {
			b.addr, suite.Explain = c.Nodes[i%cluster.Size].Addr, c.UnexpectedExits
		}
		s.run(suite)
	})
}
