package comparison

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/stats"
)

// startShape measures the new nodes themselves, without a load.
func startShape() Shape {
	return Shape{Name: "start time and idle memory", Short: Start, probe: (*turn).probeStart, lines: []line{
		{what: "start of three nodes, to the first acknowledged record", unit: "s", better: report.Less, of: longestWait, goals: valueGoal(1)},
		{what: "memory of a node, before any load", unit: "MB", better: report.Less, of: residentMB, goals: valueGoal(25)},
	}}
}

func (t *turn) probeStart(ctx context.Context) (Loaded, error) {
	if err := retry.Sleep(ctx, t.Settle); err != nil {
		return Loaded{}, err
	}
	u, err := t.cluster.Usage()
	return Loaded{waits: []float64{t.startTime.Seconds()}, Used: u}, err
}

// failoverShape kills leaders one after the other. The longest gap has the goal for the p99, because a turn has too few failovers
// to tell them apart.
func failoverShape(losses int) Shape {
	return Shape{
		Name: "kill -9 of a leader, longest time without an acknowledgement", Short: Failover,
		probe: func(t *turn, ctx context.Context) (Loaded, error) { return t.killLeaders(ctx, losses) },
	}.with(
		line{what: fmt.Sprintf("p50 of %d a turn", losses), unit: "s", better: report.Less, of: medianWait, goals: valueGoal(0.5)},
		line{what: fmt.Sprintf("longest of %d a turn", losses), unit: "s", better: report.Less, of: longestWait,
			goals: []report.Goal{{Name: "p99", Of: report.Value, Limit: 1}}},
	)
}

func (t *turn) killLeaders(ctx context.Context, losses int) (l Loaded, err error) {
	if err := t.cluster.DropCaches(ctx); err != nil {
		return l, err
	}
	for number := 1; number <= losses; number++ {
		t.progress(fmt.Sprintf("kill -9 of a leader, %d of %d", number, losses))
		gap, err := t.cluster.KillLeader(ctx)
		if err != nil {
			return l, err
		}
		l.waits = append(l.waits, gap.Seconds())
	}
	return l, nil
}

func medianWait(l Loaded) (float64, bool)  { return stats.Median(l.waits), len(l.waits) > 0 }
func longestWait(l Loaded) (float64, bool) { return stats.Percentile(l.waits, 100), len(l.waits) > 0 }

const failoverNote = "A time without an acknowledgement is the longest gap between two acknowledgements after a leader is killed " +
	"that is not the controller. The client retries on all nodes every millisecond, so client libraries add their backoff to it."
