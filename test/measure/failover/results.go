package failover

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/table"
)

// report adds what a trial has found to the table, which has a row for each kind and measure, and a column for each client.
func (t *trial) report(node *cluster.Node, m times) {
	line := fmt.Sprintf("%s: node %d at %s", t.topic, node.ID, clock(m.injected))
	add := func(measure, column string, value time.Duration) *table.Row {
		line += fmt.Sprintf("; %s%s: %d ms", column, measure, value.Milliseconds())
		return t.results.Row(t.kind.name+measure).Add(column+", ms", stats.Milliseconds(value))
	}
	for i, c := range t.clients {
		gap := longestGap(t.histories[i], m.injected)
		withGoal := add("", c.name(), gap)
		if franz, ok := c.(*franzClient); ok && !franz.hitStaleConnection(m.injected, node.ID) {
			add(": without stale connections", c.name(), gap).Detail()
		}
		if t.kind.writes {
			if writes := add(": until a topic is created", c.name(), m.writes[i]); !t.kind.leads {
				withGoal = writes
			}
		}
		withGoal.Set("goal", t.kind.goal)
	}
	if !t.kind.graceful {
		add(": back in sync after", "nodes", m.inSync).Detail()
	}
	t.env.Logf("%s", line)
}

func (r *run) printResults() {
	r.results.Notef("The longest gap between two acknowledgements, unless the row says otherwise: median and range of %d trials",
		r.options.Trials)
	if r.warmUp != "" {
		r.results.Notef("The last warm-up: %s", r.warmUp)
	}
	r.results.Notef("%d records acknowledged, %d read back and compared", r.acknowledged, r.read)
	r.results.Print(r.env.Out)
}

func clock(at time.Time) string { return at.Format(time.TimeOnly + ".000") }
