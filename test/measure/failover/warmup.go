package failover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/test/measure/harness"
)

// warm warms Kafka's nodes if one has started since the last warm-up. It sends one small record for each request, as the
// trials do, but without pauses, so that the compilers finish sooner.
func (r *run) warm(ctx context.Context) error {
	pids := r.cluster.PIDs()
	if r.options.Target != "kafka" || slices.Equal(pids, r.warmed) {
		return nil
	}
	r.warmed = pids
	topic := harness.Topic{Name: fmt.Sprint("warm-up-", time.Now().UnixMilli()), Partitions: len(pids)}
	if err := r.cluster.CreateTopic(ctx, topic); err != nil {
		return err
	}
	plan := load.SyncPlan(100)
	plan.Partitioner = "round-robin"
	plan.Duration = 5 * time.Second
	curve, err := r.env.Warm(ctx, pids, func(ctx context.Context) (float64, error) {
		l, err := harness.NewLoad(ctx, r.cluster.Connection(), topic.Name, plan)
		if err != nil {
			return 0, err
		}
		outcome, err := load.RunStrict(ctx, l.Options)
		if err != nil {
			return 0, err
		}
		return outcome.Sides[0].Rate(outcome.Seconds), nil
	})
	if err != nil {
		return err
	}
	r.warmUp = curve.String()
	_, err = r.cluster.Admin.DeleteTopic(ctx, topic.Name)
	return err
}
