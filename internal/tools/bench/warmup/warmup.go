// Package warmup runs a load on JVMs until they are warm: for a minimum time, and until the load's rate has stopped changing and
// the JIT compilers are idle. The rate alone does not tell, because it can stay flat for a minute while the compilers wait for a core.
package warmup

import (
	"context"
	"time"
)

// Options describe a warm-up.
type Options struct {
	Rule Rule
	// Round runs the load for a while, at most about Rule.Window, and returns its rate in any unit.
	Round func(context.Context) (rate float64, err error)
	// Compilation returns how long a JVM has compiled since its start. JVMs returns such a function.
	Compilation func() (time.Duration, error)
	// Progress, if not nil, is called after each round.
	Progress func(Point)
}

// Run runs rounds until the rule is met, or Rule.Max has passed. The latter is no error: the curve says that it has not settled.
// With an error, it returns the curve so far.
func Run(ctx context.Context, o Options) (Curve, error) {
	var c Curve
	began := time.Now()
	before, err := o.Compilation()
	if err != nil {
		return c, err
	}
	for {
		rate, err := o.Round(ctx)
		if ctx.Err() != nil {
			return c, context.Cause(ctx)
		}
		if err != nil {
			return c, err
		}
		compiled, err := o.Compilation()
		if err != nil {
			return c, err
		}
		p := Point{Seconds: time.Since(began).Seconds(), Rate: rate, Compiled: (compiled - before).Seconds()}
		c.Points = append(c.Points, p)
		if o.Progress != nil {
			o.Progress(p)
		}
		c.Settled = o.Rule.Settled(c.Points)
		if c.Settled || p.Seconds >= o.Rule.Max.Seconds() {
			return c, nil
		}
	}
}
