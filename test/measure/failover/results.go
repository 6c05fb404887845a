package failover

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/outage"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/table"
)

// series is the values of one measure for one client, over all trials of a kind.
type series struct {
	kind, measure, client, goal string
	values                      []time.Duration
}

const (
	gapMeasure    = "longest gap"
	aliveMeasure  = "without stale connections"
	writeMeasure  = "until a topic is created"
	inSyncMeasure = "back in sync after"
)

// report adds what a trial has found, and prints it.
func (t *trial) report(node *cluster.Node, m times) {
	var line []string
	for i, h := range t.histories {
		var acks []time.Time
		for _, a := range h.Acks() {
			acks = append(acks, a.At)
		}
		name := t.clients[i].name()
		gap := outage.LongestGap(acks, m.injected)
		t.add(gapMeasure, name, gap)
		line = append(line, fmt.Sprintf("%s %s", name, milliseconds(gap)))
		if t.clients[i].hitStaleConnection(m.injected, node.ID) {
			line = append(line, "of which a backoff, for a connection that had ended before")
		} else {
			t.add(aliveMeasure, name, gap)
		}
		if t.kind.writes {
			t.add(writeMeasure, name, m.writes[i])
			line = append(line, "writes "+milliseconds(m.writes[i]))
		}
	}
	if !t.kind.graceful {
		t.add(inSyncMeasure, "", m.inSync)
	}
	t.env.Logf("%s: node %d at %s: %s; in sync after %s", t.topic, node.ID, clock(m.injected),
		strings.Join(line, ", "), milliseconds(m.inSync))
}

// add adds a value to the series of a measure, and creates the series if necessary.
func (t *trial) add(measure, client string, value time.Duration) {
	for _, s := range t.series {
		if s.kind == t.kind.name && s.measure == measure && s.client == client {
			s.values = append(s.values, value)
			return
		}
	}
	s := &series{kind: t.kind.name, measure: measure, client: client, values: []time.Duration{value}}
	sharesGapGoal := measure == aliveMeasure && t.kind.measured() == gapMeasure
	if measure == t.kind.measured() || sharesGapGoal {
		s.goal = t.kind.goal
	}
	t.series = append(t.series, s)
}

// measured returns the measure that the kind's goal applies to.
func (k *kind) measured() string {
	if k.writes && !k.leads {
		return writeMeasure
	}
	return gapMeasure
}

// printResults prints a row for each kind and measure, with a column for each client.
func (r *run) printResults() {
	results := table.New("Failover of " + r.options.Target)
	for _, s := range r.series {
		if s.measure == aliveMeasure && len(s.values) == r.options.Trials {
			continue // no trial was excluded, so it equals the longest gap
		}
		name := s.kind
		if s.measure != gapMeasure {
			name += ": " + s.measure
		}
		row := results.Row(name).Set("goal", s.goal)
		if s.measure == aliveMeasure || s.measure == inSyncMeasure {
			row.Detail()
		}
		for _, value := range s.values {
			row.Add(cmp.Or(s.client, "nodes")+", ms", stats.Milliseconds(value))
		}
	}
	results.Notef("The longest gap between two acknowledgements, unless the row says otherwise: median and range of %d trials",
		r.options.Trials)
	if r.warmUp != "" {
		results.Notef("The last warm-up: %s", r.warmUp)
	}
	results.Notef("%d records acknowledged, %d read back and compared", r.acknowledged, r.read)
	results.Print(r.env.Out)
}

func milliseconds(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }

func clock(at time.Time) string { return at.Format(time.TimeOnly + ".000") }
