package harness

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// Warm repeats a round of load until the JVMs with the given process ids are warm. A round returns its rate, in any unit.
func (e *Env) Warm(ctx context.Context, pids []int, round func(context.Context) (float64, error)) (warmup.Curve, error) {
	e.Logf("warming the JVMs for %s to %s", e.WarmUp.Min, e.WarmUp.Max)
	curve, err := warmup.Run(ctx, warmup.Options{
		Rule: e.WarmUp, Round: round, Compilation: warmup.JVMs(pids...),
		Progress: func(p warmup.Point) { e.Logf("warm-up %s", p) },
	})
	if err != nil {
		return curve, fmt.Errorf("warm up: %w", err)
	}
	return curve, nil
}

// PIDs returns the process ids of the running nodes.
func (c *Cluster) PIDs() []int {
	var pids []int
	for _, n := range c.Running() {
		pids = append(pids, n.PID())
	}
	return pids
}
