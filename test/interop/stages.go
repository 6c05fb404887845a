package interop

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// runner runs suites, stage by stage.
type runner struct {
	options harness.Options
	tools   *toolchain.Tools
	report  *checks.Report
}

func (r runner) runStages(ctx context.Context, list []suite) {
	if single := inStages(list, oneNode, stoppedNode); len(single) > 0 {
		r.runOnOneNode(ctx, single)
	}
	if len(inStages(list, threeNodes)) > 0 {
		r.runWithSharedCluster(ctx, inStages(list, threeNodes, ownNodes))
	} else {
		r.runConcurrently(ctx, nil, inStages(list, ownNodes))
	}
}

// runOnOneNode runs the oneNode suites, and then the stoppedNode suites, against the same broker.
func (r runner) runOnOneNode(ctx context.Context, list []suite) {
	began := time.Now()
	b, err := harness.OpenBroker(ctx, r.options)
	if err != nil {
		r.reportFailedStart("broker", err, began)
		return
	}
	defer b.Close()
	harness.ForEachLimited(harness.SuitesAtOnce, inStages(list, oneNode), func(_ int, s suite) {
		s.run(r.newSuite(ctx, s.name, b))
	})
	for _, s := range list {
		if s.runAlone != nil {
			s.runAlone(r.newSuite(ctx, s.name, b))
		}
	}
	for _, s := range inStages(list, stoppedNode) {
		s.run(r.newSuite(ctx, s.name, b))
	}
	if b.Owned() {
		r.newSuite(ctx, "broker", b).Check("stops cleanly and logs no ERROR", func(c *harness.Check) {
			c.NoError(b.Stop())
			c.NoError(b.LoggedErrors())
		})
	}
}

// runWithSharedCluster starts three nodes, runs the suites, and checks that the nodes stop cleanly.
func (r runner) runWithSharedCluster(ctx context.Context, list []suite) {
	const name = "three nodes"
	began := time.Now()
	shared, err := harness.StartCluster(ctx, r.options, nil)
	if err != nil {
		r.reportFailedStart(name, err, began)
		return
	}
	defer shared.Close(r.options.Keep)
	if err := harness.AwaitBrokers(ctx, shared); err != nil {
		r.reportFailedStart(name, err, began)
		return
	}
	r.runConcurrently(ctx, shared, list)
	r.newSuite(ctx, name, nil).StopsCleanly(shared)
}

// runConcurrently runs suites, and gives them the nodes of shared as bootstrap servers in rotation. shared is nil if all the
// suites start their own nodes.
func (r runner) runConcurrently(ctx context.Context, shared *cluster.Cluster, list []suite) {
	runID := harness.NewRunID()
	harness.ForEachLimited(harness.SuitesAtOnce, list, func(i int, s suite) {
		running := r.newSuite(ctx, s.name, clusterBroker(runID))
		if shared != nil {
			running.Broker.Addr = shared.Nodes[i%cluster.Size].Addr
			running.Explain = shared.UnexpectedExits
		}
		s.run(running)
	})
}

// clusterBroker describes a cluster of three nodes whose address is not known yet.
func clusterBroker(runID string) *harness.Broker {
	return &harness.Broker{Brokers: cluster.Size, RunID: runID}
}

// newSuite returns a suite that reports under name. b is nil if its checks need no broker.
func (r runner) newSuite(ctx context.Context, name string, b *harness.Broker) *harness.Suite {
	suite := &checks.Suite{Ctx: ctx, Name: name, Report: r.report}
	if b != nil {
		suite.Explain = b.UnexpectedExit
	}
	return &harness.Suite{Suite: suite, Tools: r.tools, Broker: b, Options: r.options}
}

func (r runner) reportFailedStart(name string, err error, began time.Time) {
	r.report.Add(checks.Result{Suite: name, Check: "starts", Err: err, Took: time.Since(began)})
}
