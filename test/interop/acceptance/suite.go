package acceptance

import (
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// acceptance is what the phases share.
type acceptance struct {
	tools   *kafka.Tools
	cluster *cluster.Cluster
	view    *cluster.View
}

// Run runs the phases in order on one cluster. Each phase reports under its own name. If a check fails, Run keeps the nodes'
// directories. No other suite may run meanwhile.
func Run(s *harness.Suite) {
	if err := runPhases(s); err != nil {
		s.Report.Add(checks.Result{Suite: s.Name, Check: "the cluster is set up and removed", Err: err})
	}
}

func runPhases(s *harness.Suite) (err error) {
	a := &acceptance{tools: s.Tools.Kafka}
	// The checks need the per-request lines of level debug. The environment sets it, so that the command line stays a
	// user's.
	if a.cluster, err = cluster.Chronik(s.Options.Server, "CHRONIK_LOG_LEVEL=debug"); err != nil {
		return err
	}
	earlierResults := len(s.Report.Results())
	defer func() {
		failed := slices.ContainsFunc(s.Report.Results()[earlierResults:], func(r checks.Result) bool { return r.Err != nil })
		keep := s.Options.Keep || failed
		if keep {
			fmt.Println("kept", a.cluster.Dir)
		}
		err = errors.Join(err, a.cluster.Close(keep))
	}()
	if a.view, err = cluster.NewView(a.cluster); err != nil {
		return err
	}
	defer a.view.Close()
	for _, step := range []struct {
		name string
		run  func(*phase)
	}{{"metadata", metadataPhase}, {"acks", acksPhase}, {"failover", failoverPhase}, {"afterwards", shutdownPhase}} {
		suite := &checks.Suite{Ctx: s.Ctx, Name: step.name, Report: s.Report, Explain: a.cluster.UnexpectedExits}
		step.run(&phase{Suite: suite, acceptance: a})
	}
	return nil
}
