package comparison

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/saved"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// roundMax is the longest measured time of a round. A topic can be deleted only between rounds.
const roundMax = 10 * time.Second

// warmUp runs a shape on JVMs until it has settled, and adds the curve to m. The first shape of a scenario runs for JITWarmUp at
// least. Later ones find most of their code compiled, and have shorter rounds.
func (d *driver) warmUp(ctx context.Context, s Shape, m *saved.Measurement) error {
	if !d.column.JIT || d.JITWarmUp == 0 {
		return nil
	}
	if err := d.fill(ctx, s); err != nil {
		return err
	}
	s.Length, s.Verify = min(s.Length, roundMax), false
	rule := warmup.AtLeast(d.JITWarmUp)
	if d.warm {
		s.Length /= 2
		rule = warmup.Rule{Window: s.Length}
	}
	rule.Max = 2*rule.Min + d.JITLimit
	// Java producers are a new JVM in each round, and keyed ones at full speed take seconds to fill their buffers.
	if slowStart := s.Java || s.Keys > 0 && s.Rate == 0; !slowStart {
		s.WarmUp = min(s.WarmUp, s.Length/10)
	}
	s.Groups += s.groupsRound
	left := d.left
	curve, err := warmup.Run(ctx, warmup.Options{
		Rule:  rule,
		Round: func(ctx context.Context) (float64, error) { return d.round(ctx, s) },
		Compilation: func() (time.Duration, error) {
			u, err := d.nodes.Usage()
			return u.Compiled, err
		},
		Progress: func(p warmup.Point) {
			d.left = left - min(rule.Min, time.Duration(p.Seconds*float64(time.Second)))
			d.progress(fmt.Sprintf("warm-up on %s, %s", s.Short, p))
		},
	})
	if err != nil {
		return fmt.Errorf("warm-up: %w", err)
	}
	d.progress(fmt.Sprintf("warm-up on %s: %s", s.Short, curve))
	m.WarmUps, d.warm = append(m.WarmUps, curve), true
	return nil
}

// round runs a shape once, and returns its rate.
func (d *driver) round(ctx context.Context, s Shape) (float64, error) {
	if err := d.makeRoom(ctx, s); err != nil {
		return 0, err
	}
	if err := d.fill(ctx, s); err != nil {
		return 0, err
	}
	found, err := d.load(ctx, s)
	if err != nil && !errors.Is(err, result.ErrNoRecords) { // a cold JVM may answer nothing for seconds
		return 0, err
	}
	reached, _ := rate(loaded{Result: found})
	return reached, nil
}
