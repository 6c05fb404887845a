package interop

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// runSuites runs the suites against one broker, and then those that want three.
func runSuites(ctx context.Context, o harness.Options, t *toolchain.Tools, rep *checks.Report, list []suite) {
	begin := func(name string, b *harness.Broker) *harness.Suite {
		suite := &checks.Suite{Ctx: ctx, Name: name, Report: rep}
		if b != nil {
			suite.Explain = b.UnexpectedExit
		}
		return &harness.Suite{Suite: suite, Tools: t, Broker: b, Options: o}
	}
	starts := func(name string, err error, began time.Time) {
		rep.Add(checks.Result{Suite: name, Check: "starts", Err: err, Took: time.Since(began)})
	}
	if alone := inStages(list, oneNode, stoppedNode); len(alone) > 0 {
		began := time.Now()
		if b, err := harness.OpenBroker(ctx, o); err != nil {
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
	c, err := harness.StartCluster(ctx, o, nil)
	if err != nil {
		starts("three nodes", err, began)
		return
	}
	defer c.Close(o.Keep)
	if err := harness.AwaitBrokers(ctx, c); err != nil {
		starts("three nodes", err, began)
		return
	}
	runOnThree(c, several, begin)
	begin("three nodes", nil).StopsCleanly(c)
}

func runOnOne(b *harness.Broker, list []suite, begin func(string, *harness.Broker) *harness.Suite) {
	defer b.Close()
	harness.ForEachLimited(harness.SuitesAtOnce, inStages(list, oneNode), func(_ int, s suite) { s.run(begin(s.name, b)) })
	for _, s := range inStages(list, stoppedNode) {
		s.run(begin(s.name, b))
	}
	if b.Owned() {
		begin("broker", b).Check("stops cleanly and logs no ERROR", func(c *harness.Check) {
			c.NoError(b.Stop())
			c.NoError(b.LoggedErrors())
		})
	}
}

// runOnThree gives each suite a different bootstrap node. Suites that start their own nodes ignore it.
func runOnThree(c *cluster.Cluster, list []suite, begin func(string, *harness.Broker) *harness.Suite) {
	id := harness.NewRunID()
	harness.ForEachLimited(harness.SuitesAtOnce, list, func(i int, s suite) {
		b := &harness.Broker{Brokers: cluster.Size, RunID: id}
		suite := begin(s.name, b)
		if c != nil {
			b.Addr, suite.Explain = c.Nodes[i%cluster.Size].Addr, c.UnexpectedExits
		}
		s.run(suite)
	})
}
