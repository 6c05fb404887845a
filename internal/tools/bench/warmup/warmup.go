// Package warmup runs a load on JVMs until they are warm: for a minimum time, and until the load's rate has stopped changing and
// the JIT compilers are idle. The rate alone does not tell, because it can stay flat for a minute while the compilers wait for a core.
package warmup

import (
	"context"
	"time"
)

// Run runs rounds until the rule is met, or its Max has passed. The latter is no error: the curve says that it has not settled.
// With an error, it returns the curve so far.
//
// A round lasts about rule.Window at most, and returns its rate in any unit. compilation returns how long a JVM has compiled since
// its start. progress is called after each round.
func Run(ctx context.Context, rule Rule, round func(context.Context) (float64, error), compilation func() (time.Duration, error),
	progress func(Point),
) (Curve, error) {
	var c Curve
	began := time.Now()
	before, err := compilation()
	if err != nil {
		return c, err
	}
	for {
		rate, err := round(ctx)
		if ctx.Err() != nil {
			return c, context.Cause(ctx)
		}
		if err != nil {
			return c, err
		}
		compiled, err := compilation()
		if err != nil {
			return c, err
		}
		p := Point{Seconds: time.Since(began).Seconds(), Rate: rate, Compiled: (compiled - before).Seconds()}
		c.Points = append(c.Points, p)
		progress(p)
		c.Settled = rule.Settled(c.Points)
		if c.Settled || p.Seconds >= rule.Max.Seconds() {
			return c, nil
		}
	}
}
