package comparison

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// roundMax is the longest measured time of a round. A topic can be deleted only between rounds.
const roundMax = 10 * time.Second

// WarmUp turns to a shape's topic, and runs the shape until it has settled. The curve is empty if there is no warm-up. Once the nodes
// are Warm, most of their code is compiled, and rounds are shorter.
func (d *Driver) WarmUp(ctx context.Context, s Shape, progress func(warmup.Point)) (warmup.Curve, error) {
	if err := d.turnTo(ctx, s); err != nil || d.Rule.Min == 0 {
		return warmup.Curve{}, err
	}
	if err := d.fill(ctx, s); err != nil {
		return warmup.Curve{}, err
	}
	s.Length, s.Verify = min(s.Length, roundMax), false
	rule := d.Rule
	if d.Warm {
		s.Length /= 2
		rule = warmup.Rule{Window: s.Length, Max: d.Limit}
	}
	// Java producers are a new JVM in each round, and keyed ones at full speed take seconds to fill their buffers.
	if slowStart := s.Java || s.Keys > 0 && s.Rate == 0; !slowStart {
		s.WarmUp = min(s.WarmUp, s.Length/10)
	}
	s.Groups += s.groupsRound
	compilation := func() (time.Duration, error) {
		u, err := d.Nodes.Usage()
		return u.Compiled, err
	}
	curve, err := warmup.Run(ctx, rule, func(ctx context.Context) (float64, error) { return d.round(ctx, s) }, compilation, progress)
	if err != nil {
		return curve, fmt.Errorf("warm-up: %w", err)
	}
	d.Warm = true
	return curve, nil
}

// round runs a shape once, and returns its rate.
func (d *Driver) round(ctx context.Context, s Shape) (float64, error) {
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
	reached, _ := rate(Loaded{Result: found})
	return reached, nil
}
